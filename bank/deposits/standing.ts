import { type AccountTransfer, availableOf, TransferFlag } from '../../client/index.ts';
import { TransferCode } from '../basics/chart.ts';
import type { Day } from '../basics/dates.ts';
import { dayOfBooking } from '../institution/calendar.ts';
import { contractOn, postingDayAfter, tierOf } from '../interest/deposit-interest.ts';
import { termOn } from '../interest/deposit-term.ts';
import { termsOn } from '../interest/terms.ts';
import { isCharge } from '../loans/charged.ts';
import { balanceOf } from '../loans/uncharged.ts';
import type { Deposit } from './deposit.ts';
import { postingsUpTo } from './posting.ts';
import { type ClosingPreview, endOfGrace, obstacleToClosing, quoteOf } from './quote.ts';
import { amountOfTerm, isClosing, readDeposit } from './reading.ts';

const POSTING_MEMBERS_MAX = 16n;

/** The interest of the days from `from` to `to`, both included. */
export interface PostedInterest {
  readonly from: Day;
  readonly to: Day;
  readonly gross: bigint;
  /** The tax that was withheld, with its surcharges. */
  readonly tax: bigint;
}

/** A deposit was closed on this business day, and this much went to the current account then. */
export interface Ending {
  readonly day: Day;
  readonly penalty: bigint;
  readonly paidOut: bigint;
}

export interface DepositStanding {
  readonly today: Day;
  /** Its opening or import was refused or broke off. A repeat completes it. */
  readonly isUnopened: boolean;
  readonly balance: bigint;
  /** This much can be taken out now. A running term deposit has 0. */
  readonly available: bigint;
  /** The yearly rate of the balance's tier, in millionths. */
  readonly rate: number;
  /** The closed days that are not posted have earned this much, before tax. */
  readonly accrued: bigint;
  /** Null once nothing more will be posted. */
  readonly nextPosting: Day | null;
  /** These ascend by day, and leave out periods that earned nothing. */
  readonly postings: readonly PostedInterest[];
  readonly ending: Ending | null;
  /** The term that is running, or the last one, ends on this day. Savings have null. */
  readonly maturity: Day | null;
  /** That term began on this day by a renewal, and closing it is free up to `graceUntil`. Both are null in the first. */
  readonly renewedOn: Day | null;
  readonly graceUntil: Day | null;
  /** Closing it today would book this. Null once it has ended, and while a block or hold would refuse that. */
  readonly closing: ClosingPreview | null;
}

export async function depositStandingOf(deposit: Deposit): Promise<DepositStanding> {
  const { institution, contract, rules } = deposit;
  const present = await institution.present();
  const { terms, today } = present;
  const reading = await readDeposit(deposit, today);
  const { account, posted, hasEnded } = reading;
  const [postings, ending] = [await postingsOf(deposit), hasEnded ? await endingOf(deposit) : null];
  const closing = quoteOf(reading, postings, present);
  // A deposit that was closed on a maturity has not renewed.
  const day = hasEnded ? posted.through : today;
  const term = termOn(contract, day);
  const amount = amountOfTerm(postingsUpTo(reading, today - 1, terms).after, day);
  const { fixedRate } = contractOn(terms, contract, amount, day);
  const balance = balanceOf(reading.principal);
  const { rate, deposit: rulesNow } = termsOn(
    terms,
    contract.product,
    Math.max(today, contract.firstDay),
  )!;
  const next = postingDayAfter(contract, rules, posted.through + 1);
  return {
    today,
    isUnopened: reading.opened === null && !hasEnded,
    balance,
    available: availableOf(account),
    rate: fixedRate ?? tierOf([{ above: 0n, rate }, ...rulesNow!.tiers], balance).rate,
    accrued: closing.interest,
    nextPosting: hasEnded || next <= posted.through + 1 ? null : next,
    postings,
    ending,
    maturity: term.maturity,
    renewedOn: term.isRenewed ? term.start : null,
    graceUntil: endOfGrace(deposit, terms, day),
    closing: hasEnded || obstacleToClosing(reading) !== null ? null : closing,
  };
}

export async function postingsOf(deposit: Deposit): Promise<PostedInterest[]> {
  const postings: { -readonly [Field in keyof PostedInterest]: PostedInterest[Field] }[] = [];
  const passage = deposit.account('interestDue');
  let postedAt = 0n;
  for await (const row of deposit.institution.client.statement(passage)) {
    const last = postings.at(-1);
    // Only the members of a posting's chain count. They are few, and their timestamps follow each other.
    if (isCharge(row)) postedAt = row.timestamp;
    if (isCharge(row))
      postings.push({
        from: Number(BigInt.asUintN(32, row.userData128)),
        to: row.userData32,
        gross: 0n,
        tax: 0n,
      });
    else if (
      last !== undefined &&
      row.timestamp - postedAt < POSTING_MEMBERS_MAX &&
      (row.code === TransferCode.tax || row.code === TransferCode.interest)
    ) {
      last.gross += row.amount;
      if (row.code === TransferCode.tax) last.tax += row.amount;
    }
  }
  return postings.filter(({ gross }) => gross > 0n);
}

/** Gives null if another program has closed the account. */
export async function endingOf(deposit: Deposit): Promise<Ending | null> {
  const { institution, unit } = deposit;
  const query = { side: 'debits', reversed: true, limit: 3 } as const;
  const find = async (more: object): Promise<AccountTransfer[]> =>
    Array.fromAsync(
      institution.client.statement(deposit.account('principal'), { ...query, ...more }),
    );
  const [closing] = await find({ code: TransferCode.depositClosed });
  if (closing === undefined || !isClosing(deposit, closing)) return null;
  const { bookedTimestamp: to, userData128: penalty } = closing;
  // The members of a chain have timestamps that follow each other.
  const paid = await find({ code: TransferCode.paidOut, from: to - 2n, to });
  const own = paid.filter(({ flags }) => (flags & TransferFlag.linked) !== 0);
  const paidOut = own.reduce((sum, { amount }) => sum + amount, 0n);
  return { day: await dayOfBooking(institution, unit, to), penalty, paidOut };
}
