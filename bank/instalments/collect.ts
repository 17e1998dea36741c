import {
  type Account,
  AccountFlag,
  availableOf,
  chain,
  type NewAccount,
  TransferFlag,
} from '../../client/index.ts';
import { min } from '../basics/bigint.ts';
import { BorrowerCode } from '../basics/chart.ts';
import { createSpare } from '../basics/create-accounts.ts';
import type { Day } from '../basics/dates.ts';
import { BankError, hiddenCode, reasonOf, refused } from '../basics/error.ts';
import { asLender } from '../basics/error-scope.ts';
import { inParallel } from '../basics/in-parallel.ts';
import type { BankState } from '../institution/institution.ts';
import { enterVersion, termsNeedV3 } from '../institution/version.ts';
import { isLoanRefusal } from '../loans/charge.ts';
import { createMemoAccounts, missingMemoAccounts } from '../loans/claim.ts';
import { type Loan, unreservedOf } from '../loans/loan.ts';
import { netPrincipal, unchargedOf } from '../loans/uncharged.ts';
import {
  firstIdOfVersion,
  READ_AGAIN,
  sendRecord,
  untilBooked,
  versionRecord,
} from '../loans/version.ts';
import { hasRulesV3 } from '../schedule/rule-versions.ts';
import { pricingOf } from './accruals.ts';
import { checkFunds } from './book-event.ts';
import { collectionLimit, coverableOf, limitWhilePrepaid } from './collection-limit.ts';
import { EVENT_AMOUNT_MAX, eventsInForce, userDataOfEvent } from './events.ts';
import { completeHistories, lastDayOf, readNewestEvents } from './history.ts';
import { accountIn, amortizationOn, isCurrent, type LoanState, readLoan } from './loan-state.ts';
import { ACCOUNTS_AT_ONCE, onTimeMoneyOf } from './on-time.ts';
import { allowanceOf } from './overdraft-allowance.ts';
import { memoTransfer } from './postings.ts';
import { switchForPrepayments } from './rule-switch.ts';
import { type LoanSettlement, settle } from './settle.ts';

/**
 * Outcome of one loan's direct debit: true if something was booked, false if there was nothing to
 * book, or the refusal.
 */
export type CollectResult = boolean | BankError;

type Planned = LoanSettlement | BankError | null;
type PlanFn = (state: LoanState) => Promise<Planned>;

const WHAT = 'the collection';

/**
 * Lets instalments fall due, and collects what is payable on `day` from the borrowers' current
 * accounts, as far as they have funds. The payment has `day` as its value date, even if that is
 * past. It uses optimistic concurrency and never takes more than is payable, so any number of
 * processes may run it at any time.
 *
 * The loans must be in one unit, belong to different borrowers, and fit one request.
 */
export async function collect(loans: readonly Loan[], day: Day): Promise<CollectResult[]> {
  const states = await readLoans(loans);
  if (states.some(needsRulesV3) && (await enterVersion(loans[0]!.institution, 3)))
    return collect(loans, day);
  for (const state of states) if (await switchForPrepayments(state)) return collect(loans, day);
  const collected = await book(states, async (state) =>
    collectionOf(state, day, await allowanceOf(state, day), await collectionLimit(state, day)),
  );
  return collected.map((outcome, i) => uncollectable(states[i]!) ?? outcome);
}

/**
 * Collects instalments that fell due on the closed `day` from money that arrived during that day,
 * so that they count as paid on time. Must run before the next day's regular collection.
 */
export async function collectOnTime(loans: readonly Loan[], day: Day): Promise<CollectResult[]> {
  const states = await readLoans(loans);
  const money = await onTimeMoneyOf(states, day);
  const isV3 = hasRulesV3(states[0]!);
  if (money.size > 0 && !isV3 && (await enterVersion(loans[0]!.institution, 3)))
    return collectOnTime(loans, day);
  return book(states, async (state) => {
    // After a conflict, another process or a repayment may have taken the money.
    const left = states.includes(state) ? money : await onTimeMoneyOf([state], day);
    const most = left.get(state.history.loan);
    if (!isV3 || most === undefined) return null;
    const limit = (await limitWhilePrepaid(state, day)) ?? most;
    return collectionOf(state, day, await allowanceOf(state, day), min(most, limit));
  });
}

