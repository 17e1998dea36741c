import { kindAt } from '../../../ledger/audit/log.ts';
import {
  AUDIT_RECORD_WORDS,
  AuditRecordWord,
  RECORD_KIND,
  SALT_BYTES,
} from '../../../ledger/audit-layout.ts';
import { hasFlag, highHalf } from '../../../ledger/fields.ts';
import { RowKind, TransferFlag, WORD_BYTES } from '../../../ledger/layout.ts';
import { readU64 } from '../../../ledger/words.ts';
import type { Bundle, BundleUnit } from './bundle.ts';
import { RowFile } from './row-file.ts';

const SALT_WORDS = SALT_BYTES / WORD_BYTES;
const ENTRY_WORDS = SALT_WORDS + AUDIT_RECORD_WORDS;

/**
 * Number of transfer records that a report reads (about 10 ms of work) before it yields to the
 * event loop.
 */
export const LEGS_PER_PAUSE = 1 << 16;

/** Flags of transfers that change no posted balance. */
const NOT_POSTED = TransferFlag.pending | TransferFlag.voidPendingTransfer;

/** A cursor over one unit's transfer records in an audit bundle, in order of booking. */
export class TransferCursor {
  readonly unit: number;
  readonly #file: RowFile;

  /** `chunkBytes` is the size of the read buffer. Use 0 for random access. */
  constructor({ unit, records }: BundleUnit, chunkBytes?: number) {
    this.unit = unit;
    this.#file = new RowFile(records, ENTRY_WORDS, chunkBytes);
  }

  /** Moves to the next transfer. Returns false at the end. */
  next(): boolean {
    while (this.#file.next()) {
      const kind = kindAt(this.words, this.#record);
      // Skip the records that only move pending amounts, such as reservations: they are not
      // transfers.
      if (kind === RECORD_KIND.transfer && this.rowKind <= RowKind.creditSide) return true;
    }
    return false;
  }

  /** Index of the current record in the unit's file. Pass it to `goTo` to return here. */
  get entry(): number {
    return this.#file.row;
  }

  goTo(entry: number): void {
    this.#file.goTo(entry);
  }

  get words(): Uint32Array {
    return this.#file.words;
  }

  /** Offset in `words` of the current transfer's 128 bytes. */
  get body(): number {
    return this.#record + AuditRecordWord.body;
  }

  /** Which sides of the transfer this unit booked: `RowKind.both`, `debitSide` or `creditSide`. */
  get rowKind(): number {
    return this.words[this.#record + AuditRecordWord.rowKind]! & 0xff;
  }

  get otherUnit(): number {
    return highHalf(this.words[this.#record + AuditRecordWord.rowKind]!);
  }

  /** Whether the transfer changes posted balances, and not only pending ones. */
  get isPosted(): boolean {
    return !hasFlag(this.words, this.body, NOT_POSTED);
  }

  /** The time in ns at which this unit booked the transfer. */
  get booked(): bigint {
    return readU64(this.words, this.#record + AuditRecordWord.time);
  }

  isBefore(other: TransferCursor): boolean {
    const a = this.#record + AuditRecordWord.time;
    const b = other.#record + AuditRecordWord.time;
    const high = this.words[a + 1]! - other.words[b + 1]!;
    return high === 0 ? this.words[a]! < other.words[b]! : high < 0;
  }

  close(): void {
    this.#file.close();
  }

  get #record(): number {
    return this.#file.at + SALT_WORDS;
  }
}

/**
 * Merges the transfer records of all units of an audit bundle by booking time. For each record it
 * yields that unit's cursor, positioned on it. A cross-unit transfer appears once for each leg.
 */
export function* legsByTime(bundle: Bundle): Generator<TransferCursor, void, undefined> {
  const all = bundle.units.map((unit) => new TransferCursor(unit));
  try {
    let open = all.filter((unit) => unit.next());
    while (open.length > 0) {
      const first = open.reduce((a, b) => (b.isBefore(a) ? b : a));
      yield first;
      if (!first.next()) open = open.filter((unit) => unit !== first);
    }
  } finally {
    for (const unit of all) unit.close();
  }
}

/**
 * Returns the start of an audit export's period in ns, which is normally the time of its opening
 * balances. If there are no opening balances, or an imported transfer has an earlier time, it
 * returns the first transfer's time.
 */
export function periodStart(bundle: Bundle): bigint {
  const { fromTime, toTime } = bundle;
  for (const { booked } of legsByTime(bundle)) {
    return fromTime === 0n || booked < fromTime ? booked : fromTime;
  }
  return fromTime === 0n ? toTime : fromTime;
}
