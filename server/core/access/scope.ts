import { codeOf, ledgerOf } from '../../../ledger/fields.ts';
import { ALL_LEDGERS, CODE_MAX, type Grant } from './grant.ts';

/** The u32 words per range in a serialized scope: ledger, first account code, last account code. */
export const SCOPE_RANGE_WORDS = 3;

const ALL_CODES = [{ first: 0, last: CODE_MAX }];

/**
 * The set of accounts that a caller may read or write, defined by ledgers and ranges of account
 * codes.
 */
export class Scope {
  readonly words: Uint32Array;
  /** The code ranges of each ledger, as a flat list of (first, last) pairs. */
  readonly #byLedger = new Map<number, number[]>();
  readonly #everywhere: readonly number[];

  static of(grants: readonly Pick<Grant, 'ledger' | 'codes'>[]): Scope {
    // `isAll` checks only the first range for all ledgers, so a grant without code limits must come
    // first.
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

  /** Whether the scope contains every account, so that no account needs to be checked. */
  get isAll(): boolean {
    return this.#everywhere[0] === 0 && this.#everywhere[1] === CODE_MAX;
  }

  has(ledger: number, code: number): boolean {
    const own = this.#byLedger.get(ledger);
    return (own !== undefined && inRanges(own, code)) || inRanges(this.#everywhere, code);
  }

  /** Whether the scope contains the account whose packed record begins at `at`. */
  hasAccount(records: Uint32Array, at: number): boolean {
    return this.has(ledgerOf(records, at), codeOf(records, at));
  }

  /** Whether the scope may contain any account of the ledger. */
  touches(ledger: number): boolean {
    return this.#everywhere.length > 0 || this.#byLedger.has(ledger);
  }
}

/**
 * Checks against the local replica whether the account with the id at `at` is in the scope. Returns
 * null if the replica has no such account, and undefined if this server has no replica of the
 * account's unit. An account's ledger and code never change, so a lagging replica's true or false
 * is correct.
 */
export type IsInScope = (scope: Scope, ids: Uint32Array, at: number) => boolean | null | undefined;

function inRanges(ranges: readonly number[], code: number): boolean {
  for (let at = 0; at < ranges.length; at += 2) {
    if (code >= ranges[at]! && code <= ranges[at + 1]!) return true;
  }
  return false;
}
