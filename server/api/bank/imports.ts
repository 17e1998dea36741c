import { renamed, requestField } from '../../../bank/basics/error.ts';
import {
  BankError,
  formatDay,
  importDeposits,
  LoanImport,
  parseDay,
  parseEvery,
  parseRate,
  type Renewal,
  type RunningDeposit,
  type RunningLoan,
} from '../../../bank/index.ts';
import {
  BankStatus,
  type ImportDepositRequest,
  type ImportLoanRequest,
} from '../../../proto/evenkeel/v1/bank_pb.ts';
import { invalid } from '../../core/codec/reader.ts';
import { dayIn } from './days.ts';
import {
  type BankContext,
  type BankHandlers,
  numberIn,
  optionalNumberIn,
  partyIn,
  statusOfWrite,
} from './fields.ts';

/**
 * Handlers of the Bank service's RPCs that import running loans and deposits from another system.
 */
export const IMPORT_CALLS = {
  async importLoan(request, context) {
    return (await importAll([request], context, () => ''))[0]!;
  },

  async importLoans({ ledger, loans, key }, context) {
    const [first] = loans;
    if (first === undefined) throw invalid('loans: missing; give at least one');
    const other = loans.findIndex(
      (one) =>
        one.ledger !== ledger || one.against !== first.against || one.dryRun !== first.dryRun,
    );
    if (other >= 0)
      throw invalid(
        `loans[${other}]: must have the call's ledger, and against and dry_run as the first loan has them`,
      );
    return withStatus(await importAll(loans, context, (i) => `loans[${i}].`, key || undefined));
  },

  async importDeposits({ deposits: requests, against, key, asOfDay, dryRun }, context) {
    if (requests.length === 0) throw invalid('deposits: missing; give at least one');
    const prefixOf = (i: number) => `deposits[${i}].`;
    const asOf = dayIn('as_of_day', asOfDay);
    const deposits = requests.map((one, i) => ({ ...runningDepositIn(one, prefixOf(i)), asOf }));
    assertOnce('deposit', deposits, prefixOf);
    const institution = await context.institution();
    const run = async (isDryRun: boolean) => {
      const options = { against, key: key || undefined, isDryRun };
      return withoutRefusal(await importDeposits(institution, deposits, options), prefixOf);
    };
    const checked = await run(true);
    const results = (dryRun ? checked : await run(false)).map((one) => ({
      status: dryRun ? BankStatus.OK : statusOfWrite(one),
      accountId: `${one.deposit.account('principal')}`,
    }));
    return withStatus(results);
  },
} satisfies Partial<BankHandlers>;

/**
 * Validates all loans of an import, and only then books any. `prefixOf` returns the prefix for a
 * loan's field names in errors, such as `loans[2].`.
 */
async function importAll(
  requests: readonly ImportLoanRequest[],
  context: BankContext,
  prefixOf: (i: number) => string,
  key?: string,
) {
  const loans = requests.map((request, i) => runningLoanIn(request, prefixOf(i)));
  assertOnce('loan', loans, prefixOf);
  const { against, dryRun } = requests[0]!;
  const importing = await LoanImport.against(await context.institution(), against, key);
  const plans = withoutRefusal(await importing.check(loans), prefixOf);
  const booked = dryRun ? null : await importing.book(loans);
  return plans.map(({ count, nextDue, next, last }, i) => ({
    status: booked === null ? BankStatus.OK : statusOfWrite({ isNew: booked[i]! }),
    count,
    nextDueDay: formatDay(nextDue),
    nextInstalment: `${next}`,
    lastInstalment: `${last}`,
  }));
}

function assertOnce(
  noun: string,
  contracts: readonly (RunningLoan | RunningDeposit)[],
  prefixOf: (i: number) => string,
): void {
  const names = new Set<string>();
  const i = contracts.findIndex(
    ({ party, number }, i) => names.add(`${party}/${number}`).size <= i,
  );
  if (i >= 0) throw invalid(`${prefixOf(i)}${noun}: the call has this ${noun} twice; give it once`);
}

function withoutRefusal<Result>(
  results: readonly (Result | BankError)[],
  prefixOf: (i: number) => string,
): Result[] {
  return results.map((one, i) => {
    if (one instanceof BankError) throw renamed(one, (own) => prefixOf(i) + requestField(own));
    return one;
  });
}

function withStatus<Result extends { readonly status: BankStatus }>(results: Result[]) {
  const { status } = results.find((one) => one.status === BankStatus.CREATED) ?? results[0]!;
  return { status, results };
}

function runningDepositIn(request: ImportDepositRequest, prefix: string): RunningDeposit {
  return {
    party: partyIn(`${prefix}customer`, request.customer),
    number: request.deposit,
    product: request.product,
    amount: numberIn(`${prefix}amount`, request.amount),
    start: parseDay(`${prefix}start_day`, request.startDay),
    maturity: dayIn(`${prefix}until`, request.until),
    fixedRate: request.rate === '' ? undefined : parseRate(`${prefix}rate`, request.rate),
    isVariable: request.variable,
    renew: (request.renew || undefined) as Renewal | undefined,
    accrued: optionalNumberIn(`${prefix}accrued`, request.accrued),
    principal: optionalNumberIn(`${prefix}principal`, request.principal),
  };
}

function runningLoanIn(request: ImportLoanRequest, prefix: string): RunningLoan {
  const { rate, margin, count, dueDay, interestFromDay, arrearsSinceDay, asOfDay } = request;
  const amount = (field: string, text: string) => optionalNumberIn(prefix + field, text) ?? 0n;
  return {
    party: partyIn(`${prefix}borrower`, request.borrower),
    number: request.loan,
    product: request.product,
    principal: numberIn(`${prefix}principal`, request.principal),
    nextDue: parseDay(`${prefix}next_due_day`, request.nextDueDay),
    ...parseEvery(`${prefix}every`, request.every || '1m'),
    method: request.equalPrincipal ? 'equal-principal' : 'equal-instalments',
    instalment: amount('instalment', request.instalment),
    balloon: amount('balloon', request.balloon),
    ...(request.arrears !== '' && { arrears: amount('arrears', request.arrears) }),
    arrearsInterest: amount('arrears_interest', request.arrearsInterest),
    fees: amount('fees', request.fees),
    ...(rate !== '' && { fixedRate: parseRate(`${prefix}rate`, rate) }),
    ...(margin !== '' && { margin: parseRate(`${prefix}margin`, margin) }),
    ...(asOfDay !== '' && { asOf: parseDay(`${prefix}as_of_day`, asOfDay) }),
    ...(count > 0 && { count }),
    ...(dueDay > 0 && { dayOfMonth: dueDay }),
    ...(interestFromDay !== '' && {
      interestFrom: parseDay(`${prefix}interest_from_day`, interestFromDay),
    }),
    ...(arrearsSinceDay !== '' && {
      arrearsSince: parseDay(`${prefix}arrears_since_day`, arrearsSinceDay),
    }),
  };
}
