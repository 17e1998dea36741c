import { isBlocking } from '../../../ledger/block.ts';
import {
  AccountWord,
  RECORD_WORDS,
  TRANSFER_ROW_WORDS,
  TransferWord,
} from '../../../ledger/layout.ts';
import { equal, isZero } from '../../../ledger/u128.ts';
import { NO_WORDS } from '../../../ledger/words.ts';
import { mayBeBarred, type Rights } from '../access/rights.ts';
import type { IsInScope, Scope } from '../access/scope.ts';
import { filterRows } from '../books/row.ts';
import { EvenkeelError } from '../error.ts';
import { SCOPED_PAGES_MAX } from '../limits.ts';
import { ArchivedError } from '../reads/archived.ts';
import type {
  AccountFilter,
  AccountsRequest,
  AccountTransfersRequest,
  TransferFilter,
} from '../reads/query.ts';
import { concat } from '../words.ts';
import {
  type EarlyResults,
  type GatewayDone,
  type LedgerGateway,
  NO_TOKEN,
  type PageDone,
  type RequestHandle,
  type StatementsDone,
} from './api.ts';
import {
  eventsToLookUp,
  isBarredAccount,
  isBarredHold,
  isBarredTransfer,
  isLendersDebit,
  pinToRow,
} from './bank-rights.ts';
import {
  firstWithoutRole,
  isBlockAccountId,
  isOverdrawing,
  mayCreateBlockAccount,
  overdraftsIn,
  scopeOfTransfer,
} from './block-rights.ts';
import { ScopeSearch } from './scope-search.ts';

const SIDES = [TransferWord.debitAccountId, TransferWord.creditAccountId] as const;

/**
 * An authorizing wrapper that confines one caller to the accounts that its grants cover (its
 * scope). The stored accounts decide, never what a request claims about them. A write that reaches
 * outside the scope is refused as a whole, and a read omits what is outside. Neither reveals
 * whether such an account exists.
 *
 * The role `compliance` sets and lifts account freezes, and sees accounts and their freezes
 * (block-rights.ts). In a ledger that is reserved for the banking module, that module's accounts
 * also need the role `lender` (bank-rights.ts).
 *
 * If a refusal needs no unit, `done` is called synchronously.
 */
export class ScopedGateway implements LedgerGateway {
  readonly #gateway: LedgerGateway;
  readonly #isInside: IsInScope;
  readonly #name: string;
  readonly #rights: Rights;

  constructor(gateway: LedgerGateway, isInside: IsInScope, name: string, rights: Rights) {
    this.#gateway = gateway;
    this.#isInside = isInside;
    this.#name = name;
    this.#rights = rights;
  }

  /**
   * Whether independent transfers may be combined into one request if they only share the debit
   * account's unit. Not with a limited write scope, whose check may have to ask each credit unit
   * before anything is booked.
   */
  get coalescesByDebitUnit(): boolean {
    return this.#rights.writes.isAll && this.#gateway.coalescesByDebitUnit === true;
  }

