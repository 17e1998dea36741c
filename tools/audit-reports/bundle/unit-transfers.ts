import {
  AUDIT_RECORD_WORDS,
  AuditRecordWord,
  RECORD_KIND,
  SALT_BYTES,
} from '../../../ledger/audit-layout.ts';
import { RowKind, TransferFlag, TransferWord, WORD_BYTES } from '../../../ledger/layout.ts';
import { readU64 } from '../../../ledger/words.ts';
import type { Bundle, BundleUnit } from './bundle.ts';
import { RowFile } from './row-file.ts';

const SALT_WORDS = SALT_BYTES / WORD_BYTES;
const ENTRY_WORDS = SALT_WORDS + AUDIT_RECORD_WORDS;

/** The command pauses after this many legs, which take about 10 ms. */
export const LEGS_AT_ONCE = 1 << 16;

/** A pending transfer only reserves its amount, and a void only releases one. */
const NOT_POSTED = (TransferFlag.pending | TransferFlag.voidPendingTransfer) << 16;

/** Reads the transfers that a unit has booked, one at a time and in order. */
export class UnitTransfers {
  readonly unit: number;
  readonly #file: RowFile;

  /** `RowFile` explains `chunkBytes`. */
  constructor({ unit, records }: BundleUnit, chunkBytes?: number) {
    this.unit = unit;
    this.#file = new RowFile(records, ENTRY_WORDS, chunkBytes);
  }

  /** Goes to the next transfer. Gives false at the end. */
  next(): boolean {
    while (this.#file.next()) {
      const kind = (this.words[this.#record + AuditRecordWord.head]! >>> 8) & 0xff;
      // Legs after `creditSide` only move pending amounts, and are no transfers.
      if (kind === RECORD_KIND.transfer && this.leg <= RowKind.creditSide) return true;
    }
    return false;
  }

  /** The number of the current entry, with which `goTo` returns to it. */
  get entry(): number {
    return this.#file.row;
  }

  goTo(entry: number): void {
    this.#file.goTo(entry);
  }

  get words(): Uint32Array {
    return this.#file.words;
  }

  /** The place in `words` where the 128 bytes of the transfer begin. */
  get body(): number {
    return this.#record + AuditRecordWord.body;
  }

  /**
   * The leg tells which accounts the transfer moves in this unit. It is Leg.both, Leg.home or
   * Leg.far.
   */
  get leg(): number {
    return this.words[this.#record + AuditRecordWord.leg]! & 0xff;
  }

  get otherUnit(): number {
    return this.words[this.#record + AuditRecordWord.leg]! >>> 16;
  }

  /** Tells whether the transfer changes posted balances, and not only pending ones. */
  get isPosted(): boolean {
    return (this.words[this.body + TransferWord.codeAndFlags]! & NOT_POSTED) === 0;
  }

  /** The time in ns at which this unit booked the transfer. */
  get booked(): bigint {
    return readU64(this.words, this.#record + AuditRecordWord.time);
  }

  isBefore(other: UnitTransfers): boolean {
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
 * Yields the legs of all units in the order in which they were booked. Each time it gives the unit
 * whose current leg is the next one.
 */
export function* legsByTime(bundle: Bundle): Generator<UnitTransfers, void, undefined> {
  const all = bundle.units.map((unit) => new UnitTransfers(unit));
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
 * Gives the beginning of the period in ns. That is when the opening balances were sealed or, if an
 * import has dated it back, the time of the first transfer.
 */
export function beginOf(bundle: Bundle): bigint {
  const { fromTime, toTime } = bundle;
  for (const { booked } of legsByTime(bundle)) {
    return fromTime === 0n || booked < fromTime ? booked : fromTime;
  }
  return fromTime === 0n ? toTime : fromTime;
}
