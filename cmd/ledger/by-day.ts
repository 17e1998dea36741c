import { BankError, type Day, formatDay, Institution } from '../../bank/index.ts';
import { lastMomentOf } from '../../bank/institution/calendar.ts';
import {
  type Account,
  AccountFlag,
  type AccountTransfer,
  type AccountTransfersQuery,
  type Balances,
  type EvenkeelClient,
  TransferFlag,
} from '../../client/index.ts';

const NOTHING: Balances = {
  debitsPosted: 0n,
  creditsPosted: 0n,
  debitsPending: 0n,
  creditsPending: 0n,
};

/** Gives an account's balances at the end of a closed business day. */
export async function balancesOn(
  client: EvenkeelClient,
  account: Account,
  day: Day,
): Promise<Balances> {
  return closingBalances(await institutionWith(client, account), account, day);
}

/**
 * Gives an account's transfers of a closed business day, or those of the open one so far. The
 * result comes once the day is known to be one of these.
 */
export async function statementOn(
  client: EvenkeelClient,
  account: Account,
  day: Day,
  query: AccountTransfersQuery,
): Promise<AsyncIterable<AccountTransfer>> {
  const institution = await institutionWith(client, account);
  const isOpen = day === (await institution.today());
  const units = isSpread(account) ? institution.units : [institution.unitOf(account.id)];
  const spans = new Map<number, Span>();
  for (const unit of units) {
    const to = isOpen
      ? (lastMomentOf(institution, day) ?? NEVER)
      : await institution.diary.cutOf(day, unit);
    spans.set(unit, { from: (await institution.startOf(day, unit)) + 1n, to });
  }
  const from = [...spans.values()].reduce((a, b) => (b.from < a ? b.from : a), NEVER);
  const to = [...spans.values()].reduce((a, b) => (b.to > a ? b.to : a), 0n);
  const range = to === NEVER ? { from } : { from, to };

  async function* rows(): AsyncGenerator<AccountTransfer, void, undefined> {
    // A date that was missed shares its cut with the day before, and so has no transfers.
    if (from > to) return;
    if (!isSpread(account)) {
      yield* client.statement(account.id, { ...query, ...range });
      return;
    }
    let balances =
      day > institution.firstDay ? await closingBalances(institution, account, day - 1) : NOTHING;
    for await (const row of client.statement(account.id, range)) {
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
  return rows();
}

/** A unit booked a day's transfers within these times, both included. */
interface Span {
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
  throw new BankError('institution_unknown', `--day: ledger ${account.ledger} is no institution`);
}

/** Each unit has a part of a spread account, and was cut at a time of its own. */
async function closingBalances(
  institution: Institution,
  account: Account,
  day: Day,
): Promise<Balances> {
  const { client, diary, units } = institution;
  if (!isSpread(account)) {
    const at = await diary.cutOf(day, institution.unitOf(account.id));
    if (at >= account.timestamp) return sum([await client.accountBalance(account.id, at)]);
    throw new BankError(
      'bad_input',
      `--day: the account was made after ${formatDay(day)}; take a later day`,
    );
  }
  const { ledger, code } = account;
  const parts = await Promise.all(
    units.map(async (unit) => {
      const at = await diary.cutOf(day, unit);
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

/** A reservation that expires leaves no row, so only what is posted can be followed. */
function posted(before: Balances, { flags, amount }: AccountTransfer, isDebit: boolean): Balances {
  const isPosted = (flags & (TransferFlag.pending | TransferFlag.voidPendingTransfer)) === 0;
  return {
    ...NOTHING,
    debitsPosted: before.debitsPosted + (isPosted && isDebit ? amount : 0n),
    creditsPosted: before.creditsPosted + (isPosted && !isDebit ? amount : 0n),
  };
}
