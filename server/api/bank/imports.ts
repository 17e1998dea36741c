import { renamed, requestField } from '../../../bank/basics/error.ts';
import {
  type AccountDetails,
  BankError,
  formatDay,
  type ImportOptions,
  type Institution,
  importAccounts,
  importCreditLines,
  importDeposits,
  LoanImport,
  parseDay,
  parseEvery,
  parseName,
  parseRate,
  type Renewal,
  type RunningAccount,
  type RunningDeposit,
  type RunningLine,
  type RunningLoan,
} from '../../../bank/index.ts';
import {
  BankStatus,
  type ImportAccountRequest,
  type ImportCreditLineRequest,
  type ImportDepositRequest,
  type ImportDepositsRequest,
  type ImportedBlocks,
  type ImportLoanRequest,
} from '../../../proto/evenkeel/v1/bank_pb.ts';
import { invalid } from '../../core/codec/reader.ts';
import { dayIn } from './days.ts';
import {
  answerIn,
  type BankContext,
  type BankHandlers,
  numberIn,
  optionalNumberIn,
  partyIn,
  statusOfWrite,
} from './fields.ts';

interface Contract {
  readonly party: bigint;
  readonly number?: number;
}

/**
 * Handlers of the Bank service's RPCs that import accounts, loans and deposits from another system.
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
        `loans[${other}]: must have the call's ledger, and the same values of against and dry_run as the first loan`,
      );
    return withStatus(await importAll(loans, context, (i) => `loans[${i}].`, key || undefined));
  },

  async importDeposits(request, context) {
    const rows = rowsIn('deposit', request.deposits, runningDepositIn);
    const results = await checkAndBook('deposits', rows, importDeposits, request, context);
    return withStatus(
      results.map(({ status, deposit }) => ({
        status,
        accountId: `${deposit.account('principal')}`,
      })),
    );
  },

  async importAccounts(request, context) {
    const rows = rowsIn('account', request.accounts, runningAccountIn);
    const results = await checkAndBook('accounts', rows, importAccounts, request, context);
    return withStatus(
      results.map(({ status, accountId }) => ({ status, accountId: `${accountId}` })),
    );
  },

  async importCreditLines(request, context) {
    const rows = rowsIn('loan', request.loans, runningLineIn);
    const results = await checkAndBook('loans', rows, importCreditLines, request, context);
    return withStatus(results.map(({ status }) => ({ status })));
  },
} satisfies Partial<BankHandlers>;

/** Parses a call's list, whose name is the plural of `noun`. */
function rowsIn<Request, Row extends Contract>(
  noun: string,
  requests: readonly Request[],
  parse: (request: Request, prefix: string) => Row,
): Row[] {
  if (requests.length === 0) throw invalid(`${noun}s: missing; give at least one`);
  const prefixOf = (i: number) => `${noun}s[${i}].`;
  const rows = requests.map((one, i) => parse(one, prefixOf(i)));
  assertOnce(noun, rows, prefixOf);
  return rows;
}

