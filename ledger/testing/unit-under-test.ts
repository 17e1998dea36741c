import { crossingKindOf } from '../crossing-kind.ts';
import { asEntryWords, eventCount } from '../entry.ts';
import { EntryBuilder, keysSubBatch, sealSubBatch, unitInitSubBatch } from '../entry-builder.ts';
import { OPEN_ROW_WORDS, OpenRowWord, RECORD_WORDS, ResultWord, RuleVersion } from '../layout.ts';
import { Machine } from '../machine/machine.ts';
import type { AccountFields, TransferFields } from '../model/fields.ts';
import type { EntryResults } from '../state/results.ts';
import { readSeal } from '../state/seals.ts';
import type { WriteBatch } from '../write-batch.ts';
import { AuditCheck } from './audit-check.ts';
import { type Command, packCommand, type Result, unpackResults } from './commands.ts';
import { MemoryBooks, rowsOf } from './memory-books.ts';
import { getWords, idWords, unpackAccount, unpackTransfer } from './records.ts';
import { same, sameWords } from './same.ts';
import { checkTotals } from './seal-check.ts';
import { dealtSlots, UNITS } from './slots.ts';

/** The default start time, chosen so that its low word is about to overflow. */
const FIRST_TIMESTAMP = (400_000_000n << 32n) - 20n;

export interface OpenCrossing {
  readonly farUnit: number;
  readonly sequence: bigint;
  /** A `CrossingKind`. */
  readonly kind: number;
  readonly record: TransferFields;
}

export interface UnitOptions {
  /** Number of units among which the hash slots are divided. */
  readonly units?: number;
  readonly firstTimestamp?: bigint;
}

/**
 * A test unit run as 2 state machines that must agree on every entry: one keeps everything in
 * memory, and the other writes back, evicts, looks up and restarts. The audit records must replay
 * to the balances in the books, and each seal must have the accounts' totals.
 */
export class UnitUnderTest {
  readonly unit: number;
  readonly plain: Machine;
  forgetful: Machine;
  readonly books: MemoryBooks;
  /** The rule version under which the next entry is applied. */
  ruleVersion: number = RuleVersion.last;
  /** Called with each write batch that the books get. */
  onWriteBatch: (batch: WriteBatch) => void = () => {};
  readonly #units: number;
  readonly #residentMax: number;
  /** The payload of each log entry, at its index minus 1. Null for an empty entry. */
  readonly log: (Uint32Array | null)[] = [];
  readonly #audit = new AuditCheck();
  #now: bigint;
  #batchInFlight: number | null = null;

  constructor(unit: number, residentMax: number, options: UnitOptions = {}) {
    const { units = UNITS.length, firstTimestamp = FIRST_TIMESTAMP } = options;
    this.unit = unit;
    this.#units = units;
    this.#now = firstTimestamp;
    this.books = new MemoryBooks(unit);
    this.#residentMax = residentMax;
    this.plain = this.#load(new MemoryBooks(unit), 1_000_000, 1);
    this.forgetful = this.#load(this.books, residentMax, 2);
  }

  /** Timestamp that the next entry's first event will get. */
  get now(): bigint {
    return this.#now;
  }

