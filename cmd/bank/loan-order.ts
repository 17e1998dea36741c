// Options and plumbing shared by the commands that look up a loan or book an order on it.

import type { Command } from 'commander';
import type { Institution, Loan } from '../../bank/index.ts';
import type { BankCalls, BankResponse, Ledger, Note } from '../../client/index.ts';
import { formatId, parseId } from '../../tools/terminal/parse.ts';
import { toJson } from '../../tools/terminal/show.ts';
import { withRetryHint } from '../cluster/bank-calls.ts';
import { type NoteFlags, noteFromFlags, withNote } from '../options/note.ts';
import { type LoanFlags, loanFields, loanFlagOf, loanOf, withBorrower } from './borrower-arg.ts';
import { moneyText, withInstitution } from './institutions.ts';

export interface OrderFlags extends LoanFlags, NoteFlags {
  readonly id?: string;
  readonly payIn?: true;
}

/**
 * The fields shared by all Bank service requests that change a loan. `id` is the idempotency key.
 */
export interface OrderArgs {
  readonly ledger: number;
  readonly borrower: bigint;
  readonly loan: number;
  readonly id: bigint;
  readonly note?: Note;
}

/**
 * The Bank service's response to a loan order. A repayment adds `paid`, by kind of debt, and
 * `recovered`, the amount paid on a written-off loan. Amounts are in minor units.
 */
export type OrderAck = BankResponse<'draw'> & {
  readonly amount?: string | bigint;
  readonly paid?: Record<string, bigint>;
  readonly recovered?: bigint;
};
/**
 * Sends one command on a loan, such as a repayment, to the servers' Bank service. It builds the
 * request from the common fields in `order` and the command's own.
 */
export type OrderCall = (bank: BankCalls, order: OrderArgs, ledger: Ledger) => Promise<OrderAck>;

export const ID_OPTION = [
  '--id <id>',
  "the order's id; give the same one to retry safely (default: a new one)",
] as const;

export function withOrder(command: Command): Command {
  return withId(withNote(command));
}

export function withId(command: Command): Command {
  return withNumber(command.option(...ID_OPTION));
}

export function withNumber(command: Command): Command {
  return withInstitution(
    command.option(
      '--loan <n>',
      "the loan's number (default: 0, or else the borrower's only loan)",
    ),
  );
}

export function withLoan(
  borrower: string,
  flags: LoanFlags,
  use: (loan: Loan) => Promise<void>,
): Promise<void> {
  const number = loanFlagOf(flags);
  return withBorrower(borrower, flags, async (institution, party) =>
    use(await loanOf(institution, party, number)),
  );
}

/**
 * Parses an order's `--id` and note. The returned function sends the order, with a new id if none is
 * given, and returns the id with the response.
 */
export function orderSender(flags: NoteFlags & { readonly id?: string }) {
  const givenId = flags.id === undefined ? undefined : parseId('--id', flags.id);
  const note = noteFromFlags(flags);
  return async <Response>(
    { clock, ledger }: Institution,
    send: (order: Pick<OrderArgs, 'ledger' | 'id' | 'note'>) => Promise<Response>,
  ): Promise<[id: bigint, Response]> => {
    const id = givenId ?? clock.newId();
    // The server reads after it has booked, so the order may be booked whatever the error is.
    const failed = withRetryHint({
      hint: `repeat this command with --id ${formatId(id)}`,
      transferId: id,
    });
    return [id, await send({ ledger: ledger.number, id, ...(note && { note }) }).catch(failed)];
  };
}

/**
 * Runs a command that changes a loan: resolves the loan, chooses the order's id unless `--id` is
 * given, calls `send`, and prints the outcome. `what` names the order in the output.
 */
export function runOrder(
  what: string,
  borrower: string,
  flags: OrderFlags,
  send: OrderCall,
): Promise<void> {
  const sendOrder = orderSender(flags);
  return withLoan(borrower, flags, async (loan) => {
    const { institution, party } = loan;
    const { client, ledger } = institution;
    const [orderId, outcome] = await sendOrder(institution, (order) =>
      send(client.bank, { ...order, borrower: party, loan: loan.number }, ledger),
    );
    const { status, day, paid, recovered } = outcome;
    const amount = outcome.amount === undefined ? undefined : BigInt(outcome.amount);
    if (flags.json) {
      const facts = { ...loanFields(loan), amount, day };
      console.log(toJson({ id: orderId, ...facts, paid, recovered, status, ok: true }));
      return;
    }
    const money = (minor: bigint) => moneyText(institution, minor);
    const lines = recovered
      ? [`${money(recovered)} recovered of what was written off`]
      : Object.entries(paid ?? {}).map(([debt, part]) => `${money(part)} of ${debt} paid`);
    if (status === 'exists') lines.push('an earlier try booked it, and nothing was booked now');
    const on = loan.number === 0 ? '' : ` on loan ${loan.number}`;
    const head = `${what} ${formatId(orderId)}: booked${on}${amount === undefined ? '' : `, ${money(amount)}`}; counts for ${day}`;
    console.log([head, ...lines].join('\n  '));
  });
}