/**
 * Whether the bank must switch to version 3 of its loan rules before collecting: it has not yet,
 * and late charges, a rate cut or this loan's future change of terms could be affected.
 */
function needsRulesV3(state: LoanState): boolean {
  const { history, today } = state;
  if (hasRulesV3(state)) return false;
  const hasComingTerms = eventsInForce(history.events).some(
    ({ change, day }) => change && day > today,
  );
  return hasComingTerms || termsNeedV3(state);
}

/**
 * Computes each loan's collection with `plan`, and books them all in one request. Those that fail
 * are retried individually.
 */
async function book(states: readonly LoanState[], plan: PlanFn): Promise<CollectResult[]> {
  const loans = states.map(({ history }) => history.loan);
  const settlements: Planned[] = [];
  await inParallel([...states.keys()], ACCOUNTS_AT_ONCE, async (i) => {
    settlements[i] = await plan(states[i]!);
  });
  const memos: NewAccount[] = [];
  const chains = settlements.map((settled, i) => {
    if (settled === null || settled instanceof BankError) return [];
    // This may need a role that the runner lacks, which would fail the whole request.
    if (settled.transfers.some(({ flags = 0 }) => flags & TransferFlag.overdrawing)) return [];
    const { history, accounts } = states[i]!;
    const { loan, version } = history;
    memos.push(...missingMemoAccounts(loan, settled.transfers, accounts));
    return chain([
      { ...settled.record, id: firstIdOfVersion(loan, version) },
      ...settled.transfers,
    ]);
  });
  const { client } = loans[0]!.institution;
  const created = memos.length === 0 ? [] : await client.createAccounts(memos);
  for (const [i, memo] of memos.entries())
    if (!created[i]!.ok) await createSpare(client, `the borrower's account ${memo.code}`, [memo]);
  const all = chains.flat();
  const results = all.length === 0 ? [] : await client.createTransfers(all);
  const collected: CollectResult[] = [];
  let at = 0;
  for (const [i, { length }] of chains.entries()) {
    const isBooked = length > 0 && results[at]!.status === 'created';
    const isDone = isBooked || settlements[i] === null;
    collected.push(isDone ? isBooked : await collectAlone(loans[i]!, plan));
    at += length;
  }
  return collected;
}

/**
 * Returns the loans for which a direct debit should be tried: those whose current account has
 * money, even if frozen, or is closed. Frozen and closed accounts are included so that the attempt
 * reports them.
 */
export async function withFunds(loans: readonly Loan[]): Promise<Loan[]> {
  const ids = loans.map((loan) => loan.account('current'));
  const accounts = await loans[0]!.institution.client.lookupAccounts(ids);
  const isFunded = (one: Account) =>
    availableOf({ ...one, flags: 0 }) > 0n || one.flags & AccountFlag.closed;
  const withMoney = new Set(accounts.filter(isFunded).map(({ id }) => id));
  return loans.filter((_, i) => withMoney.has(ids[i]!));
}

/**
 * Returns an error naming what is due, if the current account is closed, or has money but is frozen
 * for debits. Otherwise null.
 */
function uncollectable(state: LoanState): BankError | null {
  const current = accountIn(state, 'current')!;
  const isClosed = (current.flags & AccountFlag.closed) !== 0;
  const isFrozen =
    (current.flags & AccountFlag.debitsBlocked) !== 0 && availableOf({ ...current, flags: 0 }) > 0n;
  if (!isClosed && !isFrozen) return null;
  const { payable } = amortizationOn(state, state.today);
  if (payable === 0n) return null;
  const text = `${state.history.loan.institution.amountText(payable)} are due, and are collected when the current account`;
  return isClosed
    ? new BankError('account_closed', `${text} is opened again`)
    : new BankError('account_blocked', `${text} is free of its block`);
}

/**
 * Collects one loan with retries, after its collection in a batch was refused or met a concurrent
 * booking.
 */