  advanceTo(time: bigint): void {
    if (time < this.#now) throw new Error(`time goes back from ${this.#now} to ${time}`);
    this.#now = time;
  }

  initialise(): void {
    this.commit(unitInitSubBatch(this.unit, dealtSlots(this.#units)));
  }

  /** Applies the commands as one entry. */
  apply(...commands: Command[]): Result[] {
    const results = this.commit(...commands.map(packCommand));
    return commands.flatMap((_, i) => unpackResults(results, i));
  }

  statuses(...commands: Command[]): number[] {
    return this.apply(...commands).map(({ status }) => status);
  }

  /** Applies the sub-batches as one entry. */
  commit(...subBatches: Uint32Array[]): EntryResults {
    const builder = new EntryBuilder();
    for (const subBatch of subBatches) builder.add(subBatch);
    return this.applyEntry(asEntryWords(builder.finish(this.#now, this.ruleVersion)));
  }

  applyEntry(payload: Uint32Array): EntryResults {
    this.log.push(payload);
    const index = this.log.length;
    const { ids, timestamps } = this.plain.missing(payload);
    same(ids.length + timestamps.length, 0, 'look-ups of a machine that forgets nothing');
    const results = this.plain.apply(index, 1, payload, [], []);
    if (eventCount(payload) > 0) this.#now = this.plain.lastTimestamp + 1n;
    const forgetful = this.#applyForgetful(index, payload);
    sameWords(resultWords(forgetful), resultWords(results), 'results of the forgetful machine');
    same(forgetful.subBatches, results.subBatches, 'sub-batches of results');
    this.#checkSame();
    return results;
  }

  /** Changes the audit log's key, and returns the status. */
  changeKey(body: Uint32Array): number {
    return this.commit(keysSubBatch(body)).words[ResultWord.status]!;
  }

  skip(): void {
    this.log.push(null);
    this.plain.skip(this.log.length, 1);
    this.forgetful.skip(this.log.length, 1);
  }

  /**
   * Takes a write batch from the evicting machine. It counts as written back at `once`, or only
   * `later`.
   */
  batch(at: 'once' | 'later' = 'once'): WriteBatch | null {
    this.#holdWriteBatch();
    const batch = this.forgetful.takeWriteBatch();
    if (batch === null) return null;
    this.onWriteBatch(batch);
    this.books.commit(batch);
    this.#audit.follow(this.books);
    this.#batchInFlight = batch.throughIndex;
    if (at === 'once') this.#holdWriteBatch();
    return batch;
  }

  /** Seals the next epoch, and returns the seal's words. */
  seal(): Uint32Array {
    this.commit(sealSubBatch(this.plain.epoch + 1));
    const seal = this.#newestSeal()!;
    checkTotals(this.accounts(), readSeal(seal).totals);
    return seal;
  }

  /** Simulates a restart: loads the books, then replays the log from there. */
  restart(): void {
    this.#batchInFlight = null;
    this.forgetful = this.#load(this.books, this.#residentMax, 3);
    for (let index = this.books.index + 1; index <= this.log.length; index += 1) {
      const payload = this.log[index - 1]!;
      if (payload === null) this.forgetful.skip(index, 1);
      else this.#applyForgetful(index, payload);
    }
    this.#checkSame();
    this.#newestSeal();
    same(accountsOf(this.forgetful), this.accounts(), 'accounts after a restart');
  }

  /** Replays the whole log on a new machine, which must end in the same state as the others. */
  replay(): void {
    const fresh = this.#load(new MemoryBooks(this.unit), 1_000_000, 4);
    this.log.forEach((payload, i) => {
      if (payload === null) fresh.skip(i + 1, 1);
      else {
        fresh.missing(payload);
        fresh.apply(i + 1, 1, payload, [], []);
      }
    });
    same(fresh.digest, this.plain.digest, 'digest after replay');
  }

  openCrossings(): OpenCrossing[] {
    return rowsOf(this.plain.openCrossings(), OPEN_ROW_WORDS).map((row) => ({
      farUnit: row[OpenRowWord.farUnit]!,
      sequence: getWords(row, OpenRowWord.sequence, 2),
      kind: crossingKindOf(row),
      record: unpackTransfer(row, OpenRowWord.record),
    }));
  }

  finishedThrough(farUnit: number): bigint {
    const finished = this.plain.finishedThrough(farUnit);
    same(this.forgetful.finishedThrough(farUnit), finished, 'finished sequences');
    return getWords(Uint32Array.from(finished), 0, 2);
  }

  /** Returns all accounts, clearing accounts too. */
  accounts(): AccountFields[] {
    return accountsOf(this.plain);
  }

  account(id: bigint): AccountFields | null {
    const handle = this.plain.findAccount(idWords(id), 0);
    return handle < 0 ? null : accountAt(this.plain, handle);
  }

  #newestSeal(): Uint32Array | null {
    const { epoch } = this.plain;
    if (epoch === 0) return null;
    const seal = this.plain.sealOf(epoch) as Uint32Array;
    sameWords(this.forgetful.sealOf(epoch) as Uint32Array, seal, `seal of epoch ${epoch}`);
    return seal;
  }

  #applyForgetful(index: number, payload: Uint32Array): EntryResults {
    const { forgetful, books } = this;
    if (forgetful.wantsIds) forgetful.addIds(books.idsAfter(forgetful.idsFilledTo, 5));
    const { ids, timestamps } = forgetful.missing(payload);
    return forgetful.apply(index, 1, payload, books.lookUp(ids), books.rowsAt(timestamps));
  }

  #holdWriteBatch(): void {
    if (this.#batchInFlight !== null) this.forgetful.writtenBack(this.#batchInFlight);
    this.#batchInFlight = null;
  }

  #load(books: MemoryBooks, residentTransfersMax: number, hashSeed: number): Machine {
    // The filter is small, so that it is made, filled and left full within a run.
    const idFilter = { bytesMax: () => 256, windowIds: 20 };
    const options = { unit: this.unit, residentTransfersMax, idFilter, hashSeed };
    return Machine.load(options, books.image());
  }

  #checkSame(): void {
    const { plain, forgetful } = this;
    same(forgetful.digest, plain.digest, 'digest');
    same(forgetful.index, plain.index, 'index');
    same(forgetful.lastTimestamp, plain.lastTimestamp, 'last timestamp');
    sameWords(forgetful.openCrossings(), plain.openCrossings(), 'open crossings');
  }
}

/** Returns the part of the buffer that holds results. */
export function resultWords({ words, subBatches }: EntryResults): Uint32Array {
  const end = subBatches.reduce((sum, { count, stride }) => sum + count * stride, 0);
  return words.subarray(0, end);
}

function accountsOf(machine: Machine): AccountFields[] {
  return Array.from({ length: machine.accountCount }, (_, handle) => accountAt(machine, handle));
}

function accountAt(machine: Machine, handle: number): AccountFields {
  const words = new Uint32Array(RECORD_WORDS);
  machine.readAccount(handle, words, 0);
  return unpackAccount(words, 0);
}
