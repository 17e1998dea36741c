import { makeBase, type ReadBasePart } from '../../../ledger/audit/base.ts';
import { formatCheckpoint } from '../../../ledger/audit/checkpoint.ts';
import { cosign } from '../../../ledger/audit/cosignature.ts';
import { epochEntry } from '../../../ledger/audit/epochs.ts';
import { leafHash, sha256 } from '../../../ledger/audit/hash.ts';
import { Hasher } from '../../../ledger/audit/hasher.ts';
import { formatVerifierKey, KEY_TYPE, signerKey } from '../../../ledger/audit/key.ts';
import { AuditLog } from '../../../ledger/audit/log.ts';
import { formatNote, signText } from '../../../ledger/audit/note.ts';
import type { AuditBatch, AuditCursor } from '../../../ledger/audit/source.ts';
import { addLeaves, rootAt } from '../../../ledger/audit/tree.ts';
import {
  AUDIT_RECORD_WORDS,
  AUDIT_VERSION,
  AuditRecordWord,
  RECORD_KIND,
  SealBodyWord,
} from '../../../ledger/audit-layout.ts';
import { Horizon } from '../../../ledger/horizon.ts';
import {
  AccountWord,
  DECISION_ROW_WORDS,
  DecisionRowWord,
  OPEN_ROW_WORDS,
  OpenRowWord,
  RECORD_WORDS,
  RowKind,
  SEAL_CHUNK_WORDS,
  SEAL_HEADER_WORDS,
  SealWord,
  SLOT_COUNT,
  TOTAL_ROW_WORDS,
  TotalRowWord,
  TransferWord,
} from '../../../ledger/layout.ts';
import { NOTE_BODY_WORDS } from '../../../ledger/note.ts';
import { slotOf } from '../../../ledger/slot.ts';
import type { CrossingRows } from '../../../ledger/state/channels.ts';
import { packNote } from '../../../ledger/testing/notes.ts';
import { idWords, putWords } from '../../../ledger/testing/records.ts';
import { bytesOf, readU64, writeU64 } from '../../../ledger/words.ts';
import { EvenkeelError } from '../../core/error.ts';
import type { ExportedLogs } from '../export/cluster-logs.ts';
import { localRequests } from '../export/serve-request.ts';
import type { BooksSource, HorizonBase } from '../log/base.ts';
import { attachBooks, type LoggedUnit } from '../log/entries.ts';
import { AuditStore, StoreVersion } from '../log/store.ts';
import { AuditKeys, originOf } from '../signing/keys.ts';
import { MadeUpNotes } from './made-up-notes.ts';

// The records of this small bank are written by hand from docs/reference/audit-format.md, and not by the
// ledger machine. The format, the computed log, the exporter and the verifier are thus checked
// against each other.

export const CLUSTER = 'c0ffee';
/** A flag for a transfer's `leg`: no hold preceded this side of a crossing. */
export const NO_HOLD = 1 << 8;
const DAY_NS = 86_400_000_000_000n;
/** SQLite's file name for an in-memory database. */
const IN_MEMORY = ':memory:';
const { body } = AuditRecordWord;
const hasher = new Hasher();

export interface MadeUpTransfer {
  readonly id: bigint;
  readonly debit: bigint;
  readonly credit: bigint;
  readonly amount: bigint;
  readonly ledger?: number;
  readonly code?: number;
  readonly flags?: number;
  readonly leg?: number;
  readonly otherUnit?: number;
  /** Index of the clearing account that the row uses, counted from 0. */
  readonly clearing?: number;
  readonly kind?: number;
  readonly pendingId?: bigint;
  /** The transfer's timestamp. Defaults to the time of the record. */
  readonly timestamp?: bigint;
  /**
   * The expected change of both accounts' balances, stated explicitly so that tests can compare it
   * with the computed one.
   */
  readonly moves: readonly [pending: bigint, posted: bigint];
}

interface Sums {
  readonly ledger: number;
  readonly codeAndUnit: number;
  accounts: number;
  /** Debits pending, debits posted, credits pending and credits posted. */
  readonly sums: [bigint, bigint, bigint, bigint];
}

/** The part of a unit's books that its audit log needs. */
export type UnitBooks = BooksSource &
  Pick<LoggedUnit, 'unit' | 'rowOf' | 'handleOf' | 'requestedAt' | 'transfersAfter' | 'notes'>;

