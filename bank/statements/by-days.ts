import {
  type Account,
  AccountFlag,
  type AccountTransfer,
  availableOf,
  formatId,
  limitAccountId,
} from '../../client/index.ts';
import { type Day, firstOfMonth, formatDay, partsOf } from '../basics/dates.ts';
import { BankError } from '../basics/error.ts';
import { businessDay, dayOfBooking } from '../institution/calendar.ts';
import type { Institution } from '../institution/institution.ts';
import { datesOfLine, type LineDates, labelOf, withEffectiveValueDay } from './line.ts';
import { AccountNames } from './names.ts';
import { withoutLimit } from './overdraft-limit.ts';
import { partiesOf, type StatementParty, shownName } from './parties.ts';
import { businessDays } from './periods.ts';
import { balanceOf, otherOf, seenBy } from './rows.ts';

export interface StatementRequest {
  readonly accountId: bigint;
  /**
   * The first business day of the statement. Defaults to the 1st of the month of `to`, which
   * defaults to today. Both are inclusive.
   */
  readonly from?: Day | undefined;
  readonly to?: Day | undefined;
  /** Maximum number of lines on the page. */
  readonly limit: number;
  /** The pagination cursor: the previous page's `next`. */
  readonly after?: bigint | undefined;
}

export interface StatementLine extends LineDates {
  readonly transfer: AccountTransfer;
  /** The amount in minor units. Credits are positive. */
  readonly amount: bigint;
  /** The balance after this line. */
  readonly balance: bigint;
  /**
   * A readable label for a booking that the bank made, such as "Interest". Null for other
   * transfers.
   */
  readonly description: string | null;
  readonly other: StatementParty;
}

/**
 * A page of a customer's account statement. It lists only transfers that moved money. The overdraft
 * limit is included in `available`, but in no other balance.
 */
export interface CustomerStatement {
  readonly name: string | null;
  readonly from: Day;
  readonly to: Day;
  /** True if the period's last day is closed, so that no more lines can be added. */
  readonly isFinal: boolean;
  /**
   * The opening balance of the whole period. Like `closing`, `available` and `overdraftLimit`, it
   * is the same on every page.
   */
  readonly opening: bigint;
  readonly closing: bigint;
  readonly available: bigint;
  readonly overdraftLimit: bigint;
  readonly lines: readonly StatementLine[];
  /** The cursor to pass as `after` for the next page, or null on the last page. */
  readonly next: bigint | null;
}

/**
 * Returns a page of an account's statement for a range of business days, as `evenkeel statement`
 * prints it.
 */
export async function readStatement(
  institution: Institution,
  request: StatementRequest,
): Promise<CustomerStatement> {
  const { client } = institution;
  const [account, limitAccount] = await accountsOf(institution, request.accountId);
  const { today } = await institution.present();
  const [from, to] = periodOf(institution, today, request);
  const period = await businessDays(institution, account, today, from, to);
  async function* moving(): AsyncGenerator<AccountTransfer, void, undefined> {
    let left = request.limit + 1;
    for await (const row of period.rows({
      balances: true,
      notes: true,
      from: (request.after ?? 0n) + 1n,
    })) {
      if (seenBy(account.id, row).change === 0n || otherOf(account, row) === limitAccount?.id)
        continue;
      yield row;
      left -= 1;
      if (left === 0) return;
    }
  }
  const whole = { period, rows: moving(), limit: async () => 0n };
  const shown =
    limitAccount === undefined
      ? whole
      : withoutLimit(
          client,
          whole,
          limitAccount,
          await businessDays(institution, limitAccount, today, from, to),
        );
  const found = await Array.fromAsync(shown.rows);
  const rows = found.slice(0, request.limit);
  const names = new AccountNames(client, true);
  await names.read([
    account.id,
    ...rows.flatMap((row) => (labelOf(row) ? [] : otherOf(account, row))),
  ]);
  const lines: StatementLine[] = [];
  for (const transfer of rows) {
    const { change, balance, isDebit } = seenBy(account.id, transfer);
    const day = await dayOfBooking(
      institution,
      institution.unitOf(account.id),
      transfer.bookedTimestamp,
      today,
    );
    const { bookedTimestamp: booked } = transfer;
    const dated = withEffectiveValueDay(transfer, booked, account.id, limitAccount?.timestamp);
    const dates = datesOfLine(dated, booked, day, institution.firstDay);
    const { other } = partiesOf(transfer, !isDebit, names);
    lines.push({
      ...dates,
      transfer,
      amount: change,
      balance,
      description: labelOf(transfer),
      other,
    });
  }
  const [opening, closing, overdraftLimit] = await Promise.all([
    shown.period.opening(),
    shown.period.closing(),
    shown.limit(),
  ]);
  return {
    name: shownName(names.namesOf(account.id)),
    from,
    to,
    isFinal: to < today,
    opening: balanceOf(opening),
    closing: balanceOf(closing),
    available: availableOf({
      ...closing,
      creditsPosted: closing.creditsPosted + overdraftLimit,
      flags: to < today ? 0 : account.flags,
    }),
    overdraftLimit,
    lines,
    next: found.length > rows.length ? rows.at(-1)!.bookedTimestamp : null,
  };
}

/** Returns a customer's account, and the account that funds its overdraft limit, if any. */
async function accountsOf(
  { client, ledger }: Institution,
  id: bigint,
): Promise<[Account, Account | undefined]> {
  const found = (await client.lookupAccounts([id, limitAccountId(id)])).filter(
    (one) => one.ledger === ledger.number,
  );
  const account = found.find((one) => one.id === id);
  if (account === undefined)
    throw new BankError(
      'account_unknown',
      `account_id: ${ledger.currency} has no account ${formatId(id)}; check the id`,
    );
  if (account.flags & AccountFlag.spread)
    throw new BankError(
      'bad_input',
      "account_id: a spread account does not belong to a customer; 'evenkeel statement' lists its transfers",
    );
  return [account, found.find((one) => one.id !== id)];
}

function periodOf(
  institution: Institution,
  today: Day,
  request: StatementRequest,
): [from: Day, to: Day] {
  const [{ firstDay }, present] = [institution, businessDay(institution, today)];
  const to = Math.min(request.to ?? present, present);
  const { year, month } = partsOf(to);
  const from = Math.max(request.from ?? firstOfMonth(year, month), firstDay);
  if (from <= to) return [from, to];
  throw new BankError(
    'bad_input',
    `from_day: the period is outside the business days ${formatDay(firstDay)} to ${formatDay(present)}`,
  );
}
