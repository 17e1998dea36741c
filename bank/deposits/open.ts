import { AccountFlag, availableOf, formatId, type NewTransfer } from '../../client/index.ts';
import { TransferCode } from '../basics/chart.ts';
import { createUnlessTaken } from '../basics/create-accounts.ts';
import { type Day, formatDay } from '../basics/dates.ts';
import { sendOnce } from '../basics/derived-id.ts';
import { BankError, reasonOf, refuse, refused } from '../basics/error.ts';
import { assertOpen } from '../customers/closed.ts';
import { assertParty, currentIdsOf, idsTaken, loadCurrent } from '../customers/current.ts';
import { businessDay } from '../institution/calendar.ts';
import type { Institution } from '../institution/institution.ts';
import { needVersion } from '../institution/version.ts';
import { tierOf } from '../interest/deposit-interest.ts';
import { RENEWALS, type Renewal } from '../interest/deposit-term.ts';
import { RATE_MAX, type Terms, termsOn } from '../interest/terms.ts';
import { assertAmount } from '../loans/loan.ts';
import { termsToOpenWith } from '../loans/open.ts';
import { untilBooked } from '../loans/version.ts';
import { type AccountFunds, fromOwnMoney, readFunds } from '../overdrafts/limit.ts';
import { Deposit } from './deposit.ts';
import { assertTerm } from './plan.ts';
import { lockOf, unlockOf, unopenedLock } from './posting.ts';
import { BLOCKED, openingsOf, readDeposit } from './state.ts';
import { sendChain } from './work.ts';

export interface NewDeposit {
  /**
   * The customer's number, which is the high 64 bits of the customer's account ids. The customer
   * must have a current account.
   */
  readonly party: bigint;
  /** The deposit's number, from 1 to 999, unique per customer. */
  readonly number: number;
  readonly product: number;
  /**
   * The opening amount in minor units, taken from the current account. Required for a term deposit.
   * @default 0
   */
  readonly amount?: bigint | undefined;
  /** The day on which a term deposit is paid out or renewed. Omit it for a savings account. */
  readonly maturity?: Day | undefined;
  /**
   * A fixed yearly rate in millionths, overriding the product's. Without it, a term deposit that is
   * not variable keeps the product's rate of its first day.
   */
  readonly fixedRate?: number | undefined;
  /** Whether a term deposit follows its product's rate changes, as savings do. */
  readonly isVariable?: boolean | undefined;
  /**
   * Renews a term deposit at each maturity: `all` rolls over the interest too, and `principal` pays
   * the interest out.
   */
  readonly renew?: Renewal | undefined;
}

/**
 * Opens a savings account or term deposit. Idempotent, even on a later day: a retry completes an
 * interrupted call.
 */
export async function openDeposit(
  institution: Institution,
  request: NewDeposit,
): Promise<{ deposit: Deposit; isNew: boolean }> {
  const { party, number, amount = 0n } = request;
  assertRequest(request);
  const current = await loadCurrent(institution, party);
  const existing = await Deposit.find(institution, party, number);
  if (existing !== null) {
    assertSame(existing, request);
    const opened = (await openingsOf([existing])).get(existing);
    if (opened?.userData128 === amount) return { deposit: existing, isNew: false };
    if (opened !== undefined) throw mismatch(existing, 'amount');
  }
  assertOpen('customer', current);
  // An interrupted call left the account unlocked. Money paid in since then must not earn the
  // term's rate.
  if (existing !== null && existing.contract.maturity !== null) await lockUnopened(existing);
  const hasSpareCurrent = current.id !== currentIdsOf(institution, party)[0];
  const planned =
    existing ??
    new Deposit(institution, party, {
      ...(await contractOf(institution, request)),
      number,
      hasSpareCurrent,
    });
  if (amount > 0n && current.flags & AccountFlag.debitsBlocked)
    throw refused('the deposit', [{ status: 'debit_account_blocked' }]);
  const funds = (await readFunds(institution, [current.id]))[0]!;
  if (amount > freeOf(funds)) throw noFunds(institution, funds);
  const { maturity } = planned.contract;
  if (maturity !== null && maturity <= businessDay(institution, await institution.today()))
    refuse(
      'until',
      `${formatDay(maturity)} is not in the future, and nothing was paid in; open another deposit`,
    );
  await (request.renew ? needVersion(institution, 3) : institution.fixFirstDay());
  const deposit = await createDeposit(planned, request);
  const [from, to] = [deposit.account('current'), deposit.account('principal')];
  const paid = () =>
    amount > 0n
      ? fromOwnMoney(institution, funds, [
          deposit.transfer(TransferCode.deposited, from, to, amount),
        ])
      : [];
  try {
    await assertTier(deposit, request);
    // The current account's closing may have begun before the deposit's accounts existed.
    assertOpen('customer', await loadCurrent(institution, party));
    return { deposit, isNew: await payIn(deposit, { userData128: amount }, paid) };
  } catch (error) {
    if (error instanceof BankError) await lockUnopened(deposit);
    throw error;
  }
}

