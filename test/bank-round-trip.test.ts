// The demo bank, with overdrafts and blocks added, is exported by the month-end report and imported into
// another cluster. Both then live on without new orders.
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { inspect } from 'node:util';
import { expect, it } from 'vitest';
import { sum } from '../bank/basics/bigint.ts';
import {
  checkDay,
  closeDay,
  draw,
  formatDay,
  type Institution,
  listPositions,
  openAccount,
  openInstitution,
  openLoan,
  type Position,
  parseCharter,
  repay,
  setOverdraft,
  workDays,
} from '../bank/index.ts';
import { householdsOf } from '../bench/bank/households.ts';
import { Lending } from '../bench/bank/lending.ts';
import { charterOf, contractOf, FIRST_DAY, LIMIT, ordersOf, random } from '../bench/bank/plan.ts';
import { Savers } from '../bench/bank/savers.ts';
import { block, blockAccount, type EvenkeelClient, id } from '../client/index.ts';
import { commandsOn } from './bank-commands.ts';
import { MIGRATION, startBanks } from './bank-setup.ts';

const BORROWERS = Number(process.env.BORROWERS ?? 40);
const PLANNED_DAYS = 120;
/** The demo's deposit product whose interest compounds within bands. */
const BANDED = 21;
/** Its product of credit lines whose rate turns negative. */
const NEGATIVE = 3;
const DAYS_AFTER = 33;
const ROUNDING_CENTS = 10;
const [old, next] = [await startBanks(), await startBanks()];
const [onOld, onNext] = [commandsOn(old.addresses), commandsOn(next.addresses)];

async function open(client: EvenkeelClient, ledger: number, firstDay: number) {
  const { terms, ...charter } = charterOf(PLANNED_DAYS);
  const from = formatDay(firstDay);
  const isReplaced = (one: (typeof terms)[number]) =>
    terms.some(
      (other) => other.product === one.product && other.from > one.from && other.from <= from,
    );
  const current = terms
    .filter((one) => !isReplaced(one))
    .map((one) => ({ ...one, from: one.from < from ? from : one.from }));
  const file = {
    ...charter,
    name: `demo-${ledger}`,
    ledger,
    firstDay: from,
    terms: current,
    chart: [MIGRATION],
  };
  return (await openInstitution(client, parseCharter(file))).institution;
}

async function endDay(institution: Institution, day: number): Promise<void> {
  await closeDay([institution], { day, withMissed: false });
  await Array.fromAsync(workDays(institution));
}

/** Opens current accounts with overdrafts, and gives a day's payments, limit reductions and blocks on them. */
async function overdraftsOf(institution: Institution) {
  const { client, ledger } = institution;
  await client.createAccounts([blockAccount(ledger.number)]);
  const customers = await Array.fromAsync(Array.from({ length: 12 }).keys(), async (i) => {
    const party = BigInt(900_000 + i);
    const { accountId } = await openAccount(institution, { party, name: `GIRO${party}` });
    await setOverdraft(institution, { party, limit: 5_000_00n, product: 1 + (i % 4) });
    return { party, accountId };
  });
  return async (dayIndex: number) => {
    for (const [i, { party, accountId }] of customers.entries()) {
      const roll = random(`overdraft ${dayIndex} ${i}`, 40);
      const amount = BigInt(1 + random(`payment ${dayIndex} ${i}`, 1_500_00));
      const [from, to] =
        roll < 6 ? [accountId, institution.own('cash')] : [institution.own('cash'), accountId];
      if (roll < 8)
        await client.transfer({
          id: id(),
          debitAccountId: from,
          creditAccountId: to,
          amount,
          ledger: ledger.number,
          code: 99,
        });
      if (dayIndex === 25 && i < 4)
        await setOverdraft(institution, { party, limit: BigInt(i) * 100_00n });
      if (dayIndex === 40 && i === 5)
        await client.transfer(
          block({
            id: id(),
            accountId,
            ledger: ledger.number,
            sides: 'credits',
            reason: 'Estate, "open"',
          }),
        );
    }
  };
}

async function liveAsDemo(institution: Institution, days: number): Promise<void> {
  const loans = await Array.fromAsync(
    Array.from({ length: BORROWERS }).keys(),
    async (i) => (await openLoan(institution, { ...contractOf(i), limit: LIMIT })).loan,
  );
  const lending = new Lending(institution, householdsOf(BORROWERS, PLANNED_DAYS));
  await lending.open();
  const savers = new Savers(institution, BORROWERS, PLANNED_DAYS);
  const useOverdrafts = await overdraftsOf(institution);
  for (let i = 0; i < days; i += 1) {
    await Promise.all([
      lending.runDay(FIRST_DAY + i),
      savers.runDay(FIRST_DAY + i),
      useOverdrafts(i),
    ]);
    for (const { borrower, kind, amount } of ordersOf(i, BORROWERS))
      await (kind === 'draw' ? draw : repay)(loans[borrower]!, { id: id(), amount, paysIn: true });
    await endDay(institution, FIRST_DAY + i);
  }
}

/** Reads a day's whole report, and checks that it ties to the balance sheet. */
async function reportOf(institution: Institution, day: number): Promise<Position[]> {
  let page = await listPositions(institution, { day });
  const positions = [...page.positions];
  while (page.nextPageToken !== null) {
    page = await listPositions(institution, { pageToken: page.nextPageToken });
    positions.push(...page.positions);
  }
  expect(page.totals.length).toBeGreaterThan(6);
  expect(page.totals.filter((one) => one.listed + one.adjustment !== one.balanceSheet)).toEqual([]);
  return positions;
}

const nameOf = ({ party, kind, number }: Position) => `${party} ${kind} ${number}`;
const byName = (a: Position, b: Position) => nameOf(a).localeCompare(nameOf(b));