/** Validates all rows of the call's `list`, and only then books any. */
async function checkAndBook<Row, Result extends { readonly isNew: boolean }>(
  list: string,
  rows: readonly Row[],
  importRows: (
    institution: Institution,
    rows: readonly Row[],
    options: ImportOptions,
  ) => Promise<(Result | BankError)[]>,
  {
    against,
    key,
    asOfDay,
    dryRun,
  }: Pick<ImportDepositsRequest, 'against' | 'key' | 'asOfDay' | 'dryRun'>,
  context: BankContext,
): Promise<(Result & { status: BankStatus })[]> {
  const asOf = dayIn('as_of_day', asOfDay);
  const dated = rows.map((row) => ({ ...row, asOf }));
  const institution = await context.institution();
  const run = async (isDryRun: boolean) => {
    const results = await importRows(institution, dated, {
      against,
      key: key || undefined,
      isDryRun,
    });
    return withoutRefusal(results, (i) => `${list}[${i}].`);
  };
  const checked = await run(true);
  if (dryRun) return checked.map((one) => ({ ...one, status: BankStatus.OK }));
  return (await run(false)).map((one) => ({ ...one, status: statusOfWrite(one) }));
}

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
  contracts: readonly Contract[],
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
    amount: signedIn(`${prefix}amount`, request.amount),
    start: parseDay(`${prefix}start_day`, request.startDay, true),
    maturity: dayIn(`${prefix}until`, request.until),
    fixedRate: request.rate === '' ? undefined : parseRate(`${prefix}rate`, request.rate),
    isVariable: request.variable,
    renew: (request.renew || undefined) as Renewal | undefined,
    accrued: optionalNumberIn(`${prefix}accrued`, request.accrued),
    accruedFraction: request.accruedFraction,
    principal: optionalNumberIn(`${prefix}principal`, request.principal),
    posted: optionalNumberIn(`${prefix}posted`, request.posted),
    wasRenewed: answerIn('renewed', request.renewed),
    ...detailsIn(request, prefix),
  };
}

function runningAccountIn(request: ImportAccountRequest, prefix: string): RunningAccount {
  return {
    party: partyIn(`${prefix}customer`, request.customer),
    balance: signedIn(`${prefix}balance`, request.balance),
    limit: optionalNumberIn(`${prefix}limit`, request.limit),
    product: request.product || undefined,
    accrued: optionalNumberIn(`${prefix}accrued`, request.accrued),
    accruedFraction: request.accruedFraction,
    arrearsSince: dayIn(`${prefix}arrears_since_day`, request.arrearsSinceDay),
    ...detailsIn(request, prefix),
  };
}

function runningLineIn(request: ImportCreditLineRequest, prefix: string): RunningLine {
  return {
    party: partyIn(`${prefix}borrower`, request.borrower),
    number: request.loan,
    product: request.product,
    limit: numberIn(`${prefix}limit`, request.limit),
    margin: parseRate(`${prefix}margin`, request.margin || '0%'),
    dueDate: request.dueDay,
    principal: numberIn(`${prefix}principal`, request.principal),
    accrued: signedIn(`${prefix}accrued`, request.accrued || '0'),
    accruedFraction: request.accruedFraction,
    arrears: optionalNumberIn(`${prefix}arrears`, request.arrears),
    arrearsSince: dayIn(`${prefix}arrears_since_day`, request.arrearsSinceDay),
    fees: optionalNumberIn(`${prefix}fees`, request.fees),
  };
}

function detailsIn(
  { name, blocks }: { readonly name: string; readonly blocks?: ImportedBlocks | undefined },
  prefix: string,
): AccountDetails {
  return {
    name: name === '' ? undefined : parseName(`${prefix}name`, name),
    blocked: (blocks?.sides || undefined) as AccountDetails['blocked'],
    blockedAmount: optionalNumberIn(`${prefix}blocks.amount`, blocks?.amount ?? ''),
    blockReason: blocks?.reason || undefined,
    blockedUntil: dayIn(`${prefix}blocks.until_day`, blocks?.untilDay ?? ''),
  };
}

function signedIn(field: string, text: string): bigint {
  return text.startsWith('-') ? -numberIn(field, text.slice(1)) : numberIn(field, text);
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
    ...(request.accrued !== '' && {
      accrued: amount('accrued', request.accrued),
      accruedFraction: request.accruedFraction,
    }),
    ...(count > 0 && { count }),
    ...(request.sizedOver > 0 && { sizedOver: request.sizedOver }),
    ...(dueDay > 0 && { dayOfMonth: dueDay }),
    ...(interestFromDay !== '' && {
      interestFrom: parseDay(`${prefix}interest_from_day`, interestFromDay),
    }),
    ...(arrearsSinceDay !== '' && {
      arrearsSince: parseDay(`${prefix}arrears_since_day`, arrearsSinceDay),
    }),
  };
}
