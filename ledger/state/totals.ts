import { codeOf, highHalf, ledgerOf, packHalves } from '../fields.ts';
import { AccountWord, TOTAL_ROW_WORDS, TotalRowWord } from '../layout.ts';
import { addToSum, isHighHalfMax, takeFromSum } from '../u128.ts';

/**
 * An account in memory has four balance columns, from debits pending on, and each goes into a sum.
 */
const COLUMNS = 4;
const COLUMN_WORDS = 4;
const SUM_WORDS = 5;

/**
 * Running sums over all accounts let a trial balance look at none. They are TOTAL rows: every
 * account knows where its row starts, and whoever changes a balance changes the sum too.
 */
export class Totals {
  /** There is space after the rows for more. Adding a row may replace the array. */
  words = new Uint32Array(16 * TOTAL_ROW_WORDS);
  #length = 0;
  /** This tells where rows start, by ledger, then by code and unit. */
  readonly #byLedger = new Map<number, Map<number, number>>();

  /**
   * Counts one more account, as of this record, with balances of zero. Returns where its row
   * starts.
   */
  join(record: Uint32Array, at: number): number {
    const ledger = ledgerOf(record, at);
    const isClearing = isHighHalfMax(record, at + AccountWord.id);
    const unit = isClearing ? highHalf(record[at + AccountWord.id]!) : 0;
    const codeAndUnit = packHalves(codeOf(record, at), unit) >>> 0;
    const row = this.#byLedger.get(ledger)?.get(codeAndUnit) ?? this.#add(ledger, codeAndUnit);
    this.words[row + TotalRowWord.accounts]! += 1;
    return row;
  }

  #add(ledger: number, codeAndUnit: number): number {
    const row = this.#length;
    this.#length += TOTAL_ROW_WORDS;
    if (this.#length > this.words.length) {
      const grown = new Uint32Array(this.words.length * 2);
      grown.set(this.words);
      this.words = grown;
    }
    this.words[row + TotalRowWord.ledger] = ledger;
    this.words[row + TotalRowWord.codeAndUnit] = codeAndUnit;
    const ofLedger = this.#byLedger.get(ledger) ?? new Map<number, number>();
    this.#byLedger.set(ledger, ofLedger.set(codeAndUnit, row));
    return row;
  }

  /** An account that joined goes again, with balances of zero. */
  leave(row: number): void {
    this.words[row + TotalRowWord.accounts]! -= 1;
  }

  /** Adds all four balances that lie from `at` on, or takes them out of the sums. */
  addBalances(row: number, balances: Uint32Array, at: number): void {
    const sum = row + TotalRowWord.debitsPending;
    for (let i = 0; i < COLUMNS; i += 1) {
      addToSum(this.words, sum + i * SUM_WORDS, balances, at + i * COLUMN_WORDS);
    }
  }

  takeBalances(row: number, balances: Uint32Array, at: number): void {
    const sum = row + TotalRowWord.debitsPending;
    for (let i = 0; i < COLUMNS; i += 1) {
      takeFromSum(this.words, sum + i * SUM_WORDS, balances, at + i * COLUMN_WORDS);
    }
  }

  /**
   * Copies the rows that have an account, ascending by ledger, unit and code. The order in which
   * they came is forgotten.
   */
  copy(): Uint32Array {
    const rows: Uint32Array[] = [];
    for (let at = 0; at < this.#length; at += TOTAL_ROW_WORDS) {
      if (this.words[at + TotalRowWord.accounts] === 0) continue;
      rows.push(this.words.slice(at, at + TOTAL_ROW_WORDS));
    }
    rows.sort((a, b) => a[0]! - b[0]! || a[1]! - b[1]!);
    const all = new Uint32Array(rows.length * TOTAL_ROW_WORDS);
    for (const [i, row] of rows.entries()) all.set(row, i * TOTAL_ROW_WORDS);
    return all;
  }
}
