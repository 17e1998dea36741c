import { type AccountTransfer, availableOf, TransferFlag } from '../../client/index.ts';
import { sum } from '../basics/bigint.ts';
import { TransferCode } from '../basics/chart.ts';
import type { Day } from '../basics/dates.ts';
import { CHAIN_MAX } from '../basics/derived-id.ts';
import { dayOfBooking } from '../institution/calendar.ts';
import { contractOn, postingDayAfter, taxesOn, tierOf } from '../interest/deposit-interest.ts';
import { termOn } from '../interest/deposit-term.ts';
import { termsOn } from '../interest/terms.ts';
import { isCharge } from '../loans/charged.ts';
import { netPrincipal } from '../loans/uncharged.ts';
import type { Deposit } from './deposit.ts';
import { postingsUpTo } from './posting.ts';
import {
  type ClosingPreview,
  type Ending,
  endOfGrace,
  obstacleToClosing,
  type PostedInterest,
  quoteOf,
} from './quote.ts';
import { amountOfTerm, isClosing, openingsOf, readDeposit } from './state.ts';

const POSTING_MEMBERS_MAX = 16n;

/** A deposit's current position: its balance, interest and term. */
export interface DepositStanding {
  readonly today: Day;
  /** True if the deposit's opening or import was refused or interrupted. A retry completes it. */
  readonly isUnopened: boolean;
  readonly balance: bigint;
  /** The amount that can be withdrawn now. 0 for a term deposit during its term. */
  readonly available: bigint;
  /**
   * The yearly rate in millionths: the deposit's fixed rate, or else that of the balance's tier.
   */
  readonly rate: number;
  /** Interest earned on closed days and not yet posted, before tax. */
  readonly accrued: bigint;
  /** The day of the next interest posting, or null if there will be none. */
  readonly nextPosting: Day | null;
  /** Past interest postings, oldest first. Periods that earned nothing are left out. */
  readonly postings: readonly PostedInterest[];
  readonly ending: Ending | null;
  /** The day on which the current or last term ends. Null for a savings account. */
  readonly maturity: Day | null;
  /**
   * The day of the renewal that began the current or last term. Null if the deposit has not
   * renewed.
   */
  readonly renewedOn: Day | null;
  /**
   * The last day after the latest renewal on which closing is free of penalty. Null if the deposit
   * has not renewed.
   */
  readonly graceUntil: Day | null;
  /**
   * What closing the deposit today would book. Null if it is closed, or while a freeze or hold
   * prevents closing.
   */
  readonly closing: ClosingPreview | null;
}

export async function depositStandingOf(deposit: Deposit): Promise<DepositStanding> {
  const { institution, contract, rules } = deposit;
  const present = await institution.present();
  const { terms, today } = present;
  const state = await readDeposit(deposit, today);
  const { account, posted, hasEnded } = state;
  const [postings, ending] = [await postingsOf(deposit), hasEnded ? await endingOf(deposit) : null];
  const closing = quoteOf(state, [...(await importedPostingOf(deposit)), ...postings], present);
  // A deposit that was closed on its maturity day has not renewed.
  const day = hasEnded ? posted.through : today;
  const term = termOn(contract, day);
  const amount = amountOfTerm(postingsUpTo(state, today - 1, terms).after, day);
  const { fixedRate } = contractOn(terms, contract, amount, day);
  const balance = netPrincipal(state.principal);
  const { rate, deposit: rulesNow } = termsOn(
    terms,
    contract.product,
    Math.max(today, contract.firstDay),
  )!;
  const next = postingDayAfter(contract, rules, posted.through + 1);
  return {
    today,
    isUnopened: state.opened === null && !hasEnded,
    balance,
    available: availableOf(account),
    rate: fixedRate ?? tierOf([{ above: 0n, rate }, ...rulesNow!.tiers], balance).rate,
    accrued: closing.interest,
    nextPosting: hasEnded || next <= posted.through + 1 ? null : next,
    postings,
    ending,
    maturity: term.maturity,
    renewedOn: term.isRenewed || contract.wasRenewed ? term.start : null,
    graceUntil: endOfGrace(deposit, terms, day),
    closing: hasEnded || obstacleToClosing(state) !== null ? null : closing,
  };
}

export async function postingsOf(deposit: Deposit): Promise<PostedInterest[]> {
  const postings: { -readonly [Field in keyof PostedInterest]: PostedInterest[Field] }[] = [];
  const transit = deposit.account('interestDue');
  let [postedAt, correctedAt] = [0n, 0n];
  for await (const row of deposit.institution.client.statement(transit)) {
    if (isCharge(row)) {
      postedAt = row.timestamp;
      const from = Number(BigInt.asUintN(32, row.userData128));
      postings.push({ from, to: row.userData32, gross: 0n, tax: 0n });
    }
    if (row.code === TransferCode.turn) correctedAt = row.timestamp;
    if (row.code !== TransferCode.tax && row.code !== TransferCode.interest) continue;
    // Count only the transfers in the chain of a posting or of a correction, which have consecutive
    // timestamps. Those of a correction name the day after their period.
    const posting =
      row.timestamp - correctedAt < CHAIN_MAX && correctedAt > postedAt
        ? postings.find(({ to }) => to + 1 === row.userData32)
        : row.timestamp - postedAt < POSTING_MEMBERS_MAX && postings.at(-1);
    if (!posting) continue;
    const amount = row.debitAccountId === transit ? row.amount : -row.amount;
    posting.gross += amount;
    if (row.code === TransferCode.tax) posting.tax += amount;
  }
  return postings.filter(({ gross }) => gross > 0n);
}

/**
 * Returns the interest that another system had posted in an imported term deposit's running term, on
 * which its penalty may depend. Unless the import named it, it is the balance beyond the principal.
 */
export async function importedPostingOf(deposit: Deposit): Promise<PostedInterest[]> {
  const { institution, contract, rules } = deposit;
  const { start: from, firstDay, maturity } = contract;
  if (from === undefined || maturity === null) return [];
  const query = { code: TransferCode.depositImported };
  const { transfers } = await institution.client.accountTransfers(
    deposit.account('interestDue'),
    query,
  );
  const period = { from, to: Math.max(from, Math.min(firstDay, maturity) - 1) };
  const gross = transfers.find(({ amount }) => amount === 0n)?.userData128;
  if (gross !== undefined) return [{ ...period, gross, tax: sum(taxesOn(gross, rules)) }];
  const balance = transfers.find((one) => one.creditAccountId === deposit.account('principal'));
  const principal = (await openingsOf([deposit])).get(deposit)?.userData128 ?? 0n;
  return [{ ...period, gross: (balance?.amount ?? principal) - principal, tax: 0n }];
}

/**
 * Returns how the bank closed a deposit, or null if it has not, as when another program closed the
 * account.
 */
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
  // The transfers of a chain have consecutive timestamps.
  const paid = await find({ code: TransferCode.paidOut, from: to - 2n, to });
  const own = paid.filter(({ flags }) => (flags & TransferFlag.linked) !== 0);
  const paidOut = own.reduce((sum, { amount }) => sum + amount, 0n);
  return { day: await dayOfBooking(institution, unit, to), penalty, paidOut };
}
