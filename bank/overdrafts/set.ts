import {
  type Account,
  AccountFlag,
  availableOf,
  formatId,
  isChainDone,
  limitAccountId,
  type NewTransfer,
  TransferFlag,
} from '../../client/index.ts';
import { blockOn } from '../basics/blocked.ts';
import { OverdraftCode, TransferCode } from '../basics/chart.ts';
import { createSpare, createUnlessTaken } from '../basics/create-accounts.ts';
import { sendOnce } from '../basics/derived-id.ts';
import { BankError, reasonOf, refused } from '../basics/error.ts';
import { assertOpen } from '../customers/closed.ts';
import { assertParty, findCurrent, idsTaken } from '../customers/current.ts';
import { businessDay } from '../institution/calendar.ts';
import { BANK_CHART, chartOf, OVERDRAFT_CODES } from '../institution/chart.ts';
import type { BankState, Institution } from '../institution/institution.ts';
import { needVersion } from '../institution/version.ts';
import { termsOn } from '../interest/terms.ts';
import { assertAmount, idUsed, isWithinLimits } from '../loans/loan.ts';
import { termsToOpenWith } from '../loans/open.ts';
import { assertId } from '../loans/order.ts';
import { untilBooked } from '../loans/version.ts';
import { endingOfOverdraft } from './interest.ts';
import { type AccountFunds, changeOf, readFunds, usedOf } from './limit.ts';
import { Overdraft } from './overdraft.ts';

export interface NewOverdraft {
  /**
   * The customer's number, which is the high 64 bits of the customer's account ids. The customer
   * must have a current account.
   */
  readonly party: bigint;
  /** The new overdraft limit, in minor units. 0 removes it. */
  readonly limit: bigint;
  /**
   * The loan product that sets the interest rate. Defaults to the product of the existing
   * overdraft, or else to the only suitable one.
   */
  readonly product?: number | undefined;
  /**
   * An optional idempotency key. With it, a retry changes nothing even if the limit has been
   * changed again since.
   */
  readonly id?: bigint | undefined;
}

export interface OverdraftStanding {
  readonly accountId: bigint;
  readonly limit: bigint;
  /**
   * The customer's own money, excluding the overdraft limit. Negative while the account is
   * overdrawn.
   */
  readonly balance: bigint;
  /**
   * The loan product that sets the interest rate, or null if `setOverdraft` never gave the account
   * a limit. A limit that another program booked bears no interest.
   */
  readonly product: number | null;
  /** Interest for closed days that has not been collected from the account yet. */
  readonly interest: bigint;
}

const WHAT = 'the overdraft limit';

export async function overdraftOf(
  institution: Institution,
  party: bigint,
): Promise<OverdraftStanding> {
  const [present, funds] = await Promise.all([institution.present(), fundsOf(institution, party)]);
  const overdraft = await Overdraft.find(institution, present, party);
  const { interest } = await endingOfOverdraft(institution, present, funds);
  const { account, limit, balance } = funds;
  const product = overdraft?.contract.product ?? null;
  return { accountId: account.id, limit, balance, product, interest };
}

/**
 * Sets, changes or removes a current account's overdraft limit. `isNew` is false for a retry, which
 * changes nothing.
 */
export async function setOverdraft(
  institution: Institution,
  request: NewOverdraft,
): Promise<OverdraftStanding & { readonly isNew: boolean }> {
  const { party, limit, id } = request;
  if (limit < 0n) throw new BankError('bad_input', 'limit: must be 0 or more');
  if (limit > 0n) assertAmount('limit', limit);
  if (id !== undefined) assertId('id', id);
  const isNew = await untilBooked(WHAT, () => book(institution, request));
  return { ...(await overdraftOf(institution, party)), isNew };
}

/**
 * Makes one attempt to set an overdraft limit. Returns whether it booked anything, or null if a
 * concurrent change requires a retry.
 */
