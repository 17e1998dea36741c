import type { Transfer } from '../../client/index.ts';
import {
  BorrowerCode,
  LaterBorrowerCode,
  LaterOwnCode,
  NameCode,
  OverdraftCode,
  OwnCode,
  TransferCode,
} from '../basics/chart.ts';
import { BankError } from '../basics/error.ts';
import { type ControlEntry, pageKey } from '../control-records/entries.ts';
import { recordsIn } from '../control-records/records.ts';
import { CODE_ROLES, type CodeRole, codesIn } from '../interest/deposit-product.ts';
import type { Terms } from '../interest/terms.ts';
import type { Institution } from './institution.ts';

/**
 * The classes of codes in the chart of accounts. The index is stored, so add new ones only at the
 * end.
 */
export const CODE_CLASSES = ['asset', 'liability', 'equity', 'income', 'expense', 'memo'] as const;
export type CodeClass = (typeof CODE_CLASSES)[number];

export interface ChartCode {
  readonly code: number;
  /**
   * The account code's display name. Empty if it was erased: it is stored as a transfer's
   * remittance text, which can be.
   */
  readonly name: string;
  readonly class: CodeClass;
}

/** An institution's chart of accounts, by code. */
export type Chart = ReadonlyMap<number, ChartCode>;

const BANK_CODES = {
  ...OwnCode,
  ...BorrowerCode,
  ...NameCode,
  ...LaterOwnCode,
  ...LaterBorrowerCode,
  ...OverdraftCode,
};
const BANK_NAMES: Readonly<Record<keyof typeof BANK_CODES, readonly [string, CodeClass]>> = {
  cash: ['Cash', 'asset'],
  principal: ['Loans to customers', 'asset'],
  interestDue: ['Interest due', 'asset'],
  feesDue: ['Fees due', 'asset'],
  overdraftInterest: ['Overdraft interest due', 'asset'],
  overdrawn: ['Overdrawn accounts', 'asset'],
  overdraftLimit: ['Overdraft limits', 'memo'],
  accrued: ['Accrued interest', 'asset'],
  corrections: ['Corrections in transit', 'asset'],
  current: ['Current accounts', 'liability'],
  interestIncome: ['Interest income', 'income'],
  feeIncome: ['Fee income', 'income'],
  recoveries: ['Recoveries', 'income'],
  losses: ['Loan losses', 'expense'],
  undrawn: ['Undrawn credit lines', 'memo'],
  overLimit: ['Drawn above the limit', 'memo'],
  granted: ['Credit lines, contra', 'memo'],
  overdue: ['Due and unpaid', 'memo'],
  writtenOff: ['Claims written off', 'memo'],
  suspense: ['Interest in suspense', 'asset'],
  ownTerms: ['Loans with changed terms or without accrual', 'memo'],
  arrearsContra: ['Arrears and claims, contra', 'memo'],
  diary: ['Control records', 'memo'],
  diaryContra: ['Control records, contra', 'memo'],
  names: ['Account names', 'memo'],
  namesContra: ['Account names, contra', 'memo'],
};

/**
 * The built-in account codes. An institution may rename them, but not change their classes, except
 * those of overdrafts.
 */
export const BANK_CHART: Chart = new Map(
  Object.entries(BANK_NAMES).map(([key, [name, codeClass]]) => {
    const code = BANK_CODES[key as keyof typeof BANK_CODES];
    return [code, { code, name, class: codeClass }];
  }),
);

/**
 * Built-in account codes that later releases added. An older chart of accounts may already use
 * these numbers with another class, so validation accepts any class for them.
 */
export const NEWER_CODES: readonly number[] = [
  LaterBorrowerCode.suspense,
  LaterBorrowerCode.ownTerms,
  ...Object.values(OverdraftCode),
];

/**
 * The built-in account codes for overdrafts. An institution's chart or deposit product may give
 * them another class.
 */
export const OVERDRAFT_CODES: readonly number[] = Object.values(OverdraftCode);

/** Whether `code` is a built-in account code whose class no chart of accounts can change. */
export function isFixedCode(code: number): boolean {
  return BANK_CHART.has(code) && !OVERDRAFT_CODES.includes(code);
}

/**
 * Key (page) under which the chart of accounts is grouped in the bank's log of settings and closed
 * days. Other pages are numbered by business day, and none is this high, so earlier releases never
 * read it.
 */
