import type { NewTransfer } from '../../client/index.ts';
import { blockOn } from '../basics/blocked.ts';
import { TransferCode } from '../basics/chart.ts';
import { derivedId } from '../basics/derived-id.ts';
import { BankError, refused } from '../basics/error.ts';
import { assertOpen } from '../customers/closed.ts';
import { dayOfBooking, staleDay } from '../institution/calendar.ts';
import type { BankState } from '../institution/institution.ts';
import { untilBooked } from '../loans/version.ts';
import { endOfLimit } from '../overdrafts/limit.ts';
import type { Deposit } from './deposit.ts';
import { mismatch } from './open.ts';
import {
  closingTransfer,
  type DepositPosting,
  postingKey,
  postingsUpTo,
  sweepOf,
  transfersOfPosting,
  unlockOf,
} from './posting.ts';
import {
  type ClosingPreview,
  type Ending,
  obstacleToClosing,
  quoteOf,
  termsOfTerm,
} from './quote.ts';
import { endingOf, importedPostingOf, postingsOf } from './standing.ts';
import { type DepositState, readDeposit } from './state.ts';
import { sendChain, workAlone } from './work.ts';

const WHAT = 'closing the deposit';

export interface ClosingOptions {
  /** The early-withdrawal penalty in minor units, overriding the product's rule. */
  readonly penalty?: bigint | undefined;
}

/**
 * Dry run of `closeDeposit`: returns what it would book today, or throws the same error. For a
 * closed deposit, returns how it was closed.
 */
export async function previewClose(
  deposit: Deposit,
  { penalty }: ClosingOptions = {},
): Promise<ClosingPreview> {
  const present = await deposit.institution.present();
  const state = await readDeposit(deposit, present.today);
  const ending = state.hasEnded ? await endedWith(deposit, penalty, present) : null;
  return ending ? { ...ending, interest: 0n, tax: 0n } : checkedQuoteOf(state, penalty, present);
}

/**
 * Closes a deposit. Atomically posts the interest of all closed days, moves the penalty to fee
 * income, pays the rest into the current account and closes the deposit's account. Idempotent: a
 * retry returns the same result.
 */
export async function closeDeposit(
  deposit: Deposit,
  { penalty }: ClosingOptions = {},
): Promise<Ending & { readonly isNew: boolean }> {
  const { institution } = deposit;
  let attempts = 0;
  return untilBooked(WHAT, async () => {
    const present = await institution.present();
    const [last, { terms, today }] = [present.today - 1, present];
    const state = await readDeposit(deposit, today);
    const ending = state.hasEnded ? await endedWith(deposit, penalty, present) : null;
    if (ending !== null) return { ...ending, isNew: false };
    const quote = await checkedQuoteOf(state, penalty, present);
    if (state.hasEnded) return payWhatIsOwed(state, present);
    const { postings } = postingsUpTo(state, last, terms);
    const posting = postings.at(-1) ?? null;
    if (posting !== null && (postings.length > 1 || posting.renews)) {
      // These periods are due anyway, and end-of-day processing has not reached them yet.
      await workAlone(deposit, posting.renews ? last : posting.first - 1, present);
      return null;
    }
    const once = posting && postingKey(deposit, posting.first);
    // The id is deterministic, so that a salvage (rebooking transfers lost in a disaster)
    // recognizes a closing that was repeated. It varies by attempt, because another program may
    // have taken the first one.
    const closingId = derivedId(today, `the closing of account ${state.account.id}`, attempts++);
    const transfers = chainOf(state, posting, quote, closingId);
    if (!(await sendChain(deposit, WHAT, { transfers, once }))) return null;
    return { ...(await endingOf(deposit))!, isNew: true };
  });
}

/**
 * Returns how the bank closed a deposit, or null if another program closed its account. Throws if
 * the penalty taken then differs from the one requested now.
 */
async function endedWith(
  deposit: Deposit,
  penalty: bigint | undefined,
  { terms }: BankState,
): Promise<Ending | null> {
  const ending = await endingOf(deposit);
  if (ending === null) return null;
  const hasRule = termsOfTerm(deposit, terms, ending.day).deposit!.penalty !== undefined;
  if (ending.penalty === (penalty ?? (hasRule ? ending.penalty : 0n))) return ending;
  throw mismatch(deposit, 'penalty');
}