async function book(institution: Institution, request: NewOverdraft): Promise<boolean | null> {
  const { client, clock, ledger } = institution;
  const { party, limit, id } = request;
  const [present, funds] = await Promise.all([institution.present(), fundsOf(institution, party)]);
  const { account, lender } = funds;
  const head = {
    id: id ?? clock.newId(),
    debitAccountId: institution.own('granted'),
    creditAccountId: limitAccountId(account.id),
    amount: 0n,
    ledger: ledger.number,
    code: TransferCode.overdraftOrder,
    userData128: limit,
  };
  const existing = await Overdraft.find(institution, present, party);
  const product = productOf(institution, present, existing, request);
  const [booked] = id === undefined ? [] : await client.lookupTransfers([id]);
  if (booked?.creditAccountId === head.creditAccountId && booked.userData128 === limit)
    return false;
  if (booked !== undefined) throw idUsed(id!, 'used for something else');
  if (limit === funds.limit && product === null && id === undefined) return false;
  assertOpen('customer', account);
  const change = await checkedChange(institution, funds, limit);
  if (product !== null) await assertCharted(institution).then(() => needVersion(institution, 3));
  if (lender === undefined) await createLender(institution, account);
  if (product !== null) {
    const made = Overdraft.newAccount(institution, account.id, product, present.today);
    await createSpare(client, "the overdraft's account", [made]);
  }
  // Optimistic concurrency: the limit account's sums only grow, so they serve as a version. Of 2
  // requests that read the same sums, the ledger books one.
  const name = `the limit of account ${account.id} after ${lender?.debitsPosted ?? 0}/${lender?.creditsPosted ?? 0}`;
  const once = { day: 0, name, account: head.creditAccountId };
  const version = { ...head, code: TransferCode.overdraftLimit, userData128: 0n };
  if (change === null) return isWithinLimits(WHAT, head.id, [await client.transfer(head)]);
  const results = await sendOnce(institution, once, [head, version, change], 1);
  const isOvertaken = !isChainDone(results) && /^exists($|_with)/.test(reasonOf(results));
  return !isOvertaken && isWithinLimits(WHAT, head.id, results) ? true : null;
}

async function assertCharted(institution: Institution): Promise<void> {
  const chart = await chartOf(institution);
  for (const { code, class: needed } of OVERDRAFT_CODES.map((one) => BANK_CHART.get(one)!))
    if (chart.get(code)?.class !== needed)
      throw new BankError(
        'bad_input',
        `institution: overdrafts need the code ${code} as ${needed}; move its balances to another code, and give it that class with 'evenkeel bank open'`,
      );
}

async function fundsOf(institution: Institution, party: bigint): Promise<AccountFunds> {
  assertParty('customer', party);
  const current = await findCurrent(institution, party);
  if (current !== undefined) return (await readFunds(institution, [current.id]))[0]!;
  throw new BankError(
    'account_unknown',
    `customer: ${formatId(party)} has no current account with ${institution.ledger.currency}, and only such an account can have a limit; 'evenkeel account open' makes one`,
  );
}

/**
 * Returns the loan product that sets the rate of the overdraft that this request creates. Returns
 * null if it creates none, because the account already has one or the limit is 0.
 */
function productOf(
  institution: Institution,
  present: BankState,
  existing: Overdraft | null,
  { limit, product }: NewOverdraft,
): number | null {
  const refuse = (text: string) => new BankError('product_unknown', `product: ${text}`);
  if (existing !== null && product !== undefined && product !== existing.contract.product)
    throw new BankError(
      'account_differs',
      `product: the account's overdraft has product ${existing.contract.product} for good; leave it out`,
    );
  if (existing !== null || limit === 0n) return null;
  const day = businessDay(institution, present.today);
  const fitting = [...new Set(present.terms.map((one) => one.product))].filter((one) => {
    const terms = termsOn(present.terms, one, day);
    return terms !== undefined && !terms.deposit && terms.dayCount !== 'MONTH/12';
  });
  if (product !== undefined) {
    termsToOpenWith(institution, present, product);
    if (fitting.includes(product)) return product;
    throw refuse(`${product} counts by MONTH/12, and an overdraft by the day; take another`);
  }
  if (fitting.length === 1) return fitting[0]!;
  throw refuse(
    fitting.length === 0
      ? "an overdraft takes its rate from a loan product, and there is none; add one with 'evenkeel bank open'"
      : `missing; name the one of the loan products ${fitting.join(', ')} whose rate the overdraft bears`,
  );
}

/**
 * Returns the transfer that changes the overdraft limit to `limit`, or null if it already has that
 * value. Throws if the account doesn't allow the change.
 */
async function checkedChange(
  institution: Institution,
  funds: AccountFunds,
  limit: bigint,
): Promise<NewTransfer | null> {
  const { account } = funds;
  if (limit > 0n && account.flags & AccountFlag.closed)
    throw refused(WHAT, [{ status: 'credit_account_already_closed' }]);
  if (limit === funds.limit) return null;
  const change = changeOf(institution, account, limit - funds.limit);
  const block = blockOn(WHAT, [change], [account]);
  if (block !== null) throw block;
  if (limit > funds.limit || change.amount <= availableOf(account)) return change;
  const used = await usedOf(institution, funds);
  // A blocked amount above the balance would stop the transfer, although it uses none of the limit.
  if (used <= limit) return { ...change, flags: TransferFlag.overdrawing };
  throw new BankError(
    'over_limit',
    `limit: ${institution.amountText(used)} are used, with holds; take at least that, or have ${institution.amountText(used - limit)} paid in first`,
  );
}

async function createLender({ client }: Institution, { id, ledger }: Account): Promise<void> {
  const flags = AccountFlag.creditsMustNotExceedDebits;
  const lender = { id: limitAccountId(id), ledger, code: OverdraftCode.overdraftLimit, flags };
  if (!(await createUnlessTaken(client, "the limit's account", [lender], { isSpare: false })))
    idsTaken(id >> 64n);
}
