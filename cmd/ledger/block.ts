import type { Command } from 'commander';
import { ClusterClock } from '../../bank/basics/clock.ts';
import {
  type Account,
  block,
  blockAccount,
  blockAmount,
  ClientError,
  type EvenkeelClient,
  id,
  type Ledger,
  liftOf,
  type NewTransfer,
  type TransferResult,
  unitOfAccount,
} from '../../client/index.ts';
import { blockedSidesOf, sidesText } from '../../proto/block.ts';
import { FailedError, MisuseError } from '../../tools/terminal/exit.ts';
import { formatId, parseAmount, parseId, parseLedger } from '../../tools/terminal/parse.ts';
import { amountText, table, toJson } from '../../tools/terminal/show.ts';
import { timeText } from '../../tools/terminal/time.ts';
import { type ConnectionFlags, withClient, withConnection } from '../cluster/connect.ts';
import { asList } from '../options/list.ts';
import { typedNoteProblem } from '../options/note.ts';
import {
  type AccountArg,
  accountIdOf,
  type NameFlags,
  parseAccount,
  withNameLedger,
} from './account-arg.ts';
import { blockEndOf, type EndFlags, endsNear, minutesWarning, parseEnd } from './block-end.ts';
import { blockedText, isBlocked } from './block-text.ts';
import { noAccount, refusalOf } from './refusal.ts';
import { sendTransfer } from './transfer.ts';

interface LiftFlags extends ConnectionFlags {
  readonly id?: string;
  readonly reason?: string;
}

interface AddFlags extends LiftFlags, EndFlags, NameFlags {
  readonly debits?: true;
  readonly credits?: true;
  readonly amount?: string;
  readonly reason: string;
  readonly reference?: string;
}

const ID_HELP = 'give the same one to retry safely (default: a new one)';

export function register(program: Command): void {
  const command = program.command('block');
  const adding = command
    .command('add <account>')
    .option('--debits', 'refuse transfers that debit the account')
    .option('--credits', 'refuse transfers that credit the account')
    .option('--amount <amount>', 'freeze this amount, which may be more than the balance')
    .requiredOption('--reason <text>', 'why it is blocked, in up to 140 characters')
    .option('--reference <text>', 'a case number that can be searched, of up to 35 characters')
    .option('--until <time>', 'end the block after this day (UTC) or time, such as 2027-01-31')
    .option(
      '--for <duration>',
      'end the block after this long, such as 30min, 48h, 180d, 2w or 6mo',
    )
    .option('--id <id>', `the block's id; ${ID_HELP}`);
  withConnection(withNameLedger(adding)).action(add);
  const lifting = command
    .command('lift <block>')
    .option('--reason <text>', 'why it is lifted, in up to 140 characters')
    .option('--id <id>', `the id of the transfer that lifts it; ${ID_HELP}`);
  withConnection(lifting).action(lift);
  withConnection(asList(withNameLedger(command.command('list <account>')))).action(list);
}

/**
 * Runs `block add`, which freezes an account's debits, its credits or an amount. Checks the flags
 * before it contacts a server.
 */
async function add(text: string, flags: AddFlags): Promise<void> {
  const { debits, credits, reason, reference } = flags;
  const ofAmount = flags.amount !== undefined;
  if (ofAmount === (debits || credits || false))
    throw new MisuseError('say what to block: --debits, --credits or both, or else --amount');
  if (reason.trim() === '') throw new MisuseError('--reason is empty: say why it is blocked');
  checkTexts(reason, reference);
  const sides = ofAmount ? 'amount' : debits && credits ? 'both' : debits ? 'debits' : 'credits';
  parseEnd(flags, Date.now());
  const blockId = flags.id === undefined ? id() : parseId('--id', flags.id);
  const arg = parseAccount('account', text);
  await withClient(flags, async (client) => {
    const accountId = await resolveId(client, arg, flags);
    const { ledger } = await accountOf(client, accountId);
    const ledgers = ofAmount ? await client.ledgers() : [];
    const amount = ofAmount ? parseAmount(flags.amount!, parseLedger(ledgers, `${ledger}`)) : 0n;
    if (ofAmount && amount === 0n) throw new MisuseError('--amount must be above 0');
    await ensureBlockAccount(client, ledger, accountId);
    // A block that has expired can't be undone, so its length must not depend on this machine's clock.
    const { timeout, untilNs } = parseEnd(flags, await ClusterClock.of(client).read());
    const base = { id: blockId, accountId, ledger, reason, reference, timeout };
    let order = sides === 'amount' ? blockAmount({ ...base, amount }) : block({ ...base, sides });
    let result = await sendTransfer(client, order, false);
    if (result.status === 'exists_with_different_timeout' && untilNs !== null) {
      // A retry computes a shorter timeout for the same `--until`, so resend the original one.
      const [first] = await client.lookupTransfers([blockId]);
      if (first !== undefined && endsNear(first, untilNs)) {
        order = { ...order, timeout: first.timeout };
        result = await sendTransfer(client, order, false);
      }
    }
    const end = result.ok
      ? blockEndOf({ timestamp: result.timestamp, timeout: order.timeout! })
      : null;
    const until = end === null ? 'until it is lifted' : `until ${timeText(end)}`;
    const line = `block ${formatId(blockId)}: ${result.status}, ${stoppedText(order, ledgers)} of account ${formatId(accountId)} ${until}`;
    report(order, result, line, { sides, ...(ofAmount && { amount }), endTimestamp: end }, flags);
    const warning = minutesWarning(flags, end);
    if (warning !== null) console.error(warning);
  });
}

