import {
  formatDay,
  formatRate,
  type Loan,
  listPositions,
  loanBook,
  loansOf,
  type Position,
  parseDay,
  parseDayCount,
  parseRate,
  parseRounding,
  planLoan,
  readSchedule,
  type Standing,
  standingOf,
  standingsOf,
} from '../../../bank/index.ts';
import { dayIn, termsMessage, tokenIn } from './days.ts';
import { type BankHandlers, optionalNumberIn, pageRowsIn } from './fields.ts';
import { accountsMessage, borrowerIn, loanIn } from './loans.ts';
import {
  instalmentMessage,
  scheduleIn,
  scheduleMessage,
  scheduleTermsMessage,
  withFieldNames,
} from './schedules.ts';

export const LOAN_READS = {
  async getLoan(request, context) {
    const day = dayIn('day', request.day);
    const loan = await loanIn(request, context);
    const then = day === undefined ? null : await readSchedule(loan, day);
    const standing = await standingOf(loan);
    const schedule = then ?? standing.schedule;
    return {
      loan: loanMessage(loan, standing),
      ...(schedule && { schedule: scheduleMessage(schedule) }),
    };
  },

  async listLoans(request, context) {
    const [party, rows] = [borrowerIn(request), pageRowsIn(request.limit)];
    const first = tokenIn(request.pageToken) ?? 0;
    const all = await loansOf(await context.institution(), party);
    const left = all.filter(({ number }) => number >= first);
    const standings = await standingsOf(left.slice(0, rows));
    return {
      loans: standings.map((standing, i) => loanMessage(left[i]!, standing)),
      nextPageToken: `${left[rows]?.number ?? ''}`,
    };
  },

  async previewSchedule({
    schedule: terms,
    rate,
    dayCount,
    rounding,
    fee,
    instalmentFee,
    finalFee,
  }) {
    try {
      const { schedule, interest, fees, effectiveRate } = planLoan({
        ...scheduleIn(terms),
        start: parseDay('schedule.start_day', terms!.startDay),
        rate: parseRate('rate', rate),
        dayCount: parseDayCount('day_count', dayCount),
        rounding: parseRounding('rounding', rounding || 'even'),
        fee: optionalNumberIn('fee', fee) ?? 0n,
        instalmentFee: optionalNumberIn('instalment_fee', instalmentFee) ?? 0n,
        finalFee: optionalNumberIn('final_fee', finalFee) ?? 0n,
      });
      return {
        schedule: schedule.map(instalmentMessage),
        interest: `${interest}`,
        fees: `${fees}`,
        effectiveRate: formatRate(effectiveRate),
      };
    } catch (error) {
      return withFieldNames(error);
    }
  },

  async listPositions({ day, pageToken }, context) {
    const page = await listPositions(await context.institution(), {
      day: dayIn('day', day),
      pageToken,
    });
    return {
      day: formatDay(page.day),
      positions: page.positions.map(positionMessage),
      nextPageToken: page.nextPageToken ?? '',
      totals: page.totals.map(({ code, listed, adjustment, balanceSheet }) => ({
        ...{ code, listed: `${listed}` },
        ...{ adjustment: `${adjustment}`, balanceSheet: `${balanceSheet}` },
      })),
    };
  },

  async getLoanBook(_, context) {
    const { day, bands, writtenOff } = await loanBook(await context.institution());
    return {
      day: formatDay(day),
      bands: bands.map(({ toDays, principal, due, ...band }) => ({
        ...band,
        toDays: toDays ?? 0,
        principal: `${principal}`,
        due: `${due}`,
      })),
      writtenOffLoans: writtenOff.loans,
      claims: `${writtenOff.claims}`,
    };
  },
} satisfies Partial<BankHandlers>;

function positionMessage(position: Position) {
  const { kind, number, name = '', product = 0, rate, maturity, daysPastDue } = position;
  return {
    ...{ kind, number, name, product, daysPastDue },
    customer: `${position.party}`,
    accountId: `${position.accountId}`,
    balance: `${position.balance}`,
    interestDue: `${position.interestDue}`,
    fees: `${position.fees}`,
    accrued: `${position.accrued}`,
    limit: `${position.limit}`,
    rate: rate === undefined ? '' : formatRate(rate),
    maturityDay: maturity === undefined ? '' : formatDay(maturity),
  };
}

function loanMessage(loan: Loan, standing: Standing) {
  const { contract } = loan;
  const { terms, chargedThrough, schedule, claim } = standing;
  const pricing = schedule?.isFixed
    ? { fixedRate: formatRate(schedule.rate) }
    : { margin: formatRate((schedule ?? contract).margin) };
  return {
    number: loan.number,
    product: contract.product,
    ...pricing,
    dueDay: contract.dueDate,
    firstDay: formatDay(contract.firstDay),
    ...(terms && { terms: termsMessage(terms) }),
    ...(schedule && { scheduleTerms: scheduleTermsMessage(schedule) }),
    openDay: formatDay(standing.today),
    chargedThrough: chargedThrough < contract.firstDay ? '' : formatDay(chargedThrough),
    limit: `${standing.limit}`,
    undrawn: `${standing.undrawn}`,
    overLimit: `${standing.overLimit}`,
    principal: `${standing.principal}`,
    interestDue: `${standing.interest}`,
    feesDue: `${standing.fees}`,
    unchargedInterest: `${standing.uncharged}`,
    owed: `${standing.owed}`,
    current: `${standing.current}`,
    daysPastDue: standing.daysPastDue,
    due: `${standing.due}`,
    writtenOff: claim !== null,
    claim: `${claim ?? ''}`,
    accounts: accountsMessage(loan),
  };
}
