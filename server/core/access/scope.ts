import { AccountWord } from '../../../ledger/layout.ts';
import { ALL_LEDGERS, CODE_MAX, type Grant } from './grant.ts';

/** A scope travels as ledger, first code and last code of each of its ranges. */
export const SCOPE_RANGE_WORDS = 3;

const ALL_CODES = [{ first: 0, last: CODE_MAX }];

/** The accounts that somebody may read or write, told by their ledgers and codes. */
export class Scope {
  readonly words: Uint32Array;
  /** Each ledger has the first and last codes of its ranges, in pairs. */
  readonly #byLedger = new Map<number, number[]>();
  readonly #everywhere: readonly number[];

  static of(grants: readonly Pick<Grant, 'ledger' | 'codes'>[]): Scope {
    // A name and its groups may each have a grant for all ledgers, and `isAll` looks at the first.
    const widestFirst = grants.toSorted((a, b) => a.codes.length - b.codes.length);
    const words = widestFirst.flatMap(({ ledger, codes }) =>
      (codes.length === 0 ? ALL_CODES : codes).flatMap(({ first, last }) => [ledger, first, last]),
    );
    return new Scope(Uint32Array.from(words));
  }

  constructor(words: Uint32Array) {
    this.words = words;
    for (let at = 0; at < words.length; at += SCOPE_RANGE_WORDS) {
      const ranges = this.#byLedger.get(words[at]!) ?? [];
      ranges.push(words[at + 1]!, words[at + 2]!);
      this.#byLedger.set(words[at]!, ranges);
    }
    this.#everywhere = this.#byLedger.get(ALL_LEDGERS) ?? [];
  }

  /** True if no account lies outside, so that none has to be looked at. */
  get isAll(): boolean {
    return this.#everywhere[0] === 0 && this.#everywhere[1] === CODE_MAX;
  }

  has(ledger: number, code: number): boolean {
    const own = this.#byLedger.get(ledger);
    return (own !== undefined && inRanges(own, code)) || inRanges(this.#everywhere, code);
  }

  /** Tells whether the account with the record at `at` lies inside. */
  hasAccount(records: Uint32Array, at: number): boolean {
    const code = records[at + AccountWord.codeAndFlags]! & CODE_MAX;
    return this.has(records[at + AccountWord.ledger]!, code);
  }

  /** True if some accounts of the ledger may lie inside. */
  touches(ledger: number): boolean {
    return this.#everywhere.length > 0 || this.#byLedger.has(ledger);
  }
}

/**
 * Tells whether the account with the id at `at` lies inside, or null if this server's replica has
 * no such account. An account's ledger and code never change, so a replica that lags can't be wrong.
 * The result is undefined if this server has no copy of the account's unit.
 */
export type IsInside = (scope: Scope, ids: Uint32Array, at: number) => boolean | null | undefined;

function inRanges(ranges: readonly number[], code: number): boolean {
  for (let at = 0; at < ranges.length; at += 2) {
    if (code >= ranges[at]! && code <= ranges[at + 1]!) return true;
  }
  return false;
}