const CHART_PAGE = 0xffff_ffff;
/** Maximum attempts to change the chart of accounts while others change it concurrently. */
const TRIES_MAX = 64;

/**
 * Reads the institution's current chart of accounts, including the built-in codes and those of
 * deposit products.
 */
export async function chartOf(institution: Institution): Promise<Chart> {
  const [entries, { terms }] = await Promise.all([entriesOf(institution), institution.present()]);
  return chartFrom(entries, terms);
}

/**
 * Throws `bad_input` if, with the new terms and chart, an account code of a deposit product would
 * have the wrong class.
 */
export async function assertClasses(
  institution: Institution,
  {
    terms,
    chart = [],
  }: { readonly terms: readonly Terms[]; readonly chart?: readonly ChartCode[] },
): Promise<void> {
  const all = [...terms, ...(await institution.present()).terms];
  if (codesIn(all).length === 0) return;
  const stored = await chartOf(institution);
  for (const [role, code] of codesIn(all))
    assertClass(role, chart.find((one) => one.code === code) ?? stored.get(code));
}

export function assertClass(role: CodeRole, charted: ChartCode | undefined): void {
  const needed = CODE_ROLES[role][1];
  if (charted === undefined || (charted.class === needed && !isFixedCode(charted.code))) return;
  const why = isFixedCode(charted.code)
    ? "is one of the bank's own codes"
    : `has the class ${charted.class} in the chart, and needs ${needed}`;
  throw new BankError('bad_input', `codes.${role}: ${charted.code} ${why}; take another code`);
}

/**
 * Stores those of the given account codes that are new or changed, all or none. Returns their
 * number.
 */
export async function storeChart(
  institution: Institution,
  wanted: readonly ChartCode[],
): Promise<number> {
  if (wanted.length === 0) return 0;
  let entered = 0;
  for (let tries = 0; tries < TRIES_MAX; tries += 1) {
    const entries = await entriesOf(institution);
    const chart = chartFrom(entries, []);
    const changed = wanted.filter(
      (one) => chart.get(one.code)?.name !== one.name || chart.get(one.code)?.class !== one.class,
    );
    if (changed.length === 0) return entered;
    // Stored ids derive from the name "the chart after …", so it must never change.
    const booked = await institution.controlRecords.enter(
      0,
      `the chart after ${entries.length}`,
      changed.map(chartEntry),
    );
    if (booked === 'created') return changed.length;
    // The client's own retry of a successful request also reports `exists`.
    if (booked === 'exists') entered = changed.length;
  }
  throw new BankError('refused', 'other callers kept changing the chart; try again');
}

function chartEntry({ code, name, class: codeClass }: ChartCode): ControlEntry {
  return {
    code: TransferCode.chart,
    page: CHART_PAGE,
    userData32: code,
    userData128: BigInt(CODE_CLASSES.indexOf(codeClass)),
    note: { text: name },
  };
}

async function entriesOf(institution: Institution): Promise<Transfer[]> {
  const { client, controlRecords, ledger } = institution;
  const rows = client.queryTransfers({
    unit: institution.unitOf(controlRecords.accountId),
    code: TransferCode.chart,
    userData64: pageKey(ledger.number, CHART_PAGE),
    notes: true,
  });
  return (await Array.fromAsync(rows)).filter(
    (row) => row.debitAccountId === controlRecords.accountId,
  );
}

/**
 * Builds the chart of accounts from the built-in codes, those of deposit products, and `entries`:
 * the transfers of 0 that store changes to the chart. A code's newest entry wins. Transfers that
 * another program made are ignored.
 */
function chartFrom(entries: readonly Transfer[], terms: readonly Terms[]): Chart {
  const chart = new Map(BANK_CHART);
  for (const [role, code] of codesIn(terms))
    chart.set(code, { code, name: CODE_ROLES[role][0], class: CODE_ROLES[role][1] });
  for (const { userData32: code, userData128, note } of recordsIn(entries)) {
    const builtIn = isFixedCode(code) ? BANK_CHART.get(code) : undefined;
    const codeClass = builtIn?.class ?? CODE_CLASSES[Number(userData128)];
    if (codeClass !== undefined)
      chart.set(code, { code, name: note?.text || (builtIn?.name ?? ''), class: codeClass });
  }
  return chart;
}