  createAccounts(records: Uint32Array, count: number, done: GatewayDone): RequestHandle {
    const { writes } = this.#rights;
    const ids = Array.from({ length: count }, (_, event) => event * RECORD_WORDS + AccountWord.id);
    const barred = ids.findIndex((at) =>
      isBarredAccount(this.#rights, records, at - AccountWord.id),
    );
    if (barred >= 0)
      return refused(
        done,
        this.#barred(`accounts[${barred}].id`, 'create an account with an id of the bank'),
      );
    const elsewhere = writes.isAll
      ? []
      : ids.filter((at) => this.#isInside(writes, records, at) === undefined);
    const search = this.#search(done);
    search.find(records, elsewhere, () => {
      // An id that is taken outside the scope is refused too: the `exists_with_…` statuses would
      // reveal that account field by field.
      const event = ids.findIndex((at) =>
        isBlockAccountId(records, at)
          ? !mayCreateBlockAccount(this.#rights, records, at)
          : !writes.isAll &&
            (!writes.hasAccount(records, at - AccountWord.id) ||
              search.isInside(writes, records, at) === false),
      );
      if (event < 0) search.add(this.#gateway.createAccounts(records, count, done));
      else done(this.#denied(`accounts[${event}]`, 'may not create this account'), NO_WORDS);
    });
    return search;
  }

  createTransfers(
    records: Uint32Array,
    count: number,
    balances: boolean,
    done: GatewayDone,
    progress?: EarlyResults,
    messages = 1,
  ): RequestHandle {
    if (balances && !this.#rights.roles.has('reader')) {
      return refused(done, this.#denied('balances', 'is not a reader'));
    }
    const lacking = firstWithoutRole(this.#rights, records, count);
    if (lacking !== null)
      return refused(done, this.#denied(`transfers[${lacking.event}].flags`, lacking.what));
    const book = () =>
      this.#gateway.createTransfers(records, count, balances, done, progress, messages);
    const create = mayBeBarred(this.#rights)
      ? () => this.#unlessBarred(records, count, done, book)
      : book;
    if (this.#firstOutside(records, count, balances, this.#isInside) < 0) return create();
    const search = this.#search(done);
    search.find(records, sidesOf(count, RECORD_WORDS), () => {
      const at = this.#firstOutside(records, count, balances, search.isInside);
      if (at < 0) search.add(create());
      else done(this.#sideDenied(records, at, search.isInside), NO_WORDS);
    });
    return search;
  }

  /**
   * Calls `book`, unless a transfer touches the banking module's protected accounts and the caller
   * lacks the role `lender` for them. A post or void may first need a lookup of its pending
   * transfer.
   */
  #unlessBarred(
    records: Uint32Array,
    count: number,
    done: GatewayDone,
    book: () => RequestHandle,
  ): RequestHandle {
    const refuse = (event: number) =>
      refused(
        done,
        this.#barred(
          `transfers[${event}]`,
          "book on the bank's own accounts, close a deposit, or copy the form of the bank's transfers",
        ),
      );
    for (let event = 0; event < count; event += 1)
      if (isBarredTransfer(this.#rights, records, event * RECORD_WORDS)) return refuse(event);
    const events = eventsToLookUp(records, count);
    if (events.length === 0) return book();
    const search = this.#search(done);
    const idAt = (event: number) => event * RECORD_WORDS + TransferWord.pendingId;
    const ids = concat(events.map((event) => records.subarray(idAt(event), idAt(event) + 4)));
    const found: GatewayDone = (error, rows) => {
      // The bank's pending transfers are never archived.
      if (error !== null && !(error instanceof ArchivedError)) return done(error, NO_WORDS);
      let at = 0;
      // The rows are in the order of the events, without the ids that were not found.
      for (const event of events) {
        if (at === rows.length || !equal(rows, at, records, idAt(event))) continue;
        if (isBarredHold(this.#rights, rows, at)) return void refuse(event);
        pinToRow(records, event * RECORD_WORDS, rows, at);
        if (isBarredTransfer(this.#rights, records, event * RECORD_WORDS))
          return void refuse(event);
        at += TRANSFER_ROW_WORDS;
      }
      search.add(book());
    };
    return search.add(this.#gateway.lookupTransfers(ids, events.length, found));
  }

  lookupAccounts(
    ids: Uint32Array,
    count: number,
    done: GatewayDone,
    consistent = false,
  ): RequestHandle {
    const { reads, complies } = this.#rights;
    if (reads.isAll) return this.#gateway.lookupAccounts(ids, count, done, consistent);
    const found: GatewayDone = (error, records) =>
      done(
        error,
        filterRows(
          records,
          RECORD_WORDS,
          (at) => reads.hasAccount(records, at) || complies.hasAccount(records, at),
        ),
      );
    return this.#gateway.lookupAccounts(ids, count, found, consistent);
  }

  lookupTransfers(
    ids: Uint32Array,
    count: number,
    done: GatewayDone,
    consistent = false,
  ): RequestHandle {
    const search = this.#search(done);
    const found: GatewayDone = (error, rows) =>
      this.#shown(search, rows, (shown) => done(error, shown));
    return search.add(this.#gateway.lookupTransfers(ids, count, found, consistent));
  }

  consistentStatements(
    queries: readonly AccountTransfersRequest[],
    done: StatementsDone,
  ): RequestHandle {
    const { reads } = this.#rights;
    const search = this.#search((error) => done(error, []));
    const found: StatementsDone = (error, pages) => {
      const shown = pages.filter(({ words }) => reads.hasAccount(words, 0));
      this.#unlessOutside(search, queries, error, (inside) => {
        if (inside === queries) done(error, shown);
        else if (inside.length === 0) done(null, []);
        else search.add(this.consistentStatements(inside, done));
      });
    };
    return search.add(this.#gateway.consistentStatements(queries, found));
  }

  accountTransfers(query: AccountTransfersRequest, done: PageDone): RequestHandle {
    const { reads, complies, roles } = this.#rights;
    if (query.blocks !== true && !roles.has('reader')) {
      const error = this.#denied('blocks', 'may only list blocks without the role reader');
      return refused(() => done(error, NO_WORDS, NO_TOKEN), error);
    }
    const shows = (account: Uint32Array) =>
      reads.hasAccount(account, 0) || (query.blocks === true && complies.hasAccount(account, 0));
    const search = this.#search((error) => done(error, NO_WORDS, NO_TOKEN));
    const found: PageDone = (error, words, token) =>
      this.#unlessOutside(search, [query], error, (inside) => {
        if (words.length > 0 && shows(words)) done(error, words, token);
        else done(inside.length === 0 ? null : error, NO_WORDS, NO_TOKEN);
      });
    return search.add(this.#gateway.accountTransfers(query, found));
  }

  /**
   * A statement read fails with `archived` if it reaches back to deleted transfers, and that would
   * reveal that the account exists. So after such an error, this passes `then` only the queries for
   * accounts that the caller may read. If none is dropped, or after any other outcome, `then` gets
   * the array `queries` itself.
   */
  #unlessOutside(
    search: ScopeSearch,
    queries: readonly AccountTransfersRequest[],
    error: EvenkeelError | null,
    then: (inside: readonly AccountTransfersRequest[]) => void,
  ): void {
    const { reads } = this.#rights;
    if (reads.isAll || !(error instanceof ArchivedError)) {
      then(queries);
      return;
    }
    const ids = concat(queries.map(({ accountId }) => accountId.subarray(0, 4)));
    const offsets = queries.map((_, i) => i * 4);
    search.find(ids, offsets, () => {
      const inside = queries.filter((_, i) => search.isInside(reads, ids, i * 4));
      then(inside.length === queries.length ? queries : inside);
    });
  }

  accountBalance(accountId: Uint32Array, timestamp: bigint, done: GatewayDone): RequestHandle {
    const search = this.#search(done);
    search.find(accountId, [0], () => {
      if (search.isInside(this.#rights.reads, accountId, 0) !== true) done(null, NO_WORDS);
      else search.add(this.#gateway.accountBalance(accountId, timestamp, done));
    });
    return search;
  }

  queryAccounts(query: AccountsRequest, done: PageDone): RequestHandle {
    return this.#gateway.queryAccounts(this.#scoped(query), done);
  }

  queryTransfers(query: TransferFilter, done: PageDone): RequestHandle {
    const search = this.#search((error) => done(error, NO_WORDS, NO_TOKEN));
    // A unit returns a transfer unchecked if it has only its note, or if its server doesn't know
    // the other account yet. The page is then refilled after filtering, because a short page would
    // reveal that transfer.
    const ask = (page: TransferFilter, kept: readonly Uint32Array[]): void => {
      const found: PageDone = (error, rows, pageToken) =>
        this.#shown(search, rows, (shown) => {
          const all = [...kept, shown];
          const isShort = shown.length < rows.length && pageToken.length > 0;
          const limit = page.limit - shown.length / TRANSFER_ROW_WORDS;
          if (isShort && all.length < SCOPED_PAGES_MAX) ask({ ...page, limit, pageToken }, all);
          else done(error, kept.length === 0 ? shown : concat(all), pageToken);
        });
      search.add(this.#gateway.queryTransfers(page, found));
    };
    ask(this.#scoped(query), []);
    return search;
  }

  /**
   * Adds the caller's read scope to a query, so that the units filter the rows. Filtering here
   * would reveal hidden rows through short pages and their tokens.
   */
  #scoped<Query extends AccountFilter>(query: Query): Query {
    const { reads } = this.#rights;
    return reads.isAll ? query : { ...query, scope: reads };
  }

  #search(done: GatewayDone): ScopeSearch {
    return new ScopeSearch(this.#gateway, this.#isInside, (error) => done(error, NO_WORDS));
  }

  /**
   * Passes `done` the transfer rows that the caller may see: those with an account in its read
   * scope and, for the role `compliance`, account blocks (freezes) and their lifts.
   */
  #shown(search: ScopeSearch, rows: Uint32Array, done: (shown: Uint32Array) => void): void {
    const { reads, complies } = this.#rights;
    if (reads.isAll) {
      done(rows);
      return;
    }
    const shows = (at: number) =>
      (isBlocking(rows, at) && complies.touches(rows[at + TransferWord.ledger]!)) ||
      SIDES.some((side) => search.isInside(reads, rows, at + side));
    const sides = sidesOf(rows.length / TRANSFER_ROW_WORDS, TRANSFER_ROW_WORDS);
    search.find(rows, sides, () => done(filterRows(rows, TRANSFER_ROW_WORDS, shows)));
  }

  /**
   * Finds the first account in the transfers that the caller is not known to have the necessary
   * right for: to write or freeze, to read if `balances` are requested, or to overdraw. Returns the
   * word offset of its id, or -1 if there is none.
   */
  #firstOutside(
    records: Uint32Array,
    count: number,
    balances: boolean,
    isInside: IsInScope,
  ): number {
    const { reads, writes, complies, roles } = this.#rights;
    const isAll = writes.isAll && (complies.isAll || !roles.has('compliance'));
    const scopeOf = (at: number) => scopeOfTransfer(this.#rights, records, at);
    const at = isAll ? -1 : firstOutside(scopeOf, records, count, isInside);
    if (at >= 0) return at;
    const unseen =
      balances && !reads.isAll ? firstOutside(() => reads, records, count, isInside) : -1;
    if (unseen >= 0 || !roles.has('overdrawer')) return unseen;
    for (const record of overdraftsIn(records, count))
      if (this.#overdrawsOutside(records, record, isInside))
        return record + TransferWord.debitAccountId;
    return -1;
  }

  /**
   * Whether the transfer is flagged to exceed its debit account's limit, and the caller's grants of
   * the role `overdrawer` don't cover that account.
   */
  #overdrawsOutside(records: Uint32Array, at: number, isInside: IsInScope): boolean {
    const { overdraws } = this.#rights;
    if (overdraws.isAll || !isOverdrawing(records, at)) return false;
    if (isLendersDebit(this.#rights, records, at)) return false;
    return isInside(overdraws, records, at + TransferWord.debitAccountId) !== true;
  }

  #sideDenied(records: Uint32Array, at: number, isInside: IsInScope): EvenkeelError {
    const record = at - (at % RECORD_WORDS);
    const writes = scopeOfTransfer(this.#rights, records, record);
    const side = at % RECORD_WORDS === TransferWord.debitAccountId ? 'debit' : 'credit';
    const field = `transfers[${Math.floor(at / RECORD_WORDS)}].${side}_account_id`;
    if (isZero(records, at)) {
      return this.#denied(field, 'must name both accounts, also in a post or void');
    }
    let verb = 'see the balances of';
    if (!writes.isAll && !isInside(writes, records, at)) verb = 'book on';
    else if (side === 'debit' && this.#overdrawsOutside(records, record, isInside))
      verb = 'overdraw';
    return this.#denied(field, `may not ${verb} this account, or the account does not exist`);
  }

  #barred(field: string, what: string): EvenkeelError {
    return this.#denied(field, `may not ${what} in a reserved ledger without the role lender`);
  }

  #denied(field: string, what: string): EvenkeelError {
    const text = `permission_denied: ${field}: ${this.#name} ${what}; 'evenkeel access whoami' shows its grants`;
    return new EvenkeelError('permission_denied', text, { nothingDone: true });
  }
}

function firstOutside(
  scopeOf: (at: number) => Scope,
  records: Uint32Array,
  count: number,
  isInside: IsInScope,
): number {
  for (let at = 0; at < count * RECORD_WORDS; at += RECORD_WORDS) {
    const scope = scopeOf(at);
    if (scope.isAll) continue;
    const debit = at + TransferWord.debitAccountId;
    const credit = at + TransferWord.creditAccountId;
    if (isInside(scope, records, debit) !== true) return debit;
    if (isInside(scope, records, credit) !== true) return credit;
  }
  return -1;
}

/** Returns the word offsets of the debit and credit account ids of `count` transfers. */
function sidesOf(count: number, rowWords: number): number[] {
  return Array.from({ length: 2 * count }, (_, i) => (i >> 1) * rowWords + SIDES[i & 1]!);
}

function refused(done: GatewayDone, error: EvenkeelError): RequestHandle {
  done(error, NO_WORDS);
  return { cancel: () => {} };
}
