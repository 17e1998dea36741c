import { inParallel } from '../../bank/basics/in-parallel.ts';
import { namesOf } from '../../bank/index.ts';
import { dayOfBooking } from '../../bank/institution/calendar.ts';
import { type Dates, datesOfLine, wordsOf } from '../../bank/statements/line.ts';
import { type Directory, partiesOf, shownName } from '../../bank/statements/parties.ts';
import {
  type Account,
  AccountFlag,
  type AccountTransfer,
  type Balances,
  currencyOf,
  type EvenkeelClient,
  type Ledger,
  TransferFlag,
} from '../../client/index.ts';
import { printLine, printTable } from '../terminal/output.ts';
import { formatId } from '../terminal/parse.ts';
import { amountText, pendingTexts } from '../terminal/show.ts';
import { cellText } from '../terminal/text.ts';
import type { Calendar, NamedPeriod } from './calendar.ts';
import { inChunks } from './noted-rows.ts';
import { ifReadable } from './readable.ts';

export interface Statement {
  readonly account: Account;
  readonly ledger: Ledger;
  readonly calendar: Calendar | null;
  readonly period: NamedPeriod;
  /** These move money, and have their notes and balances. */
  readonly rows: AsyncIterable<AccountTransfer>;
  /** Says which lines were left out, if any. The others then don't add up to the closing balance. */
  readonly only: string | null;
  /** The statement has only the latest lines of the period, and begins with the first of them. */
  readonly isCut: boolean;
  /** Gives the overdraft limit at the end of the period, if the account can have one. */
  readonly limit?: () => Promise<bigint>;
}

const NAMES_AT_ONCE = 16;
const HEADER = ['booked', 'value date', 'amount', 'balance', 'reference', 'other party', 'text'];
const AMOUNT_COLUMNS = [2, 3];

/** Reads the names of a ledger's accounts, each once. */
export class AccountNames implements Directory {
  readonly isInstitution: boolean;
  readonly #names = new Map<bigint, readonly string[]>();
  readonly #client: EvenkeelClient;
  readonly #ledger: number;
  #isReadable = true;

  constructor(client: EvenkeelClient, ledger: number, calendar: Calendar | null) {
    // A ledger whose calendar can't be read may be one.
    this.isInstitution = calendar !== 'utc';
    this.#client = client;
    this.#ledger = ledger;
  }

  /** Gives none for an account that was not read. */
  readonly namesOf = (accountId: bigint): readonly string[] => this.#names.get(accountId) ?? [];