/** What a customer has or owes on a contract, whether or not its interest is booked yet. */
function figuresOf(positions: readonly Position[]): Record<string, object> {
  const entries = positions.map(
    ({ kind, party, number, name, balance, limit, rate, maturity, ...one }) => [
      `${party} ${kind} ${number}`,
      {
        name,
        balance,
        limit,
        rate,
        maturity,
        fees: one.fees,
        interest: one.interestDue + one.accrued,
        late: one.daysPastDue,
      },
    ],
  );
  return Object.fromEntries(entries);
}

/** Lists the amounts that differ by more than rounding, between positions at the same index. */
function beyondRounding(found: readonly Position[], expected: readonly Position[]): string[] {
  return found.flatMap((one, i) => {
    const other = expected[i]!;
    const differences = {
      balance: one.balance - other.balance,
      interest: one.interestDue + one.accrued - other.interestDue - other.accrued,
      fees: one.fees - other.fees,
    };
    return Object.entries(differences)
      .filter(([, cents]) => Math.abs(Number(cents)) > ROUNDING_CENTS)
      .map(([what, cents]) => `${nameOf(one)}: ${what} differs by ${cents}`);
  });
}

/**
 * Lists the customers whose money less debts differs by more than one day on other terms explains,
 * which is 0.1% of their loans.
 */
function otherNetWorths(found: readonly Position[], expected: readonly Position[]): string[] {
  const isLoan = ({ kind }: Position) => kind === 'credit_line' || kind === 'instalment_loan';
  const worthOf = (one: Position) => {
    const charges = one.interestDue + one.accrued + one.fees;
    if (one.kind === 'deposit') return one.balance + one.accrued;
    return (isLoan(one) ? -one.balance : one.balance) - charges;
  };
  return [...Map.groupBy(expected, ({ party }) => party)].flatMap(([party, was]) => {
    const is = found.filter((one) => one.party === party);
    const cents = sum(is.map(worthOf)) - sum(was.map(worthOf));
    const most =
      ROUNDING_CENTS + Number(sum(was.filter(isLoan).map(({ balance }) => balance))) / 1_000;
    if (Math.abs(Number(cents)) <= most) return [];
    return `${party} differs by ${cents}: ${inspect({ was, is }, { depth: 3, breakLength: Infinity })}`;
  });
}

it.each([
  ["a month's end", 62],
  ['a day in the middle of a month', 47],
])(
  'a bank that is exported at %s and imported has the same balances, and then the same interest',
  { timeout: 1_200_000 },
  async (_, days) => {
    const [ledger, day] = [7_000 + days, FIRST_DAY + days - 1];
    const source = await open(old.client, ledger, FIRST_DAY);
    await liveAsDemo(source, days);
    const exported = await reportOf(source, day);
    const folder = join(onOld.cwd, `${ledger}`);
    const csv = await onOld.ok(
      `report month-end --csv --institution ${ledger} --for-import`,
      folder,
    );
    expect(csv.trim().split('\n')).toHaveLength(exported.length + 1);

    const target = await open(next.client, ledger, day + 1);
    const files = {
      account: 'accounts',
      deposit: 'deposits',
      'loan --credit-lines': 'credit-lines',
      loan: 'loans',
    };
    for (const [command, file] of Object.entries(files)) {
      const [noun, ...flags] = command.split(' ');
      const line = `${noun} import --against 2990 --institution ${ledger} --json`;
      const result = await onNext.ok(line, ...flags, join(folder, `${file}.csv`));
      expect(JSON.parse(result)).toMatchObject({ existed: 0, ok: true });
    }

    // The customers of loans that the export has listed as not importable, and of negative interest, which an import pays at once.
    const inexact = new Set(
      exported
        .filter(
          (one) => one.notImported || (one.kind === 'credit_line' && one.product === NEGATIVE),
        )
        .map(({ party }) => party),
    );
    expect(existsSync(join(folder, 'not-imported.csv'))).toBe(
      exported.some((one) => one.notImported),
    );
    const isRounded = ({ kind, forImport, product }: Position) =>
      (kind === 'instalment_loan' && forImport.method === 'equal-principal') || product === BANDED;
    const rounded = new Set(exported.filter(isRounded).map(({ party }) => party));
    const grouped = (all: readonly Position[]) => {
      const {
        same = [],
        close = [],
        differing = [],
      } = Object.groupBy(all, ({ party }) =>
        inexact.has(party) ? 'differing' : rounded.has(party) ? 'close' : 'same',
      );
      return { same, close: close.toSorted(byName), differing };
    };
    const counts = Object.values(grouped(exported)).map(({ length }) => length);
    console.log('positions that go on exactly, to some cents, and differently:', counts);
    expect(counts[0]).toBeGreaterThan(exported.length / 2);
    expect(counts).not.toContain(0);
    for (let later = day + 1; later <= day + DAYS_AFTER; later += 1) {
      for (const institution of [source, target]) await endDay(institution, later);
      if (later > day + 1 && later < day + DAYS_AFTER) continue;
      const found = grouped(await reportOf(target, later));
      const expected = grouped(await reportOf(source, later));
      expect.soft(figuresOf(found.same)).toEqual(figuresOf(expected.same));
      expect.soft(found.close.map(nameOf)).toEqual(expected.close.map(nameOf));
      expect.soft(beyondRounding(found.close, expected.close)).toEqual([]);
      if (later === day + 1)
        expect.soft(otherNetWorths(found.differing, expected.differing)).toEqual([]);
      expect((await checkDay(target, later)).wrong).toEqual([]);
    }
    expect(figuresOf(await reportOf(source, day))).toEqual(figuresOf(exported));
  },
);
