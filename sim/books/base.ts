import { type BasePart, PART_STATES, PartKind, type StoredBase } from '../../ledger/audit/base.ts';
import { STATE_WORDS, StateWord } from '../../ledger/audit-layout.ts';
import type { Horizon } from '../../ledger/horizon.ts';
import { BALANCES_WORDS } from '../../ledger/layout.ts';
import { type BooksBase, decodeBase, encodeBase, partsIn } from '../../server/core/books/base.ts';
import type { HistoryBalances } from '../../server/core/books/books.ts';
import { type BooksChunk, CopyTable } from '../../server/core/books/copy.ts';
import { partChunks } from '../../server/core/books/new-base.ts';

/** The horizon of simulated books, and their base with its parts. */
export class BaseTables {
  horizon: Horizon | null = null;
  base: BooksBase | null = null;
  /** All behind the base is deleted after so many more steps (archive.ts). */
  stepsLeft = 0;
  readonly #parts = new Map<string, BasePart>();

  get lacksBase(): boolean {
    const { horizon, base } = this;
    return horizon?.epoch !== base?.horizon.epoch;
  }

  /** The books have all rows after this timestamp. */
  get row(): bigint {
    return this.base?.horizon.row ?? 0n;
  }

  get stored(): StoredBase | null {
    const read = (...key: number[]) => this.#parts.get(key.join())?.words ?? null;
    return this.base && { epoch: this.base.horizon.epoch, sealEpoch: this.base.sealEpoch, read };
  }

  /** Takes the base or its parts, and no other chunk. */
  put({ table, rows }: BooksChunk): void {
    if (table === CopyTable.base) [this.base, this.stepsLeft] = [decodeBase(rows), 3];
    if (table !== CopyTable.baseParts) return;
    for (const part of partsIn(rows))
      this.#parts.set(`${part.kind},${part.epoch},${part.number}`, part);
  }

  chunks(): BooksChunk[] {
    return this.base === null ? [] : chunksOfBase(this.base, [...this.#parts.values()]);
  }

  balancesOf(handle: number): HistoryBalances {
    const { epoch, read } = this.stored!;
    const at = (handle % PART_STATES) * STATE_WORDS + StateWord.balances;
    const states = read(PartKind.states, epoch, Math.floor(handle / PART_STATES));
    const balances = new Uint32Array(BALANCES_WORDS);
    balances.set(states?.subarray(at, at + BALANCES_WORDS) ?? []);
    return { rowTimestamp: this.row, balances };
  }
}

export function chunksOfBase(base: BooksBase, parts: readonly BasePart[]): BooksChunk[] {
  const groups = parts.values().map((part) => [part]);
  return [{ table: CopyTable.base, rows: encodeBase(base) }, ...partChunks(groups)];
}
