import type { Ledger } from '../../../client/index.ts';
import { toBigInt } from '../../../ledger/u128.ts';
import { currencyCodeOf } from '../../../proto/currency.ts';
import { isLimitId, limitAccountId } from '../../../proto/statement.ts';
import { formatId } from '../../terminal/parse.ts';
import { AccountCodes } from '../bundle/account-codes.ts';
import { accountsOf, type BundleAccount } from '../bundle/accounts.ts';
import type { Bundle } from '../bundle/bundle.ts';

/** Matches the characters that hledger does not accept in an unquoted name. */
const UNSAFE_CHARS = /[^\p{L}\p{N}._-]+/gu;

const LETTERS = /^\p{L}+$/u;

/**
 * Names the accounts and commodities of an audit bundle in an hledger journal. An account is
 * LEDGER:CODE:ID, whichever unit holds it. The account that lends an overdraft limit is a subaccount
 * of the one that has it, so that the total of both is the customer's own balance.
 */
export class JournalChart {
  readonly #codes: AccountCodes;
  readonly #ledgers: ReadonlyMap<number, string>;
  readonly #currencies: ReadonlyMap<number, string | null>;
  readonly #restName: string;
  /** The account that has each overdraft limit, by the id of the account that lends it. */
  readonly #borrowers = new Map<bigint, BundleAccount | null>();

  constructor(bundle: Bundle) {
    this.#codes = new AccountCodes(bundle);
    this.#ledgers = ledgerNames([...bundle.ledgers.values()]);
    this.#currencies = new Map([...bundle.ledgers].map(([at, one]) => [at, currencyCodeOf(one)]));
    this.#restName = bundle.isWhole ? 'clearing' : 'others';
    for (const { id } of accountsOf(bundle)) if (isLimitId(id)) this.#borrowers.set(id, null);
    for (const account of this.#borrowers.size === 0 ? [] : accountsOf(bundle))
      if (this.#borrowers.has(limitAccountId(account.id)))
        this.#borrowers.set(limitAccountId(account.id), account);
  }

  commodity(ledger: number): string {
    const name = this.#currencies.get(ledger) ?? this.#ledgers.get(ledger)!;
    return LETTERS.test(name) ? name : `"${name}"`;
  }

  of({ ledger, code, id }: BundleAccount): string {
    return code === 0 ? this.rest(ledger) : this.#account(ledger, code, id);
  }

  /**
   * Returns the journal name of the account whose id is at offset `at`, or the catch-all account's
   * if it is not in the bundle.
   */
  ofId(ledger: number, words: Uint32Array, at: number): string {
    const code = this.#codes.codeOf(words, at);
    return code === null ? this.rest(ledger) : this.#account(ledger, code, toBigInt(words, at));
  }

  /**
   * Returns the name of a ledger's catch-all account. It represents the money in transit between
   * units or, in a bundle of selected accounts, all other accounts.
   */
  rest(ledger: number): string {
    return `${this.#ledgers.get(ledger)!}:${this.#restName}`;
  }

  #account(ledger: number, code: number, id: bigint): string {
    const borrower = this.#borrowers.get(id);
    if (borrower?.ledger === ledger) return `${this.of(borrower)}:overdraft-limit`;
    return `${this.#ledgers.get(ledger)!}:${code}:${formatId(id)}`;
  }
}

/**
 * Returns each ledger's name in a journal: its currency, plus its number if the currency is
 * ambiguous or has characters that hledger refuses.
 */
export function ledgerNames(ledgers: readonly Ledger[]): Map<number, string> {
  const safe = ledgers.map(({ currency }) => currency.replace(UNSAFE_CHARS, '-'));
  const numbered = ledgers.map(({ number }, i) => `${safe[i]}-${number}`);
  return new Map(
    ledgers.map(({ number, currency }, i) => {
      const isUnique =
        safe[i] === currency &&
        safe.indexOf(currency) === safe.lastIndexOf(currency) &&
        !numbered.includes(currency);
      return [number, isUnique ? currency : numbered[i]!];
    }),
  );
}
