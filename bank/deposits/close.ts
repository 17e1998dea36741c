import { AccountFlag, formatId, type NewTransfer } from '../../client/index.ts';
import { TransferCode } from '../basics/chart.ts';
import type { Day } from '../basics/dates.ts';
import { derivedId } from '../basics/derived-id.ts';
import { BankError, refused } from '../basics/error.ts';
import { dayOfBooking, staleDay } from '../institution/calendar.ts';
import type { Present } from '../institution/institution.ts';
import type { Terms } from '../interest/terms.ts';
import { untilBooked } from '../loans/version.ts';
import type { Deposit } from './deposit.ts';
import { differs } from './open.ts';
import {
  closingOf,
  onceOf,
  type Posting,
  postingAfter,
  sweepOf,
  transfersOfPosting,
  unlockOf,
} from './posting.ts';
import { type Reading, readDeposits } from './reading.ts';
import { type Ending, endingOf } from './standing.ts';
import { send, workAlone } from './work.ts';

const WHAT = 'closing the deposit';
const BLOCKED = AccountFlag.debitsBlocked | AccountFlag.creditsBlocked | AccountFlag.amountBlocked;

/**
 * Posts the interest of all closed days, takes the penalty to the fee income, pays the rest into the
 * current account and closes the deposit, all at once. A repeat changes nothing, and gives the same result.
 */
export async function closeDeposit(
  deposit: Deposit,
  { penalty = 0n }: { readonly penalty?: bigint | undefined } = {},
): Promise<Ending & { readonly isNew: boolean }> {
  const { institution } = deposit;
  if (penalty < 0n) throw new BankError('bad_input', 'penalty: must be 0 or more');
  let attempts = 0;
  return untilBooked(WHAT, async () => {
    const present = await institution.present();
    const [last, { terms, today }] = [present.today - 1, present];
    const reading = (await readDeposits([deposit], today))[0]!;
    if (reading.hasEnded) {
      const ending = await endingOf(deposit);
      if (ending === null) return payWhatIsOwed(reading, penalty, present);
      if (ending.penalty !== penalty) throw differs(deposit, 'penalty');
      return { ...ending, isNew: false };
    }
    const stale = staleDay(institution, today, WHAT, 0);
    if (stale !== null) throw stale;
    assertFree(reading);
    const posting = postingAfter(reading, last, terms);
    if (
      posting !== null &&
      postingAfter({ ...reading, posted: posting.next }, last, terms) !== null
    ) {
      // That period is due anyway, and the day's work has yet to come to it.
      await workAlone(deposit, lastDueDayOf(reading, posting, last, terms), present);
      return null;
    }
    const once = posting && onceOf(deposit, posting.first);
    // By this id a salvage knows a closing that was repeated. Another program may have taken the first.
    const closingId = derivedId(today, `the closing of account ${reading.account.id}`, attempts++);
    const transfers = chainOf(reading, posting, penalty, closingId);
    if (!(await send(deposit, WHAT, { transfers, once }))) return null;
    return { ...(await endingOf(deposit))!, isNew: true };
  });
}

/** Another program has closed the account. If it has emptied it too, only the interest is left to pay. */
async function payWhatIsOwed(
  { deposit, account }: Reading,
  penalty: bigint,
  present: Present,
): Promise<Ending & { readonly isNew: boolean }> {
  const { institution, unit } = deposit;
  if (account.creditsPosted !== account.debitsPosted || penalty > 0n)
    throw refused(WHAT, [{ status: 'debit_account_already_closed' }]);
  const stale = staleDay(institution, present.today, WHAT, 0);
  if (stale !== null) throw stale;
  const isNew = (await workAlone(deposit, present.today - 1, present)) > 0;
  const { client } = institution;
  const { transfers } = await client.accountTransfers(account.id, { reversed: true, limit: 1 });
  const from = transfers[0]?.bookedTimestamp ?? account.timestamp;
  const query = { code: TransferCode.interest, from };
  const paid = await Array.fromAsync(client.statement(deposit.account('interestDue'), query));
  const paidOut = paid.reduce((sum, { amount }) => sum + amount, 0n);
  return { day: await dayOfBooking(institution, unit, from), penalty, paidOut, isNew };
}

/** Gives the end of the last whole period that is followed by further closed days. */
function lastDueDayOf(reading: Reading, posting: Posting, last: Day, terms: readonly Terms[]): Day {
  for (let [before, one] = [posting, posting]; ; ) {
    const next = postingAfter({ ...reading, posted: one.next }, last, terms);
    if (next === null) return before.next.through;
    [before, one] = [one, next];
  }
}

function assertFree({ deposit, account, lock }: Reading): void {
  const name = `deposit ${deposit.number} of customer ${formatId(deposit.party)}`;
  if (account.flags & BLOCKED)
    throw new BankError(
      'account_blocked',
      `deposit: ${name} is blocked; ask again when the block is lifted`,
    );
  if (account.debitsPending + account.creditsPending > (lock?.amount ?? 0n))
    throw new BankError(
      'refused',
      `deposit: ${name} has pending transfers; post or void them first`,
    );
}

/** The exact amount fails if money has left since the read, and the sweep takes what has come. */
function chainOf(
  reading: Reading,
  posting: Posting | null,
  penalty: bigint,
  closingId: bigint,
): NewTransfer[] {
  const { deposit, account } = reading;
  const { institution, rules } = deposit;
  const [own, current] = [deposit.account('principal'), deposit.account('current')];
  const balance =
    account.creditsPosted - account.debitsPosted + (rules.payOut ? 0n : (posting?.net ?? 0n));
  if (balance < 0n)
    throw new BankError(
      'insufficient_funds',
      `deposit: it is overdrawn by ${institution.amountText(-balance)}; have that paid in first`,
    );
  if (penalty > balance)
    throw new BankError(
      'insufficient_funds',
      `penalty: more than the deposit's ${institution.amountText(balance)}; take less`,
    );
  const [head, ...interest] =
    posting === null ? [] : transfersOfPosting(deposit, posting, rules.payOut ? current : own);
  const paid = [
    deposit.transfer(TransferCode.penalty, own, institution.own('feeIncome'), penalty),
    deposit.transfer(TransferCode.paidOut, own, current, balance - penalty),
  ];
  return [
    ...(head === undefined ? [] : [head]),
    ...unlockOf(reading),
    ...interest,
    ...paid.filter(({ amount }) => amount > 0n),
    sweepOf(deposit),
    { ...closingOf(deposit, penalty), id: closingId },
  ];
}
