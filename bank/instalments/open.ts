import { formatDay } from '../basics/dates.ts';
import { BankError } from '../basics/error.ts';
import { businessDay } from '../institution/calendar.ts';
import type { Institution } from '../institution/institution.ts';
import { needVersion2 } from '../institution/version.ts';
import { RATE_MAX } from '../interest/terms.ts';
import { assertAmount, Loan } from '../loans/loan.ts';
import { differs, openContract, termsToOpenWith } from '../loans/open.ts';
import { type Agreement, assertAgreement } from '../schedule/agreement.ts';
import { type NewSchedule, scheduleOf } from '../schedule/plan.ts';
import { agreementOf, timingIn, userDataOfAgreement } from './agreement.ts';

/** Request to open an instalment loan. `start` defaults to the day of opening. */
export interface NewInstalmentLoan extends NewSchedule {
  readonly party: bigint;
  /** The loan's number, 1 to 999, unique among the borrower's loans. */
  readonly number: number;
  readonly product: number;
  /** Maximum amount of the loan's single payout, in minor units. */
  readonly principal: bigint;
  /** Added to the product's rate, in millionths a year. @default 0 */
  readonly margin?: number;
  /** A fixed yearly rate, in millionths, that replaces the product's rate. */
  readonly fixedRate?: number;
}

const NAMES = {
  interestOnly: 'interest-only',
  sizedOver: 'sized-over',
  firstDue: 'first-due',
} as const;

/**
 * Opens an instalment loan, without paying it out. Idempotent, also on a later day: a repeat
 * completes an interrupted call.
 */
export async function openInstalmentLoan(
  institution: Institution,
  request: NewInstalmentLoan,
): Promise<{ loan: Loan; isNew: boolean }> {
  const { party, number, product, principal, fixedRate } = request;
  assertAmount('principal', principal);
  assertNumberAndRate(request);
  const present = await institution.present();
  const terms = termsToOpenWith(institution, present, product);
  const today = businessDay(institution, present.today);
  const existing = await Loan.find(institution, party, number);
  const start = request.start ?? existing?.contract.instalments?.start ?? today;
  const agreement: Agreement = {
    ...scheduleOf(request, start),
    dayCount: existing?.contract.instalments?.dayCount ?? terms.dayCount,
    rounding: terms.rounding,
    repayment: terms.repayment,
    early: terms.early ?? 'next',
  };
  assertAgreement(agreement, principal);
  if (existing === null && start < today)
    throw new BankError(
      'bad_input',
      `start: is in the past; take ${formatDay(today)} or a later day`,
    );
  if (request.firstDue !== undefined) await needVersion2(institution);
  const instalments = timingIn(agreement, fixedRate !== undefined);
  const pricing = { product, margin: fixedRate ?? request.margin ?? 0, dueDate: 0, instalments };
  const assertSame = async (loan: Loan) => {
    const [undrawn] = await institution.client.lookupAccounts([loan.account('undrawn')]);
    const stored = agreementOf(loan, undrawn!);
    const fields = [...Object.keys(scheduleOf(request, start)), 'firstDue'] as (keyof Agreement)[];
    const field = fields.find((one) => stored[one] !== agreement[one]);
    if (field !== undefined)
      throw differs(
        party,
        field === 'step' ? 'every' : (NAMES[field as keyof typeof NAMES] ?? field),
      );
  };
  const own = { userData: userDataOfAgreement(agreement), assertSame };
  return openContract(institution, present, { ...pricing, party, number, limit: principal }, own);
}

export function assertNumberAndRate(
  loan: Pick<NewInstalmentLoan, 'number' | 'margin' | 'fixedRate'>,
): void {
  const { number, margin, fixedRate } = loan;
  if (number === 0)
    throw new BankError('bad_input', 'loan: 0 is for a credit line; take a number from 1 on');
  if (fixedRate === undefined) return;
  if (margin)
    throw new BankError('bad_input', 'margin: not possible with a fixed rate; leave one out');
  if (!Number.isInteger(fixedRate) || fixedRate < 0 || fixedRate > RATE_MAX)
    throw new BankError('bad_input', 'rate: must be 0% to 1000%');
}
