import { SealedAccountWord } from '../../../ledger/audit-layout.ts';
import { lowHalf } from '../../../ledger/fields.ts';
import { IdIndex } from '../../../ledger/ids/index.ts';
import { equal } from '../../../ledger/u128.ts';
import { copyWords, WordBuffer } from '../../../ledger/words.ts';
import { statesOf } from './accounts.ts';
import type { Bundle } from './bundle.ts';

const ROW_WORDS = 5;
const CODE = 4;

/**
 * An in-memory map from account id to account code, for all accounts of an audit bundle. Transfer
 * records have only the ids. Takes about 40 bytes per account.
 */
export class AccountCodes {
  readonly #index = new IdIndex(0);
  readonly #rows = new WordBuffer();

  constructor(bundle: Bundle) {
    for (const unit of bundle.units) {
      for (const { to } of statesOf(unit)) this.#add(to.words, to.at);
    }
  }

  #add(words: Uint32Array, at: number): void {
    const id = at + SealedAccountWord.id;
    // An account that is sharded over all units appears once in each, always with the same code.
    if (this.codeOf(words, id) !== null) return;
    const row = this.#rows.addRow(ROW_WORDS);
    copyWords(words, id, this.#rows.words, row, CODE);
    this.#rows.words[row + CODE] = lowHalf(words[at + SealedAccountWord.codeAndUnit]!);
    this.#index.add(this.#index.hashOf(words, id), row + 1);
  }

  /**
   * Returns the code of the account whose id is at offset `at`, or null if it is not in the bundle.
   */
  codeOf(words: Uint32Array, at: number): number | null {
    const hash = this.#index.hashOf(words, at);
    let slot = this.#index.first(hash);
    while (slot !== -1) {
      const row = this.#index.valueAt(slot) - 1;
      if (equal(this.#rows.words, row, words, at)) return this.#rows.words[row + CODE]!;
      slot = this.#index.next(hash, slot);
    }
    return null;
  }
}