/** Hand-written audit records of one unit, served as its books would serve them. */
export class MadeUpUnit implements UnitBooks {
  readonly records: Uint32Array[] = [];
  readonly contents = new Map<number, Uint32Array>();
  readonly notes = new MadeUpNotes();
  readonly #unit: number;
  readonly #groups = new Map<string, Sums>();
  readonly #groupOf = new Map<bigint, Sums>();
  #accounts = 0;
  #epoch = 0;
  #clock = 1_000n;
  #base: HorizonBase | null = null;
  /** Index of the first record that is not archived. */
  #first = 0;

  /**
   * `rules` lists the rule versions that the unit adopted, in order, before it got its slot map.
   */
  constructor(unit: number, slots: Uint16Array, rules: readonly number[] = []) {
    this.#unit = unit;
    for (const version of rules) this.#add(RECORD_KIND.rules)[body] = version;
    const content = new Uint32Array(slots.buffer);
    const record = this.#add(RECORD_KIND.slots);
    bytesOf(record).set(sha256(bytesOf(content)), body * 4);
    record[body + 8] = content.byteLength;
    this.contents.set(this.records.length - 1, content);
  }

  account(id: bigint, ledger = 1, code = 10): void {
    const record = this.#add(RECORD_KIND.account);
    putWords(record, body + AccountWord.id, 4, id);
    record[body + AccountWord.ledger] = ledger;
    record[body + AccountWord.codeAndFlags] = code;
    const isClearing = id >> 64n === 2n ** 64n - 1n;
    const codeAndUnit = isClearing ? (Number(id & 0xffff_0000n) | code) >>> 0 : code;
    const key = `${ledger}/${codeAndUnit}`;
    const group = this.#groups.get(key) ?? {
      ledger,
      codeAndUnit,
      accounts: 0,
      sums: [0n, 0n, 0n, 0n],
    };
    this.#groups.set(key, group);
    group.accounts += 1;
    this.#groupOf.set(id, group);
    this.#accounts += 1;
  }

  transfer(transfer: MadeUpTransfer): void {
    this.#clock += 1n;
    const {
      ledger = 1,
      leg = RowKind.both,
      otherUnit = 0,
      clearing: number = 0,
      flags = 0,
    } = transfer;
    const record = this.#add(transfer.kind ?? RECORD_KIND.transfer);
    record[AuditRecordWord.rowKind] = leg | (number << 9) | (otherUnit << 16);
    record.set(
      transferRecord({ ...transfer, ledger, flags }, transfer.timestamp ?? this.#clock),
      body,
    );
    const clearing = clearingId(ledger, otherUnit, number);
    const [pending, posted] = transfer.moves;
    const debit = this.#groupOf.get(transfer.debit) ?? this.#groupOf.get(clearing)!;
    const credit = this.#groupOf.get(transfer.credit) ?? this.#groupOf.get(clearing)!;
    debit.sums[0] += pending;
    debit.sums[1] += posted;
    credit.sums[2] += pending;
    credit.sums[3] += posted;
  }

  /**
   * Adds a transfer note. `content` is a `Note` of ledger.proto. The nonce differs for each note.
   */
  note(id: bigint, timestamp: bigint, content: Uint8Array, valueDay = 0): void {
    const note = packNote(content, valueDay, this.records.length);
    note.set(keyOf(id, timestamp));
    this.#add(RECORD_KIND.note).set(note.subarray(0, NOTE_BODY_WORDS), body);
    this.notes.add(note, this.records.length);
  }

  erase(id: bigint, timestamp: bigint, reason = 0): void {
    const erasure = Uint32Array.of(...keyOf(id, timestamp), 0, reason);
    this.#add(RECORD_KIND.erasure).set(erasure, body);
    this.notes.erase(erasure, this.records.length);
  }

  /** Adds a key rotation record for generation 1, without a key. */
  rotateKeys(): void {
    this.#add(RECORD_KIND.keys)[body] = 1;
  }

  /** Moves the clock, also backwards. */
  passDays(days: number): void {
    this.#clock += BigInt(days) * DAY_NS;
  }

  /** Adds an epoch seal. `opened` and `decided` are the rows of unfinished cross-unit transfers. Its time is `daysAhead` of the last row's. */
  seal(
    epoch: number,
    opened: readonly Uint32Array[] = [],
    decided: readonly Uint32Array[] = [],
    { daysAhead = 0 } = {},
  ): void {
    this.#clock += 1n;
    const time = this.#clock + BigInt(daysAhead) * DAY_NS;
    const groups = [...this.#groups.values()].sort(
      (a, b) => a.ledger - b.ledger || a.codeAndUnit - b.codeAndUnit,
    );
    const totals = groups.map((group) => {
      const row = new Uint32Array(TOTAL_ROW_WORDS);
      row[TotalRowWord.ledger] = group.ledger;
      row[TotalRowWord.codeAndUnit] = group.codeAndUnit;
      row[TotalRowWord.accounts] = group.accounts;
      for (const [i, sum] of group.sums.entries()) {
        const at = TotalRowWord.debitsPending + i * 5;
        putWords(row, at, 4, sum % 2n ** 128n);
        row[at + 4] = Number(sum >> 128n);
      }
      return row;
    });
    const rows = [...totals, ...opened, ...decided].flatMap((row) => [...row]);
    const length =
      Math.ceil((SEAL_HEADER_WORDS + rows.length) / SEAL_CHUNK_WORDS) * SEAL_CHUNK_WORDS;
    const content = new Uint32Array(length);
    content[SealWord.epoch] = epoch;
    content[SealWord.after] = this.#epoch;
    writeU64(content, SealWord.timestamp, time);
    content[SealWord.totalCount] = totals.length;
    content[SealWord.openCount] = opened.length;
    content[SealWord.decisionCount] = decided.length;
    content.set(rows, SEAL_HEADER_WORDS);

    const record = this.#add(RECORD_KIND.seal);
    record[body + SealBodyWord.epoch] = epoch;
    record[body + SealBodyWord.after] = this.#epoch;
    writeU64(record, body + SealBodyWord.timestamp, time);
    record[body + SealBodyWord.accountCount] = this.#accounts;
    record[body + SealBodyWord.contentBytes] = content.byteLength;
    bytesOf(record).set(sha256(bytesOf(content)), (body + SealBodyWord.contentHash) * 4);
    this.contents.set(this.records.length - 1, content);
    this.#epoch = epoch;
  }

  /** Returns the next records. The cursor's `event` is the number of records before it. */
  read({ event }: AuditCursor, limit: number): AuditBatch {
    if (event < this.#first) throw new EvenkeelError('archived', `before record ${this.#first}`);
    const taken = this.records.slice(event, event + limit);
    const seal = taken.findIndex((record) => kindOf(record) === RECORD_KIND.seal);
    if (seal >= 0) taken.length = seal + 1;
    const records = new Uint32Array(taken.length * AUDIT_RECORD_WORDS);
    for (const [i, record] of taken.entries()) records.set(record, i * AUDIT_RECORD_WORDS);
    const contents = taken.flatMap((_, i) => this.contents.get(event + i) ?? []);
    const row = taken.length === 0 ? 0n : timeOf(taken.at(-1)!);
    return { records, contents, cursor: { row, event: event + taken.length } };
  }

  base(): HorizonBase | null {
    return this.#base;
  }

  /**
   * Archives the unit's records up to the seal of `epoch`. Ids from 2^80 up to 2^81 are retired.
   */
  archive({ store, saltKey }: Pick<LoggedUnit, 'store' | 'saltKey'>, epoch: number): void {
    const { leaf, cursor, timestamp: time, epoch: sealEpoch } = store.sealOf(epoch)!;
    const ids = { idsFromMs: 1, idsToMs: 2, rules: [] };
    const horizon = Horizon.of({
      epoch,
      time,
      row: cursor.row,
      root: store.rootAt(leaf + 1),
      ...ids,
    });
    const former = this.#base;
    const parts = new Map<string, Uint32Array>();
    for (const some of makeBase({ saltKey, hasher, source: this }, former, horizon)) {
      for (const { words, ...key } of some)
        parts.set([key.kind, key.epoch, key.number].join(), words.slice());
    }
    const read: ReadBasePart = (...key) => parts.get(key.join()) ?? former?.read(...key) ?? null;
    this.#base = { epoch, sealEpoch, horizon, read };
    this.#first = cursor.event;
  }

  rowOf(transfer: bigint): bigint | null {
    const isIt = (record: Uint32Array) =>
      kindOf(record) === RECORD_KIND.transfer &&
      (record[AuditRecordWord.rowKind]! & 255) < RowKind.reservation &&
      Buffer.compare(bytesOf(record.subarray(body, body + 4)), bytesOf(idWords(transfer))) === 0;
    const found = this.records.find(isIt);
    return found === undefined ? null : timeOf(found);
  }

  handleOf(account: bigint): number | null {
    const handle = [...this.#groupOf.keys()].indexOf(account);
    return handle < 0 ? null : handle;
  }

  requestedAt(timestamps: Uint32Array): null[] {
    return Array.from({ length: timestamps.length / 2 }, () => null);
  }

  transfersAfter(row: bigint): number {
    const isAfter = (record: Uint32Array) =>
      kindOf(record) === RECORD_KIND.transfer && timeOf(record) > row;
    return this.records.filter(isAfter).length;
  }

  get unit(): number {
    return this.#unit;
  }

  #add(kind: number): Uint32Array {
    const record = new Uint32Array(AUDIT_RECORD_WORDS);
    record[AuditRecordWord.head] = AUDIT_VERSION | (kind << 8);
    writeU64(record, AuditRecordWord.time, this.#clock);
    this.records.push(record);
    return record;
  }
}

export interface MadeUpOptions {
  /** The names of the zones that cosign. */
  readonly cosigners?: readonly string[];
  readonly secret?: string;
  /** Other logs whose heads go into the entry of epoch 1, in place of the real ones. */
  readonly firstEpochOf?: ExportedLogs;
  readonly storeVersion?: StoreVersion;
}

/** Computes the logs of these units up to `epoch`, signed and cosigned, in stores of their own. */
export function madeUpLogs(
  units: readonly UnitBooks[],
  epoch: number,
  {
    cosigners = ['hz1', 'hz2', 'sh1'],
    secret = '5'.repeat(64),
    firstEpochOf,
    storeVersion = StoreVersion.thinned,
  }: MadeUpOptions = {},
): ExportedLogs {
  const keys = new AuditKeys(`${secret}\n`, 'test');
  const logged = units.map((source): LoggedUnit => {
    const origin = originOf(CLUSTER, source.unit);
    const store = AuditStore.openToWrite(IN_MEMORY, origin);
    const saltKey = keys.saltKey(origin);
    store.upgrade(storeVersion);
    attachBooks({ store, source, saltKey });
    const log = new AuditLog({ saltKey, hashes: store.tiles, hasher }, store.image());
    for (;;) {
      store.addMark(log.size, log.cursor);
      const batch = source.read(log.cursor, 1_000);
      if (batch.records.length === 0) break;
      const seal = log.append(batch);
      if (seal !== null) store.addSeal(seal, 0);
    }
    addCheckpoint(store, source.unit, log.size);
    const rowOf = (transfer: bigint) => source.rowOf(transfer);
    const transfersAfter = (row: bigint) => source.transfersAfter(row);
    const requestedAt = (timestamps: Uint32Array) => source.requestedAt(timestamps);
    const handleOf = (account: bigint) => source.handleOf(account);
    const { unit, notes } = source;
    return { unit, store, source, saltKey, rowOf, handleOf, requestedAt, transfersAfter, notes };
  });
  const epochs = AuditStore.openToWrite(IN_MEMORY, 'epochs');
  for (let e = 1; e <= epoch; e += 1) {
    const told = e === 1 ? (firstEpochOf?.units ?? logged) : logged;
    const heads = told.map(({ store }) => {
      const size = store.sealOf(e)!.leaf + 1;
      return { size, root: rootAt(store.tiles, size) };
    });
    addLeaves(epochs.tiles, e - 1, leafHash(epochEntry(e, heads)));
    addCheckpoint(epochs, 0, e);
  }

  function addCheckpoint(store: AuditStore, log: number, size: number): void {
    const origin = originOf(CLUSTER, log);
    const text = formatCheckpoint({ origin, size, root: rootAt(store.tiles, size) });
    const cosignatures = cosigners.map((name) => cosign(text, cosignerKey(name), 1_700_000_000));
    const signatures = [signText(text, keys.logKey(origin, 0)), ...cosignatures];
    store.addCheckpoint({ size, note: formatNote({ text, signatures }) });
  }

  return {
    clusterId: CLUSTER,
    isRestored: false,
    epochs,
    units: logged,
    // Made-up books may have an account in any unit.
    unitsOf: () => units.map(({ unit }) => unit),
    ask: localRequests(logged),
    ledgers: ['CNY', 'EUR', 'USD'].map((currency, i) => ({ ledger: i + 1, currency, scale: 2 })),
    policy: madeUpPolicy(keys, units.length),
    keyOf: (generation) => keys.logKey(`evenkeel/${CLUSTER}/bundle`, generation),
    made: new Date('2027-01-01T00:00:00Z'),
  };
}

/** Adds each unit's cross-unit transfer state, from unit 1 on, which a backup needs. */
export function withCrossings(
  logs: ExportedLogs,
  crossings: readonly ReadonlyMap<number, CrossingRows>[],
): ExportedLogs {
  return {
    ...logs,
    ask: localRequests(logs.units, (unit, epoch) => crossings[unit - 1]!.get(epoch)),
  };
}

/** Returns an auditor's policy that requires cosignatures from 2 of 3 zones. */
export function madeUpPolicy(keys: AuditKeys, units: number): string {
  const origins = Array.from({ length: units + 1 }, (_, log) => originOf(CLUSTER, log));
  const logs = [...origins, `evenkeel/${CLUSTER}/bundle`].map(
    (origin) => `log ${formatVerifierKey(keys.logKey(origin, 0))}\n`,
  );
  const zones = ['hz1', 'hz2', 'sh1'];
  const witnesses = zones.map(
    (zone) => `witness ${zone} ${formatVerifierKey(cosignerKey(zone))}\n`,
  );
  return `${logs.join('')}${witnesses.join('')}group zones 2 ${zones.join(' ')}\nquorum zones\n`;
}

export function cosignerKey(name: string) {
  return signerKey(`evenkeel/${CLUSTER}/${name}`, KEY_TYPE.cosignature, sha256(Buffer.from(name)));
}

/** Returns the id of a clearing account. `clearing` is its index, counted from 0. */
export function clearingId(ledger: number, otherUnit: number, clearing = 0): bigint {
  const number = BigInt(clearing + 1);
  return 2n ** 128n - 2n ** 64n + ((BigInt(ledger) << 32n) | (BigInt(otherUnit) << 16n) | number);
}

/** Builds the row of an unfinished cross-unit transfer in its originating (home) unit. */
export function openRow(transfer: MadeUpTransfer, farUnit: number, sequence: number): Uint32Array {
  const row = new Uint32Array(OPEN_ROW_WORDS);
  row[OpenRowWord.farUnit] = farUnit;
  row[OpenRowWord.sequence] = sequence;
  row.set(transferRecord({ ledger: 1, flags: 0, ...transfer }, 1n), OpenRowWord.record);
  return row;
}

/**
 * Builds the decision row of a cross-unit transfer in the deciding (far) unit, which has booked it.
 */
export function decidedRow(homeUnit: number, sequence: number): Uint32Array {
  const row = new Uint32Array(DECISION_ROW_WORDS);
  row[DecisionRowWord.homeUnit] = homeUnit;
  row[DecisionRowWord.sequence] = sequence;
  return row;
}

/** Returns a slot map that assigns these accounts to unit 2, and all others to unit 1. */
export function slotsOf(...ofSecond: readonly bigint[]): Uint16Array {
  const slots = new Uint16Array(SLOT_COUNT).fill(1);
  for (const account of ofSecond) slots[slotOf(idWords(account), 0)] = 2;
  return slots;
}

function transferRecord(
  {
    id,
    debit,
    credit,
    amount,
    ledger,
    flags,
    pendingId = 0n,
    code = 7,
  }: MadeUpTransfer & { ledger: number; flags: number },
  timestamp: bigint,
): Uint32Array {
  const record = new Uint32Array(RECORD_WORDS);
  putWords(record, TransferWord.id, 4, id);
  putWords(record, TransferWord.debitAccountId, 4, debit);
  putWords(record, TransferWord.creditAccountId, 4, credit);
  putWords(record, TransferWord.amount, 4, amount);
  putWords(record, TransferWord.pendingId, 4, pendingId);
  record[TransferWord.ledger] = ledger;
  record[TransferWord.codeAndFlags] = code | (flags << 16);
  writeU64(record, TransferWord.timestamp, timestamp);
  return record;
}

function keyOf(id: bigint, timestamp: bigint): number[] {
  return [...idWords(id), ...idWords(timestamp).subarray(0, 2)];
}

function kindOf(record: Uint32Array): number {
  return (record[AuditRecordWord.head]! >>> 8) & 255;
}

function timeOf(record: Uint32Array): bigint {
  return readU64(record, AuditRecordWord.time);
}