async function checkedQuoteOf(
  state: DepositState,
  penalty: bigint | undefined,
  present: BankState,
): Promise<ClosingPreview> {
  const { deposit, account, hasEnded } = state;
  const { institution, contract } = deposit;
  if ((penalty ?? 0n) < 0n) throw new BankError('bad_input', 'penalty: must be 0 or more');
  if (hasEnded && (account.creditsPosted !== account.debitsPosted || penalty))
    throw refused(WHAT, [{ status: 'debit_account_already_closed' }]);
  const stale = staleDay(institution, present.today, WHAT, 0);
  if (stale !== null) throw stale;
  const obstacle = hasEnded ? null : obstacleToClosing(state);
  if (obstacle !== null) throw obstacle;
  const posted =
    contract.maturity === null
      ? []
      : [...(await importedPostingOf(deposit)), ...(await postingsOf(deposit))];
  const quote = quoteOf(state, posted, present, penalty);
  if (quote.paidOut > 0n || quote.interest > 0n) await assertPayable(deposit);
  if (hasEnded) return { ...quote, paidOut: quote.interest - quote.tax };
  const balance = quote.paidOut + quote.penalty;
  if (balance < 0n)
    throw new BankError(
      'insufficient_funds',
      `deposit: it is overdrawn by ${institution.amountText(-balance)}; have that paid in first`,
    );
  if (quote.paidOut < 0n)
    throw new BankError(
      'insufficient_funds',
      `penalty: more than the deposit's ${institution.amountText(balance)}; take less`,
    );
  return quote;
}

async function assertPayable(deposit: Deposit): Promise<void> {
  const found = await deposit.institution.client.lookupAccounts([deposit.account('current')]);
  assertOpen('customer', found[0]);
  const block = blockOn(WHAT, [sweepOf(deposit)], found);
  if (block !== null) throw block;
}

/**
 * Pays the outstanding interest of a deposit whose account another program has emptied and closed.
 */
async function payWhatIsOwed(
  { deposit, account }: DepositState,
  present: BankState,
): Promise<Ending & { readonly isNew: boolean }> {
  const { institution, unit } = deposit;
  const isNew = (await workAlone(deposit, present.today - 1, present)) > 0;
  const { client } = institution;
  const { transfers } = await client.accountTransfers(account.id, { reversed: true, limit: 1 });
  const from = transfers[0]?.bookedTimestamp ?? account.timestamp;
  const query = { code: TransferCode.interest, from };
  const paid = await Array.fromAsync(client.statement(deposit.account('interestDue'), query));
  const paidOut = paid.reduce((sum, { amount }) => sum + amount, 0n);
  return { day: await dayOfBooking(institution, unit, from), penalty: 0n, paidOut, isNew };
}

/**
 * Returns the linked transfers that close a deposit. The payout of the exact amount fails if money
 * has left since the read, and a final sweep moves any that has arrived.
 */
function chainOf(
  state: DepositState,
  posting: DepositPosting | null,
  { penalty, paidOut }: ClosingPreview,
  closingId: bigint,
): NewTransfer[] {
  const { deposit } = state;
  const { institution, rules } = deposit;
  const [own, current] = [deposit.account('principal'), deposit.account('current')];
  const [head, ...interest] =
    posting === null ? [] : transfersOfPosting(deposit, posting, rules.payOut ? current : own);
  const paid = [
    deposit.transfer(TransferCode.penalty, own, institution.own('feeIncome'), penalty),
    deposit.transfer(TransferCode.paidOut, own, current, paidOut),
  ];
  return [
    ...(head === undefined ? [] : [head]),
    ...unlockOf(state),
    ...interest,
    ...endOfLimit(institution, state),
    ...paid.filter(({ amount }) => amount > 0n),
    sweepOf(deposit),
    { ...closingTransfer(deposit, penalty), id: closingId },
  ];
}
