import {
  type Account,
  AccountFlag,
  type AccountTransfer,
  type AccountTransfersQuery,
  type Balances,
  type EvenkeelClient,
  TransferFlag,
} from '../../client/index.ts';
import { type Day, formatDay } from '../basics/dates.ts';
import { BankError } from '../basics/error.ts';
import { lastMomentOf } from '../institution/calendar.ts';
import { Institution } from '../institution/institution.ts';

const NOTHING: Balances = {
  debitsPosted: 0n,
  creditsPosted: 0n,
  debitsPending: 0n,
  creditsPending: 0n,
};

/** Returns an account's balances at the end of a closed business day. */
export async function balancesOn(
  client: EvenkeelClient,
  account: Account,
  day: Day,
): Promise<Balances> {
  return closingBalances(await institutionWith(client, account), account, day);
}

type Query = AccountTransfersQuery & { readonly limit?: number };

/** A period of an account's history: its transfers, and its opening and closing balances. */
export interface StatementPeriod {
  readonly rows: (query: Query) => AsyncIterable<AccountTransfer>;
  readonly opening: () => Promise<Balances>;
  readonly closing: () => Promise<Balances>;
}

/** Returns the period of an account's history between 2 ledger timestamps, both inclusive. */
export function periodOfTimes(
  client: EvenkeelClient,
  { id, timestamp }: Account,
  range: Pick<Query, 'from' | 'to'>,
): StatementPeriod {
  const at = (time: bigint) =>
    time < timestamp ? Promise.resolve(NOTHING) : client.accountBalance(id, time);
  return {
    rows: (query) => {
      const isLater = (query.from ?? 0n) > (range.from ?? 0n);
      return client.statement(id, { ...query, ...range, ...(isLater && { from: query.from! }) });
    },
    opening: () => at((range.from ?? 1n) - 1n),
    closing: () => (range.to === undefined ? client.accountBalance(id) : at(range.to)),
  };
}

/**
 * Returns the period of an account's history from business day `first` to `last`, both of which
 * must have begun. `today` is the open business day.
 */
export async function businessDays(
  institution: Institution,
  account: Account,
  today: Day,
  first: Day,
  last: Day,
): Promise<StatementPeriod> {
  const { client, controlRecords, firstDay } = institution;
  const endOf = async (day: Day, unit: number) => {
    if (day < firstDay) return 0n;
    return day < today
      ? controlRecords.cutOf(day, unit)
      : (lastMomentOf(institution, day) ?? NEVER);
  };
  const units = isSpread(account) ? institution.units : [institution.unitOf(account.id)];
  const spans = new Map<number, UnitRange>();
  for (const unit of units)
    spans.set(unit, { from: (await endOf(first - 1, unit)) + 1n, to: await endOf(last, unit) });
  const from = [...spans.values()].reduce((a, b) => (b.from < a ? b.from : a), NEVER);
  const to = [...spans.values()].reduce((a, b) => (b.to > a ? b.to : a), 0n);
  const times = periodOfTimes(client, account, to === NEVER ? { from } : { from, to });
  // Each unit has its own cut-off for a closed day, but an open day ends at midnight for all.
  const balancesAt = (day: Day, otherwise: () => Promise<Balances>) => () =>
    isSpread(account) && day >= firstDay && day < today
      ? closingBalances(institution, account, day)
      : otherwise();
  const opening = balancesAt(first - 1, times.opening);

  async function* spreadRows(query: Query): AsyncGenerator<AccountTransfer, void, undefined> {
    let balances = await opening();
    for await (const row of times.rows({})) {
      const isDebit = row.debitAccountId === account.id;
      const span = spans.get(
        institution.unitOf(isDebit ? row.creditAccountId : row.debitAccountId),
      )!;
      if (row.bookedTimestamp < span.from || row.bookedTimestamp > span.to) continue;
      balances = posted(balances, row, isDebit);
      const side = isDebit ? 'debits' : 'credits';
      if ((query.side ?? side) === side && (query.code ?? row.code) === row.code)
        yield { ...row, balances };
    }
  }
  async function* rows(query: Query): AsyncGenerator<AccountTransfer, void, undefined> {
    // An overdue date that shares its cut-off with the day before has no transfers.
    if (from > to) return;
    if (!isSpread(account)) yield* times.rows(query);
    else if (!query.reversed) yield* spreadRows(query);
    else {
      const latest: AccountTransfer[] = [];
      for await (const row of spreadRows(query))
        if (latest.push(row) > (query.limit ?? Infinity)) latest.shift();
      yield* latest.reverse();
    }
  }
  return { rows, opening, closing: balancesAt(last, times.closing) };
}

/** The inclusive range of timestamps that a statement's period covers in one unit. */
interface UnitRange {
  readonly from: bigint;
  readonly to: bigint;
}

const NEVER = 2n ** 64n;

function isSpread({ flags }: Account): boolean {
  return (flags & AccountFlag.spread) !== 0;
}

async function institutionWith(client: EvenkeelClient, account: Account): Promise<Institution> {
  const ledger = (await client.ledgers()).find(({ number }) => number === account.ledger);
  if (ledger !== undefined) return Institution.load(client, ledger);
  throw new BankError('institution_unknown', `--day: ledger ${account.ledger} is not a bank`);
}

/**
 * Returns an account's balances at the end of a closed day. An account that is sharded over all
 * units is summed over them, each at its own cut-off.
 */
async function closingBalances(
  institution: Institution,
  account: Account,
  day: Day,
): Promise<Balances> {
  const { client, controlRecords, units } = institution;
  if (!isSpread(account)) {
    const at = await controlRecords.cutOf(day, institution.unitOf(account.id));
    if (at >= account.timestamp) return sum([await client.accountBalance(account.id, at)]);
    throw new BankError(
      'bad_input',
      `--day: the account was made after ${formatDay(day)}; take a later day`,
    );
  }
  const { ledger, code } = account;
  const parts = await Promise.all(
    units.map(async (unit) => {
      const at = await controlRecords.cutOf(day, unit);
      for await (const part of client.queryAccounts({ unit, at, ledger, code }))
        if (part.id === account.id) return part;
      return NOTHING;
    }),
  );
  return sum(parts);
}

function sum(parts: readonly Balances[]): Balances {
  const of = (field: keyof Balances) => parts.reduce((all, part) => all + part[field], 0n);
  return {
    debitsPosted: of('debitsPosted'),
    creditsPosted: of('creditsPosted'),
    debitsPending: of('debitsPending'),
    creditsPending: of('creditsPending'),
  };
}

/**
 * Applies a transfer to running balances. Only posted amounts are tracked, because a hold's expiry
 * doesn't appear in the statement.
 */
function posted(before: Balances, { flags, amount }: AccountTransfer, isDebit: boolean): Balances {
  const isPosted = (flags & (TransferFlag.pending | TransferFlag.voidPendingTransfer)) === 0;
  return {
    ...NOTHING,
    debitsPosted: before.debitsPosted + (isPosted && isDebit ? amount : 0n),
    creditsPosted: before.creditsPosted + (isPosted && !isDebit ? amount : 0n),
  };
}