/**
 * Idempotently creates the accounts of the deposit `planned`, and returns the deposit as it is stored.
 * Throws if an existing one differs from `request`. `start`, given only for an import, is the day
 * on which its term began in the old system.
 */
export async function createDeposit(
  planned: Deposit,
  request: NewDeposit,
  start?: Day,
): Promise<Deposit> {
  const { institution, party, number } = planned;
  const what = "the deposit's accounts";
  if (await createUnlessTaken(institution.client, what, planned.newAccounts, { isSpare: true }))
    return planned;
  // Another call may have created them first.
  const deposit = (await Deposit.find(institution, party, number)) ?? idsTaken(party);
  assertSame(deposit, request, start);
  return deposit;
}

export function assertRequest(request: NewDeposit): void {
  const { party, amount = 0n, maturity, fixedRate, isVariable, renew } = request;
  assertParty('customer', party);
  if (amount !== 0n || maturity !== undefined) assertAmount('amount', amount);
  if (renew !== undefined && !RENEWALS.includes(renew))
    refuse('renew', 'must be all, which keeps the interest, or principal');
  if (renew !== undefined && maturity === undefined)
    refuse('renew', 'only a term deposit renews; name the day on which it ends');
  if (fixedRate === undefined) return;
  if (isVariable)
    refuse('rate', 'a variable deposit has no fixed rate; leave out either rate or variable');
  if (!Number.isInteger(fixedRate) || fixedRate < 0 || fixedRate > RATE_MAX)
    refuse('rate', 'must be 0% to 1000%');
}

async function contractOf(institution: Institution, request: NewDeposit) {
  const { product, maturity = null, renew } = request;
  const present = await institution.present();
  const terms = termsToOpenWith(institution, present, product, 'deposit');
  const firstDay = businessDay(institution, present.today);
  assertEnds(terms, firstDay, maturity);
  const fixedRate = request.fixedRate ?? fixedRateOf(terms, request);
  return { product, firstDay, maturity, fixedRate, ...(renew && { renew }) };
}

export function assertEnds({ product, deposit }: Terms, start: Day, maturity: Day | null): void {
  if (maturity !== null) assertTerm(start, maturity);
  else if (deposit!.post === 'maturity')
    refuse(
      'until',
      `product ${product} posts at maturity, so name the day on which the deposit ends`,
    );
}

function fixedRateOf(
  { rate, deposit }: Terms,
  { amount, maturity, isVariable, product }: NewDeposit,
): number | null {
  if (maturity === undefined || isVariable) return null;
  if (deposit!.bands && deposit!.tiers.length > 0)
    refuse(
      'rate',
      `product ${product} has bands, and so no single rate to fix; give a rate, or make the deposit variable`,
    );
  return tierOf([{ above: 0n, rate }, ...deposit!.tiers], amount!).rate;
}

export function assertSame(
  deposit: Deposit,
  { product, maturity, fixedRate, isVariable, renew }: NewDeposit,
  start?: Day,
): void {
  const { contract } = deposit;
  if ((contract.start === undefined) !== (start === undefined))
    throw new BankError(
      'deposit_differs',
      `deposit: customer ${formatId(deposit.party)} has a deposit ${deposit.number} that was ${start ? 'opened here' : 'imported'}; give this one another number`,
    );
  if (contract.start !== start) throw mismatch(deposit, 'start');
  if (contract.renew !== renew) throw mismatch(deposit, 'renew');
  if (contract.product !== product) throw mismatch(deposit, 'product');
  if (contract.maturity !== (maturity ?? null)) throw mismatch(deposit, 'until');
  const isFixed = fixedRate !== undefined || (maturity !== undefined && !isVariable);
  if (
    isFixed !== (contract.fixedRate !== null) ||
    (fixedRate ?? contract.fixedRate) !== contract.fixedRate
  )
    throw mismatch(deposit, 'rate');
}

