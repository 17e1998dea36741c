import { onTestFinished } from 'vitest';
import { Hasher } from '../../../ledger/audit/hasher.ts';
import { AuditLog } from '../../../ledger/audit/log.ts';
import { MemoryHashes } from '../../../ledger/audit/memory-hashes.ts';
import { asEntryWords } from '../../../ledger/entry.ts';
import {
  createAccountsSubBatch,
  createTransfersSubBatch,
  EntryBuilder,
  horizonSubBatch,
  sealSubBatch,
  unitInitSubBatch,
} from '../../../ledger/entry-builder.ts';
import { ACCOUNT_END_MAX, CODE_MAX, Horizon, REMOTE_NOTES } from '../../../ledger/horizon.ts';
import { AccountFlag, RESULT_WORDS, RuleVersion, TransferFlag } from '../../../ledger/layout.ts';
import { Machine } from '../../../ledger/machine/machine.ts';
import { packNote, withNotes } from '../../../ledger/testing/notes.ts';
import { Random } from '../../../ledger/testing/random.ts';
import {
  accountOf,
  packAccounts,
  packTransfers,
  type TransferFields,
  transferOf,
} from '../../../ledger/testing/records.ts';
import { NS_PER_MS } from '../../../proto/time.ts';
import { prepareFile } from '../file/connection.ts';
import { AuditReader } from '../read/audit-reader.ts';
import { BooksReader } from '../read/reader.ts';
import { newBase } from '../snapshot/new-base.ts';
import { SnapshotReader } from '../snapshot/reader.ts';
import { SnapshotWriter } from '../snapshot/writer.ts';
import { BooksWriter } from '../write/writer.ts';
import { newFile } from './made-books.ts';

export const SALT_KEY = new Uint8Array(32).fill(7);
/** The horizons keep all rows of this account, and all rows with this code. */
export const KEPT = { account: 3n, code: 9 };
const START_MS = 1_800_000_000_001;
const { pending, postPendingTransfer, voidPendingTransfer, linked, noted } = TransferFlag;

/** A machine with its books in a file, written by the test's own thread. */
export class Replica {
  readonly file: string;
  writer!: BooksWriter;
  reader!: BooksReader;
  machine!: Machine;
  readonly #resident: number;

  constructor(resident: number, file = newFile()) {
    this.file = file;
    this.#resident = resident;
    prepareFile(file, 1, 'c');
    this.#open();
    onTestFinished(() => this.#close());
  }

  /** Applies an entry, commits it, and gives the statuses. */
  apply(words: Uint32Array): number[] {
    const { machine, reader } = this;
    const { ids, timestamps } = machine.missing(words);
    const results = machine.apply(
      machine.index + 1,
      1,
      words,
      reader.lookUp(ids),
      reader.rowsAt(timestamps),
    );
    const statuses = results.subBatches.flatMap(({ count, offset }) =>
      Array.from({ length: count }, (_, i) => results.words[offset + i * RESULT_WORDS]!),
    );
    this.writer.commit(machine.takeWriteBatch()!);
    machine.writtenBack(machine.index);
    return statuses;
  }

  restart(): void {
    this.#close();
    this.#open();
  }

  makeBase(): void {
    for (const chunk of newBase(this.file, SALT_KEY)) this.writer.addToBase(chunk);
  }

  /** Gives true if nothing is left to delete. */
  prune(steps = Number.POSITIVE_INFINITY): boolean {
    for (let step = 0; step < steps; step += 1) if (this.writer.prune()) return true;
    return false;
  }

  /** Makes a new replica from a snapshot of this one, beginning with the rows of `own`. */
  async copy(own: Replica | null, partRows: number | null): Promise<Replica> {
    const file = newFile();
    const task = { kind: 'build', file, unit: 1, clusterId: 'c', own: own?.file ?? null } as const;
    const writer = await SnapshotWriter.begin(task);
    for (;;) {
      const reader = new SnapshotReader(this.file, writer.has, partRows);
      for (const chunk of reader.chunks()) writer.add(chunk);
      reader.close();
      if (reader.offer.isPart) writer.keep(reader.offer.state);
      else {
        writer.finish(reader.offer.state);
        return new Replica(this.#resident, file);
      }
    }
  }

  #open(): void {
    this.writer = new BooksWriter(this.file, 1);
    this.reader = new BooksReader(this.file);
    const idFilter = { bytesMax: () => 0, windowIds: 1 };
    const options = { unit: 1, hashSeed: 1, residentTransfersMax: this.#resident, idFilter };
    this.machine = Machine.load(options, this.reader.image());
  }

  #close(): void {
    this.reader.close();
    this.writer.close();
  }
}

/** Books seeded transfers of all kinds on some replicas, window after window. */
export class AgingUnit {
  /** This replica adopts the horizons, and never deletes. */
  readonly whole = new Replica(100_000);
  readonly sent: TransferFields[] = [];
  /** These are the statuses that have come up. */
  readonly statuses = new Set<number>();
  readonly log = new AuditLog(
    { saltKey: SALT_KEY, hashes: new MemoryHashes(), hasher: new Hasher() },
    null,
  );
  replicas: Replica[];
  rules: number;
  /** The bases of release 0.3.0 lack that rule. */
  keepsRemoteNotes = true;
  #accounts = 0;
  #ms = START_MS;
  readonly #random: Random;

