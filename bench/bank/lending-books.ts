import { inParallel } from '../../bank/basics/in-parallel.ts';
import {
  type Day,
  formatDay,
  type Institution,
  type Loan,
  loanBook,
  type Standing,
  standingOf,
  TransferCode,
} from '../../bank/index.ts';
import { formatAmount } from '../../client/index.ts';
import { HOUSEHOLDS_AT_ONCE, type Lending } from './lending.ts';

/** The demo's statistics on instalment loans. Amounts are formatted, as in `1,234.50`. */
export interface LendingStats {
  readonly borrowers: number;
  readonly loans: number;
  readonly collections: number;
  readonly refused_draws: number;
  readonly new_terms: number;
  readonly late_charges: string;
  readonly waived: string;
  /** An example loan: the first car loan, whose borrower pays on time. */
  readonly car: Record<'price' | 'down' | 'rent' | 'balloon' | 'owed', string>;
  /** The loan with the most days past due. */
  readonly arrears: { borrower: string; loan: number; days_past_due: number; due: string };
  readonly write_offs: { loans: number; amount: string; recovered: string };
  /** All loans, including credit lines, grouped by days past due. */
  readonly loan_book: readonly {
    from_days: number;
    to_days: number | null;
    loans: number;
    principal: string;
    due: string;
  }[];
}

/**
 * Reads the instalment loans from the ledger. Returns the report's statistics, and CSV lines to
 * compare with the output of instalments.py.
 */
export async function readLending(
  institution: Institution,
  lending: Lending,
): Promise<{ lines: string[]; stats: LendingStats }> {
  const { households, refused, writeOffs } = lending;
  const today = await institution.today();
  const standings = new Map<Loan, Standing>();
  const lines = [...refused, ...lending.refusedChanges, ...writeOffs];
  await inParallel(households, HOUSEHOLDS_AT_ONCE, async (household) => {
    const loans = household.loans.map(({ number }) => lending.loanOf(household, number));
    for (const loan of loans) {
      const standing = await standingOf(loan);
      standings.set(loan, standing);
      lines.push(...linesOf(loan, standing));
    }
    const collections = await collectionsOf(loans, today);
    lines.push(...collections, `current,${household.party},${standings.get(loans[0]!)!.current}`);
  });
  const text = (minor: bigint) => formatAmount(minor, institution.ledger.scale);
  const car = standings.get(lending.loanOf(households[0]!, 1))!;
  const { agreement, instalments, drawn } = car.schedule!;
  const [late, { daysPastDue, due }] = [...standings].reduce((a, b) =>
    b[1].daysPastDue > a[1].daysPastDue ? b : a,
  );
  const changes = [...standings.values()]
    .flatMap(({ schedule }) => schedule!.changes)
    .filter(({ isUndone }) => !isUndone);
  const sumOf = (kind: string) =>
    changes.reduce((sum, one) => sum + (one.kind === kind ? one.amount! : 0n), 0n);
  const lost = sumOf('write-off');
  const { bands, writtenOff } = await loanBook(institution);
  const stats = {
    borrowers: households.length,
    loans: standings.size,
    collections: lines.filter((line) => line.startsWith('collection,')).length,
    refused_draws: refused.length,
    new_terms: changes.filter(({ kind }) => kind === 'new terms').length,
    late_charges: text(
      [...standings.values()].reduce((sum, { schedule }) => sum + schedule!.lateCharges, 0n),
    ),
    waived: text(sumOf('waiver')),
    car: {
      price: text(drawn!.amount + drawn!.amount / 9n),
      down: text(drawn!.amount / 9n),
      rent: text(instalments[0]!.principal + instalments[0]!.interest),
      balloon: text(agreement.balloon),
      owed: text(car.owed),
    },
    arrears: {
      borrower: `${late.party}`,
      loan: late.number,
      days_past_due: daysPastDue,
      due: text(due),
    },
    write_offs: {
      loans: writtenOff.loans,
      amount: text(lost),
      recovered: text(lost - writtenOff.claims),
    },
    loan_book: bands.map((band) => ({
      from_days: band.fromDays,
      to_days: band.toDays,
      loans: band.loans,
      principal: text(band.principal),
      due: text(band.due),
    })),
  };
  return { lines, stats };
}

/**
 * Returns one loan's CSV lines in the format of instalments.py. In the `loan` line, interest and
 * principal are account balances, while fees come from the schedule, because penalty interest may
 * not be booked yet.
 */
function linesOf({ party, number }: Loan, standing: Standing): string[] {
  const { fees, interest, principal, owed, daysPastDue, claim, schedule } = standing;
  const line = (kind: string, ...fields: unknown[]) => [kind, party, number, ...fields].join();
  const payments = schedule!.payments.map((one) =>
    line('payment', formatDay(one.day), one.amount, one.fees, one.interest, one.principal),
  );
  if (claim !== null) return [...payments, line('claim', claim + fees + interest + principal)];
  return [
    ...payments,
    line('loan', schedule!.owed.fees, interest, principal, owed, daysPastDue, schedule!.suspended),
    ...schedule!.instalments
      .filter(({ due }) => due <= schedule!.lastDue)
      .map((one) => line('instalment', formatDay(one.due), one.interest, one.principal)),
  ];
}

/**
 * Returns a CSV line for each loan and day with the sum that was collected automatically from the
 * current account. It reads the transfers themselves, so it does not depend on the loans'
 * schedules.
 */
async function collectionsOf(loans: readonly Loan[], today: Day): Promise<string[]> {
  const [{ institution, unit, party }] = loans as [Loan];
  const { client, controlRecords, firstDay } = institution;
  const sums = new Map<string, bigint>();
  const query = { code: TransferCode.payment };
  for (const loan of loans.filter(Boolean))
    for (const debt of ['feesDue', 'interestDue', 'principal'] as const)
      for await (const row of client.statement(loan.account(debt), query)) {
        if (row.userData128 !== 0n) continue;
        const day = formatDay(await controlRecords.dayOf(unit, row.timestamp, firstDay, today));
        const key = `collection,${party},${loan.number},${day}`;
        sums.set(key, (sums.get(key) ?? 0n) + row.amount);
      }
  return [...sums].map((entry) => entry.join());
}