/**
 * Throws if the deposit's stored fixed rate is not the one that this request would get. Rates can
 * be tiered by amount, so an earlier, failed opening with another amount may have stored a
 * different one.
 */
async function assertTier(deposit: Deposit, request: NewDeposit): Promise<void> {
  const { product, firstDay, fixedRate } = deposit.contract;
  const terms = termsOn((await deposit.institution.present()).terms, product, firstDay)!;
  if (fixedRate !== (request.fixedRate ?? fixedRateOf(terms, request)))
    throw mismatch(deposit, 'rate');
}

/**
 * Books a deposit's opening payment once, and returns false if another call already has. `paid`
 * builds the money transfers anew for each attempt. They are linked behind a zero-amount transfer
 * that carries `userData` and the idempotent id, because an id whose own transfer lacks funds can
 * never be used again. `blocks` come last, because a blocked account can't be locked.
 */
export function payIn(
  deposit: Deposit,
  userData: Pick<NewTransfer, 'userData128' | 'userData32'>,
  paid: () => readonly NewTransfer[],
  blocks: () => readonly NewTransfer[] = () => [],
): Promise<boolean> {
  const { institution, contract, rules } = deposit;
  const account = deposit.account('interestDue');
  const accrued = institution.coded('accrued', rules.codes.accrued);
  const head = {
    ...deposit.transfer(TransferCode.depositOpened, accrued, account, 0n),
    ...userData,
  };
  const once = { day: contract.firstDay, name: `the opening of account ${account}`, account };
  return untilBooked('the opening', async (isFirst) => {
    // A refused opening, or end-of-day processing, may have locked the account.
    const state = isFirst ? null : await readDeposit(deposit);
    if (state?.hasEnded && state.opened === null)
      throw new BankError('deposit_differs', 'deposit: it was closed; take another number');
    const transfers = [head, ...(state ? unlockOf(state) : []), ...paid()];
    if (contract.maturity !== null) transfers.push(lockOf(deposit));
    transfers.push(...blocks());
    const results = await sendOnce(institution, once, transfers, 0);
    const reason = reasonOf(results);
    if (reason === 'created' || reason === 'exists') return reason === 'created';
    if (reason.startsWith('exists')) throw mismatch(deposit, 'amount');
    if (/^(credit_account_already_closed|pending_transfer_already)/.test(reason)) return null;
    if (reason !== 'exceeds_credits') throw refused('the deposit', results);
    throw noFunds(institution, (await readFunds(institution, [deposit.account('current')]))[0]!);
  });
}

/**
 * Locks the account of a deposit whose opening failed, so that it takes no money until a retry
 * opens it.
 */
async function lockUnopened(deposit: Deposit): Promise<void> {
  const isOpened = async () => (await openingsOf([deposit])).has(deposit);
  const book = (transfers: NewTransfer[]) =>
    sendChain(deposit, 'the lock', { transfers, once: null });
  const state = await readDeposit(deposit);
  if (state.account.flags & (AccountFlag.closed | BLOCKED) || (await isOpened())) return;
  if (!(await book(unopenedLock(state))) || deposit.contract.maturity !== null) return;
  // Another call may have opened the savings account just before the lock.
  if (await isOpened()) await book(unlockOf(await readDeposit(deposit)));
}

/**
 * Returns a current account's available balance without its overdraft limit, which must not fund a
 * deposit.
 */
function freeOf({ account, limit }: AccountFunds): bigint {
  return availableOf({ ...account, debitsPending: account.debitsPending + limit });
}

function noFunds(institution: Institution, funds: AccountFunds): BankError {
  return new BankError(
    'insufficient_funds',
    `amount: more than the ${institution.amountText(freeOf(funds))} that are available on the current account${funds.limit > 0n ? ' without its overdraft limit' : ''}; pay it in first`,
  );
}

export function mismatch({ party, number }: Deposit, field: string): BankError {
  return new BankError(
    'deposit_differs',
    `${field}: deposit ${number} of customer ${formatId(party)} has a different value; 'evenkeel deposit show' shows it`,
  );
}