async function lift(text: string, flags: LiftFlags): Promise<void> {
  checkTexts(flags.reason);
  const blockId = parseId('block', text);
  const liftId = flags.id === undefined ? id() : parseId('--id', flags.id);
  await withClient(flags, async (client) => {
    const [found] = await client.lookupTransfers([blockId]);
    if (found?.pendingState === 'none' || blockedSidesOf(found?.flags ?? 0) === null) {
      const hint = "'evenkeel block list ACCOUNT' shows the ids of an account's blocks";
      const details = { code: 'transfer_not_found', hint, transferId: blockId };
      throw new FailedError(`there is no block ${formatId(blockId)}`, details);
    }
    const order = liftOf(found!, { id: liftId, note: { text: flags.reason } });
    const result = await sendTransfer(client, order, false);
    report(order, result, `block ${formatId(blockId)}: lifted`, { blockId }, flags);
    if (flags.json) return;
    const account = await accountOf(client, order.debitAccountId);
    const still = isBlocked(account) ? 'still ' : '';
    console.log(`  account ${formatId(account.id)} is ${still}${blockedText(account)}`);
  });
}

async function list(text: string, flags: ConnectionFlags & NameFlags): Promise<void> {
  const arg = parseAccount('account', text);
  await withClient(flags, async (client) => {
    const accountId = await resolveId(client, arg, flags);
    const account = await accountOf(client, accountId);
    const ledgers = await client.ledgers();
    const rows = [['block', 'stops', 'since', 'until', 'reference', 'reason']];
    const found = isBlocked(account)
      ? client.statement(accountId, { blocks: true, notes: true })
      : [];
    for await (const one of found) {
      const [sides, end] = [blockedSidesOf(one.flags)!, blockEndOf(one)];
      if (flags.json) console.log(toJson({ ...one, sides, endTimestamp: end }));
      const { reference = '', text: reason = '', erased, archived } = one.note ?? {};
      const times = [timeText(one.timestamp), end === null ? 'no end' : timeText(end)];
      rows.push([
        formatId(one.id),
        stoppedText(one, ledgers),
        ...times,
        reference,
        erased ? '(erased)' : archived ? '(archived)' : reason,
      ]);
    }
    if (flags.json) return;
    console.log(rows.length > 1 ? table(rows) : `account ${formatId(accountId)} is not blocked`);
  });
}

function stoppedText(
  { flags = 0, ledger, amount }: NewTransfer,
  ledgers: readonly Ledger[],
): string {
  const sides = blockedSidesOf(flags)!;
  return sides === 'amount' ? amountText({ ledgers }, ledger, amount) : sidesText(sides);
}

/**
 * Resolves an account argument, which is an id or a name such as an IBAN, to an id. Normally the
 * client reads the ledger's records of names itself. The role `compliance` may not read them, so
 * for a caller with that role the servers resolve the name.
 */
async function resolveId(
  client: EvenkeelClient,
  arg: AccountArg,
  { ledger }: NameFlags,
): Promise<bigint> {
  const { inForce, grants } = await client.whoami();
  const mine = grants.filter(({ role }) => role === 'compliance').map((grant) => grant.ledger);
  if (!inForce || mine.length === 0) return accountIdOf(client, arg, ledger);
  return accountIdOf(client, arg, ledger, undefined, async (name, only) => {
    const all = mine.includes(0) ? (await client.ledgers()).map(({ number }) => number) : mine;
    const found = [];
    for (const number of only === undefined ? all : [only]) {
      const accountId = await client.resolveName(number, name);
      if (accountId !== null) found.push({ name, ledger: number, accountId });
    }
    return found;
  });
}

function checkTexts(text?: string, reference?: string): void {
  const problem = typedNoteProblem({ text, reference });
  if (problem === null) return;
  throw new MisuseError(
    `${problem.field === 'text' ? '--reason' : '--reference'}: ${problem.text}`,
  );
}

async function accountOf(client: EvenkeelClient, accountId: bigint): Promise<Account> {
  const [account] = await client.lookupAccounts([accountId]);
  if (account === undefined) throw noAccount([accountId]);
  return account;
}

/**
 * An account freeze (block) is booked as a pending transfer against one special account per ledger.
 * Creates that account if it is missing. It is sharded over all units, so creating it needs them
 * all to be up. To avoid that where possible, this first looks for it in the unit of `accountId`
 * alone.
 */
async function ensureBlockAccount(
  client: EvenkeelClient,
  ledger: number,
  accountId: bigint,
): Promise<void> {
  const wanted = blockAccount(ledger);
  const unit = unitOfAccount((await client.topology()).units, accountId);
  try {
    await client.accountTransfers(wanted.id, { unit, blocks: true });
    return;
  } catch (error) {
    if (!(error instanceof ClientError) || error.code !== 'not_found') throw error;
  }
  const { ok, status } = (await client.createAccounts([wanted]))[0]!;
  if (ok) return;
  const text = `account ${formatId(wanted.id)}, the contra account for blocks, was refused: ${status}`;
  throw new FailedError(text, { code: status, accountIds: [wanted.id] });
}

function report(
  order: NewTransfer,
  { ok, status, timestamp }: TransferResult,
  line: string,
  more: object,
  { json }: ConnectionFlags,
): void {
  const accountId = order.debitAccountId;
  if (json) console.log(toJson({ id: order.id, status, timestamp, accountId, ...more, ok }));
  else if (ok) console.log(line);
  if (!ok) throw refusalOf(order, status);
}