  async read(ids: readonly bigint[], timeoutMs?: number): Promise<true> {
    const unknown = [...new Set(ids)].filter((id) => !this.#names.has(id));
    await inParallel(unknown, NAMES_AT_ONCE, async (id) => {
      const found = await namesOf(this.#client, id, { timeoutMs });
      this.#names.set(
        id,
        found.flatMap(({ name }) => name ?? []),
      );
    });
    return true;
  }

  /** Warns once if the names can't be read, and asks no more. */
  async tryToRead(ids: readonly bigint[]): Promise<void> {
    if (!this.#isReadable) return;
    const read = (timeoutMs: number) => this.read(ids, timeoutMs);
    const what = "what the accounts' numbers are";
    this.#isReadable = (await ifReadable(this.#client, this.#ledger, what, read)) !== null;
  }
}

/** Gives the days of a row as text, in UTC where there are no business days. */
export async function datesOf(
  calendar: Calendar | null,
  account: Account,
  row: AccountTransfer,
): Promise<Dates> {
  if (calendar === null || calendar === 'utc')
    return datesOfLine(row, row.bookedTimestamp, null, 0);
  const { institution, today } = calendar;
  // A spread account's transfer is booked in the unit of the other account.
  const isSpread = (account.flags & AccountFlag.spread) !== 0;
  const unit = institution.unitOf(isSpread ? otherOf(account, row) : account.id);
  const businessDay = await dayOfBooking(institution, unit, row.bookedTimestamp, today);
  return datesOfLine(row, row.bookedTimestamp, businessDay, institution.firstDay);
}

export function otherOf({ id }: Account, row: AccountTransfer): bigint {
  return row.debitAccountId === id ? row.creditAccountId : row.debitAccountId;
}

export function balanceOf({ creditsPosted, debitsPosted }: Balances): bigint {
  return creditsPosted - debitsPosted;
}

/** Users' texts come last in a line, so that none can push an amount aside or pass for one. */
export async function printStatement(
  client: EvenkeelClient,
  { account, ledger, calendar, period, rows, only, isCut, limit }: Statement,
  signal: AbortSignal,
): Promise<void> {
  const amount = (minor: bigint) => amountText({ ledgers: [ledger] }, ledger.number, minor);
  const names = new AccountNames(client, ledger.number, calendar);
  await names.tryToRead([account.id]);
  const chunks = inChunks(rows);
  let next = await chunks.next();
  const first = next.done ? undefined : next.value[0]!;
  const seen = first && (only === null || isCut) ? seenBy(account.id, first) : null;
  const opening = seen === null ? balanceOf(await period.opening()) : seen.balance - seen.change;
  const from = first && isCut ? (await datesOf(calendar, account, first)).bookingDay : period.from;
  const head = [
    `Account          ${shownName(names.namesOf(account.id)) ?? formatId(account.id)}`,
    `Currency         ${currencyOf(ledger)}`,
    `Period           ${from} to ${period.to}${isCut ? ', latest bookings only' : ''}`,
    ...(only === null ? [] : [`Only             ${only}`]),
    `Opening balance  ${amount(opening)}`,
  ];
  await printLine(`${head.join('\n')}\n`, signal);

  let closing = opening;
  async function* lines(): AsyncGenerator<string[], void, undefined> {
    for (; !next.done; next = await chunks.next()) {
      const chunk = next.value;
      await names.tryToRead(chunk.flatMap((row) => (wordsOf(row) ? [] : otherOf(account, row))));
      for (const row of chunk) {
        const { bookingDay, valueDay } = await datesOf(calendar, account, row);
        const { change, balance, isDebit } = seenBy(account.id, row);
        closing = balance;
        const texts = textsOf(row, !isDebit, names).map(cellText);
        yield [bookingDay, valueDay, amount(change), amount(balance), ...texts];
      }
    }
  }
  if (first === undefined) await printLine('No bookings.', signal);
  else await printTable(HEADER, lines(), signal, AMOUNT_COLUMNS);

  const end = await period.closing();
  // Without a filter the lines decide, since more may have been booked after they were read.
  if (only !== null) closing = balanceOf(end);
  const lent = (await limit?.()) ?? 0n;
  const beside = [
    ...(lent > 0n ? [`overdraft limit ${amount(lent)}`] : []),
    ...pendingTexts(end, amount),
  ];
  const more = beside.length === 0 ? '' : ` (${beside.join(', ')})`;
  await printLine(`\nClosing balance  ${amount(closing)}${more}`, signal);
}

/** Gives the reference, the other party and the text of a line. */
function textsOf(row: AccountTransfer, isCredit: boolean, names: Directory): string[] {
  const { reference = '', text, erased, archived } = row.note ?? {};
  const words = wordsOf(row);
  const { name, number, accountId } = partiesOf(row, isCredit, names).other;
  const party = [name, number].filter(Boolean).join(', ');
  return [
    reference,
    party || (words === null && accountId !== null ? formatId(accountId) : ''),
    [words, erased ? '(note erased)' : archived ? '(note archived)' : text]
      .filter(Boolean)
      .join(': '),
  ];
}

/** Gives the transfer from the account's side, where credits are positive and debits negative. */
export function seenBy(accountId: bigint, transfer: AccountTransfer) {
  const isDebit = transfer.debitAccountId === accountId;
  const signed = isDebit ? -transfer.amount : transfer.amount;
  const unposted = TransferFlag.pending | TransferFlag.voidPendingTransfer;
  const { balances } = transfer;
  return {
    isDebit,
    /** The amount that the transfer added to credits - debits posted. */
    change: (transfer.flags & unposted) === 0 ? signed : 0n,
    /** The credits - debits posted after the transfer. */
    balance: balances === undefined ? 0n : balances.creditsPosted - balances.debitsPosted,
    /** The credits - debits pending after the transfer. */
    pending: balances === undefined ? 0n : balances.creditsPending - balances.debitsPending,
  };
}
