import type { Command } from 'commander';
import {
  type Balances,
  type EvenkeelClient,
  type Ledger,
  type LedgerEvent,
  type NoteErasedEvent,
  type NoteWatchOptions,
  ownBalanceOf,
  TransferFlag,
} from '../../client/index.ts';
import { NS_PER_MS } from '../../proto/time.ts';
import { lendersOf } from '../../tools/statements/readable.ts';
import { interruptible } from '../../tools/terminal/interrupt.ts';
import { noteLine } from '../../tools/terminal/note.ts';
import { printing, printLine } from '../../tools/terminal/output.ts';
import { formatId, parseWhole } from '../../tools/terminal/parse.ts';
import { amountText, balanceText, pendingTexts, toJson } from '../../tools/terminal/show.ts';
import { parseTimestamp, timeText } from '../../tools/terminal/time.ts';
import { type ConnectionFlags, withClient, withConnection } from '../cluster/connect.ts';
import { asList } from '../options/list.ts';

interface Flags extends ConnectionFlags {
  readonly unit?: string;
  readonly from?: string;
  readonly count?: string;
  readonly notes?: true;
}

type Event = LedgerEvent | NoteErasedEvent;

const FLAG_NAMES = [
  [TransferFlag.blockingDebit, 'blocking_debit'],
  [TransferFlag.blockingCredit, 'blocking_credit'],
  [TransferFlag.overdrawing, 'overdrawing'],
  [TransferFlag.blockingAmount, 'blocking_amount'],
] as const;

export function register(program: Command): void {
  withConnection(
    asList(program.command('watch'))
      .option('--unit <n>', 'only events of this unit')
      .option('--from <time>', 'begin at that day or time, or 0 for all (default: now)')
      .option('--count <n>', 'exit after this many events')
      .option('--notes', "show the transfers' notes, and their erasures"),
  ).action((flags: Flags) =>
    withClient(flags, (client) => printing((closed) => watch(client, flags, closed))),
  );
}

async function watch(client: EvenkeelClient, flags: Flags, closed: AbortSignal): Promise<void> {
  const count =
    flags.count === undefined ? Infinity : parseWhole('--count', flags.count, 2 ** 53 - 1, 1);
  const after = afterOf(flags.from);
  const { units: all } = await client.topology();
  const unit = flags.unit === undefined ? null : parseWhole('--unit', flags.unit, all.length, 1);
  const units = unit === null ? all.map(({ id }) => id) : [unit];
  const printer = new Printer(flags.json === true, await client.ledgers(), count);
  await interruptible(async (interrupt) => {
    const ends = AbortSignal.any([interrupt, closed, printer.done]);
    try {
      await Promise.all(
        units.map((one) =>
          follow(client, { unit: one, after, notes: flags.notes === true, signal: ends }, printer),
        ),
      );
    } catch (error) {
      // Ctrl-C, a closed pipe and reaching `--count` are normal ways to end, not failures.
      if (!ends.aborted) throw error;
    }
  });
}

/**
 * Converts `--from` to the exclusive timestamp, in nanoseconds, after which events are wanted, so
 * that events at `from` itself are included. Undefined means now, and `0` the beginning.
 */
export function afterOf(from: string | undefined): bigint {
  if (from === undefined) return BigInt(Date.now()) * NS_PER_MS;
  return from === '0' ? 0n : parseTimestamp('--from', from) - 1n;
}

async function follow(
  client: EvenkeelClient,
  options: NoteWatchOptions & { readonly signal: AbortSignal },
  printer: Printer,
): Promise<void> {
  const { unit, signal } = options;
  for await (const event of client.watch(options)) {
    await printer.print(client, unit, event, signal);
    if (signal.aborted) return;
  }
}

class Printer {
  readonly #json: boolean;
  readonly #ledgers: readonly Ledger[];
  readonly #done = new AbortController();
  #left: number;

  constructor(json: boolean, ledgers: readonly Ledger[], count: number) {
    this.#json = json;
    this.#ledgers = ledgers;
    this.#left = count;
  }

  /** Aborted once the requested number of events has been printed. */
  get done(): AbortSignal {
    return this.#done.signal;
  }

  async print(
    client: EvenkeelClient,
    unit: number,
    event: Event,
    signal: AbortSignal,
  ): Promise<void> {
    if (this.#left === 0) return;
    this.#left -= 1;
    const line = this.#json
      ? jsonOf(unit, event)
      : textOf(unit, event, this.#ledgers, await lendersIn(client, event));
    await printLine(line, signal);
    if (this.#left === 0) this.#done.abort();
  }
}

function jsonOf(unit: number, { cursor, ...event }: Event): string {
  return toJson({ unit, ...event, cursor: Buffer.from(cursor).toString('base64'), unitId: unit });
}

/** Reads the overdraft limits, at the event's time, of the accounts whose balances it has. */
function lendersIn(client: EvenkeelClient, event: Event): Promise<Map<bigint, Balances>> {
  if (event.kind === 'note_erased' || event.kind === 'account_created')
    return Promise.resolve(new Map());
  const { debitAccountId, creditAccountId, ledger } =
    event.kind === 'expired' ? event.pendingTransfer : event.transfer;
  const ids = [event.debitAccount && debitAccountId, event.creditAccount && creditAccountId];
  return lendersOf(
    client,
    ids.flatMap((id) => (id ? { id, ledger } : [])),
    event.timestamp,
  );
}

export function textOf(
  unit: number,
  event: Event,
  ledgers: readonly Ledger[],
  lenders: ReadonlyMap<bigint, Balances> = new Map(),
): string {
  const head = `${timeText(event.timestamp)}  unit ${unit}  ${event.kind}`;
  if (event.kind === 'note_erased') return `${head}  ${formatId(event.transferId)}`;
  if (event.kind === 'account_created') {
    const { id, ledger, code } = event.account;
    return `${head}  ${formatId(id)}  ledger ${ledger}  code ${code}`;
  }
  const transfer = event.kind === 'expired' ? event.pendingTransfer : event.transfer;
  const amount = (minor: bigint) => amountText({ ledgers }, transfer.ledger, minor);
  const ids = [
    ...(event.kind === 'expired' ? [] : [formatId(transfer.id)]),
    ...(event.pendingTransfer === null ? [] : [`of ${formatId(event.pendingTransfer.id)}`]),
  ];
  const side = event.side === 'both' ? '' : `  ${event.side} side`;
  const balance = (id: bigint, of: Balances) =>
    [balanceText(ownBalanceOf(of, lenders.get(id)), amount), ...pendingTexts(of, amount)].join(
      ', ',
    );
  const account = (id: bigint, balances: Balances | null) =>
    `${formatId(id)}${balances === null ? '' : ` (${balance(id, balances)})`}`;
  return [
    `${head}  ${ids.join(' ')}  ${amount(transfer.amount)}`,
    `  ${account(transfer.debitAccountId, event.debitAccount)}`,
    ` -> ${account(transfer.creditAccountId, event.creditAccount)}`,
    side,
    ...FLAG_NAMES.map(([flag, name]) => ((transfer.flags & flag) === 0 ? '' : `  ${name}`)),
    transfer.note === undefined ? '' : `  ${noteLine(transfer.note)}`,
  ].join('');
}