  constructor(
    seed: number,
    replicas: Replica[],
    rules: number = RuleVersion.last,
    slots: Uint16Array = new Uint16Array(1_024).fill(1),
  ) {
    this.#random = new Random(seed);
    this.replicas = replicas;
    this.rules = rules;
    this.apply(unitInitSubBatch(1, slots));
    this.addAccounts(70);
  }

  /** Throws if the replicas differ in a result. */
  apply(subBatch: Uint32Array): number[] {
    const builder = new EntryBuilder();
    builder.add(subBatch);
    this.#ms += 5_000;
    const words = asEntryWords(builder.finish(BigInt(this.#ms) * NS_PER_MS, this.rules));
    const statuses = this.whole.apply(words);
    for (const replica of this.replicas) {
      const isSame = replica.apply(words).join() === statuses.join();
      if (!isSame || replica.machine.digest !== this.whole.machine.digest)
        throw new Error('differ');
    }
    for (const status of statuses) this.statuses.add(status);
    return statuses;
  }

  addAccounts(count: number): void {
    const accounts = Array.from({ length: count }, () => {
      const flags = ++this.#accounts === 2 ? AccountFlag.history : 0;
      return accountOf({ id: BigInt(this.#accounts), flags });
    });
    this.apply(createAccountsSubBatch(packAccounts(accounts), count));
  }

  send(transfers: readonly TransferFields[], subBatchFlags = 0): number[] {
    const subBatch = createTransfersSubBatch(
      packTransfers(transfers),
      transfers.length,
      subBatchFlags,
    );
    const texts = transfers.filter(({ flags }) => flags & noted).map(({ id }) => noteOf(id));
    return this.apply(
      texts.length === 0
        ? subBatch
        : withNotes(
            subBatch,
            texts.map((text) => packNote(text)),
          ),
    );
  }

  /** Books new transfers, repeats old ones, and ends holds of any age. */
  book(count: number): void {
    const random = this.#random;
    const transfers = Array.from({ length: count }, () =>
      this.sent.length > 0 && random.oneIn(8) ? random.pick(this.sent) : this.#newTransfer(),
    );
    this.send(transfers);
  }

  /** Seals an epoch, and gives the horizon at that seal. */
  seal(): Horizon {
    const epoch = this.whole.machine.epoch + 1;
    this.apply(sealSubBatch(epoch));
    const source = new AuditReader(this.whole.file);
    while (this.log.append(source.read(this.log.cursor, 4_096))?.epoch !== epoch);
    source.close();
    const end = Number(KEPT.account);
    return Horizon.of({
      epoch,
      time: BigInt(this.#ms) * NS_PER_MS,
      row: this.log.cursor.row,
      root: this.log.root(),
      idsFromMs: START_MS,
      idsToMs: this.#ms - 5_000,
      rules: [
        { accountFrom: end, accountTo: end, codeFrom: 0, codeTo: CODE_MAX, since: 0n },
        {
          accountFrom: 0,
          accountTo: ACCOUNT_END_MAX,
          codeFrom: KEPT.code,
          codeTo: KEPT.code,
          since: 0n,
        },
        ...(this.keepsRemoteNotes ? [{ ...REMOTE_NOTES, since: 0n }] : []),
      ],
    });
  }

  adopt(horizon: Horizon): void {
    this.apply(horizonSubBatch(horizon));
  }

  /** Gives an id that begins with the time of the next entry. */
  newId(): bigint {
    return (BigInt(this.#ms) << 80n) | BigInt(this.sent.length + 1);
  }

  #newTransfer(): TransferFields {
    const random = this.#random;
    const id = random.oneIn(10) ? BigInt(this.sent.length + 1) : this.newId();
    const account = () => BigInt(1 + random.below(random.oneIn(2) ? 8 : this.#accounts + 1));
    const old = this.sent.length > 0 && random.oneIn(3) ? random.pick(this.sent) : null;
    const hasNote = this.rules >= RuleVersion.notes && random.oneIn(3);
    const ends = random.oneIn(2)
      ? { flags: voidPendingTransfer, amount: 0n }
      : { flags: postPendingTransfer, amount: 1n };
    const transfer = transferOf(
      old !== null && old.flags & pending
        ? { id, pendingId: old.id, debit: 0n, credit: 0n, code: 0, ...ends }
        : {
            id,
            debit: account(),
            credit: account(),
            amount: BigInt(2 + random.below(100)),
            code: random.oneIn(20) ? KEPT.code : 1,
            userData128: random.oneIn(2) ? BigInt(random.next32()) : 0n,
            userData32: random.below(3),
            flags:
              (random.oneIn(3) ? pending : 0) |
              (random.oneIn(9) ? linked : 0) |
              (hasNote ? noted : 0),
          },
    );
    this.sent.push(transfer);
    return transfer;
  }
}

/** The content is a reference that names the transfer. */
export function noteOf(id: bigint): Uint8Array {
  const reference = Buffer.from(`<note ${id}>`);
  return Uint8Array.of(0x0a, reference.length, ...reference);
}