function collectAlone(loan: Loan, plan: PlanFn): Promise<CollectResult> {
  return untilBooked<CollectResult>(WHAT, async () => {
    const state = await readLoan(loan);
    const settled = await plan(state);
    if (settled === null) return false;
    if (settled instanceof BankError)
      return (await isCurrent(state)) ? markOverdue(state, settled) : READ_AGAIN;
    await createMemoAccounts(loan, settled.transfers, state.accounts);
    const transfers = [settled.record, ...settled.transfers];
    const results = await asLender(
      `${WHAT} exceeds the overdraft limit`,
      sendRecord(loan, state.history.version, transfers, 0),
    );
    const reason = reasonOf(results);
    if (reason === 'created') return true;
    const mayPass = /^(exists|exceeds_)|_blocked$/.test(reason);
    return mayPass ? READ_AGAIN : markOverdue(state, refused(WHAT, results));
  }).catch((error: unknown) => {
    if (isLoanRefusal(error)) return error;
    throw error;
  });
}

/**
 * After a refused direct debit, marks the loan for a retry and returns `refusal`. It books the
 * payable amount on the memo account `overdue`, because end-of-day processing retries only loans
 * with a balance there. No interest or instalment is booked.
 */
async function markOverdue(state: LoanState, refusal: BankError): Promise<BankError> {
  const { history, today, accounts } = state;
  const { loan, version } = history;
  const memo = memoTransfer(state, 'overdue', amortizationOn(state, today).payable);
  if (memo.amount === 0n || memo.debitAccountId !== loan.account('overdue')) return refusal;
  const day = lastDayOf(history);
  const event = userDataOfEvent({ kind: 'collection', day, amount: 0n, bookedOn: day });
  await createMemoAccounts(loan, [memo], accounts);
  await sendRecord(loan, version, [{ ...versionRecord(loan, version), ...event }, memo], 0);
  return refusal;
}

async function readLoans(loans: readonly Loan[]): Promise<LoanState[]> {
  const { institution } = loans[0]!;
  const newest = await readNewestEvents(loans);
  const present: BankState = await institution.present();
  const later = institution.version < 2 ? [] : (['suspense', 'ownTerms'] as const);
  const names = ['current', 'feesDue', 'overdue', ...later] as const;
  const ids = loans.map((loan) => names.map((name) => loan.account(name)));
  const [uncharged, found] = await Promise.all([
    unchargedOf(loans, present.today),
    institution.client.lookupAccounts(ids.flat()),
  ]);
  const histories = await completeHistories(
    newest,
    uncharged.map(({ principal }) => netPrincipal(principal)),
  );
  const byId = new Map(found.map((account) => [account.id, account]));
  const pricings = await Promise.all(
    histories.map(({ loan, accruals }) => pricingOf(loan, accruals, present.today)),
  );
  return histories.map((history, i) => {
    const [current, fees, ...memos] = ids[i]!.map((id) => byId.get(id));
    if (!current || !fees) throw hiddenCode(current ? BorrowerCode.feesDue : BorrowerCode.current);
    const accounts = [
      current,
      fees,
      uncharged[i]!.interestDue,
      ...memos.flatMap((one) => one ?? []),
    ];
    // Keep the version number that was read first. If the loan has changed during the later reads,
    // the booking then fails on it.
    const version = newest[i]!.version;
    return {
      ...present,
      history: { ...history, version },
      uncharged: uncharged[i]!,
      pricing: pricings[i]!,
      accounts,
    };
  });
}

/** Plans a collection of at most `most`, which may go beyond the account's limit by `allowance`. */
function collectionOf(
  state: LoanState,
  day: Day,
  allowance: bigint,
  most = EVENT_AMOUNT_MAX,
): Planned {
  const { history, today } = state;
  // The history is only a snapshot, which is stored when nothing is left to pay, so that day needs
  // no collection.
  if (history.principal !== undefined && lastDayOf(history) >= day) return null;
  const current = accountIn(state, 'current')!;
  const available = allowance > 0n ? allowance - unreservedOf(current) : availableOf(current);
  const settled = settle(state, (now, isBehind) => {
    const then = day === today ? now : amortizationOn(state, day);
    // Prepayments have covered what was short at the end of `day`. Money that was there in time
    // takes their place, or the borrower would lose the interest that they save.
    const covered = day === today ? 0n : min(coverableOf(then), now.owed.principal);
    const limits = [then.payable, now.payable + covered, most, EVENT_AMOUNT_MAX];
    const amount = limits.reduce(min, available);
    return amount > 0n || isBehind ? { kind: 'collection', day, amount } : null;
  });
  return settled === null || settled instanceof BankError
    ? settled
    : checkFunds(WHAT, state, settled, allowance);
}
