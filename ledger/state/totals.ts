import { codeOf, highHalf, ledgerOf, packHalves } from '../fields.ts';
import { AccountWord, TOTAL_ROW_WORDS, TotalRowWord } from '../layout.ts';
import { addToSum, isHighHalfMax, takeFromSum } from '../u128.ts';

/** Number of balances of an account: debits and credits, each pending and posted. */
const BALANCES = 4;
const BALANCE_WORDS = 4;
export const SUM_WORDS = 5;

/**
 * Running sums of all accounts' balances by ledger and code, so that a trial balance need not scan
 * the accounts. Each account stores the offset of the row that includes it, and every change of a
 * balance must update that row too.
 */
export class Totals {
  /**
   * The packed rows of summed balances, followed by spare capacity. Adding a row may replace the
   * array.
   */
  words = new Uint32Array(16 * TOTAL_ROW_WORDS);
  #length = 0;
  /**
   * The offset in `words` of each row of summed balances, by ledger, and then by a word that packs
   * the account code and, for clearing accounts, the other unit.
   */
  readonly #byLedger = new Map<number, Map<number, number>>();

  /**
   * Counts the new account at `at` in the total for its ledger and code, and returns the offset of
   * that total's row. Adds no balances.
   */
  addAccount(record: Uint32Array, at: number): number {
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

  /** Removes an account, whose balances must be 0, from the count of the total at `row`. */
  removeAccount(row: number): void {
    this.words[row + TotalRowWord.accounts]! -= 1;
  }

  /** Adds an account's 4 balances, which start at `at`, to the total at `row`. */
  addBalances(row: number, balances: Uint32Array, at: number): void {
    const sum = row + TotalRowWord.debitsPending;
    for (let i = 0; i < BALANCES; i += 1) {
      addToSum(this.words, sum + i * SUM_WORDS, balances, at + i * BALANCE_WORDS);
    }
  }

  takeBalances(row: number, balances: Uint32Array, at: number): void {
    const sum = row + TotalRowWord.debitsPending;
    for (let i = 0; i < BALANCES; i += 1) {
      takeFromSum(this.words, sum + i * SUM_WORDS, balances, at + i * BALANCE_WORDS);
    }
  }

  /**
   * Returns a copy of the rows of summed balances that have accounts, sorted by ledger, unit and
   * code, so that it is equal on all replicas.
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
