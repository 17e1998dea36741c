import type { Command } from 'commander';
import { currencyOf, type EvenkeelClient, type Ledger } from '../../client/index.ts';
import { isoScale } from '../../proto/iso-4217.ts';
import { ledgerProblem } from '../../server/core/registry/ledger-definition.ts';
import { MisuseError } from '../../tools/terminal/exit.ts';
import { parseLedger, parseWhole } from '../../tools/terminal/parse.ts';
import { printOut, table, toJson } from '../../tools/terminal/show.ts';
import { type ConnectionFlags, withClient, withConnection } from '../cluster/connect.ts';
import { asList } from '../options/list.ts';

interface AddFlags extends ConnectionFlags {
  readonly scale?: string;
  readonly currency?: string;
}

interface ReserveFlags extends ConnectionFlags {
  readonly undo?: true;
}

export function register(program: Command): void {
  const ledger = program.command('ledger');
  withConnection(
    ledger
      .command('add <number> <code>')
      .option('--scale <n>', 'decimal places, 0 to 18 (default: what ISO 4217 gives the code)')
      .option(
        '--currency <code>',
        'the ISO 4217 currency of a ledger with a name of your own, such as CNY',
      ),
  ).action((number: string, code: string, flags: AddFlags) => {
    const definition = definitionOf(number, code, flags.scale, flags.currency);
    return withClient(flags, (client) => add(client, definition, flags));
  });
  withConnection(
    ledger
      .command('reserve <ledger>')
      .option('--undo', "let all writers book on the bank's accounts again"),
  ).action((text: string, flags: ReserveFlags) =>
    withClient(flags, (client) => reserve(client, text, flags)),
  );
  withConnection(asList(ledger.command('list'))).action((flags: ConnectionFlags) =>
    withClient(flags, (client) => list(client, flags)),
  );
}

/**
 * Builds and validates a ledger from the arguments of `ledger add`. A code that is not in ISO 4217
 * needs an explicit scale or currency, because it may be a typo and a ledger cannot be changed
 * later.
 */
export function definitionOf(
  number: string,
  code: string,
  scaleText?: string,
  currencyText?: string,
): Ledger {
  if (currencyText !== undefined && isoScale(currencyText) === undefined)
    throw new MisuseError(
      `--currency takes a currency of ISO 4217, such as CNY, got '${currencyText}'`,
    );
  const scale =
    scaleText === undefined ? isoScale(currencyText ?? code) : parseWhole('--scale', scaleText, 18);
  if (scale === undefined) {
    throw new MisuseError(
      `'${code}' is not an ISO 4217 code: a name of your own needs --scale or --currency`,
    );
  }
  const currency = isoScale(code) === undefined ? code : code.toUpperCase();
  const ledger = {
    number: parseWhole('number', number, 0xffff_ffff, 1),
    currency,
    scale,
    ...(currencyText !== undefined && { currencyCode: currencyText.toUpperCase() }),
  };
  const problem = ledgerProblem({ ...ledger, ledger: ledger.number });
  if (problem !== null)
    throw new MisuseError(
      problem.replace(/^currency:/, 'code:').replace(/^currency_code:/, '--currency:'),
    );
  return ledger;
}

async function add(client: EvenkeelClient, ledger: Ledger, flags: AddFlags): Promise<void> {
  const { existed } = await client.createLedger(ledger);
  const status = existed ? 'exists' : 'created';
  if (flags.json)
    console.log(toJson({ ...ledger, existed, ledger: ledger.number, status, ok: true }));
  else
    console.log(
      `ledger ${ledger.number} ${ledger.currency}: ${status}${ledger.currencyCode ? `, in ${ledger.currencyCode}` : ''}`,
    );
}

async function reserve(client: EvenkeelClient, text: string, flags: ReserveFlags): Promise<void> {
  const { number: ledger, currency } = parseLedger(await client.ledgers(), text);
  const isReserved = flags.undo !== true;
  const { changed } = await client.reserveLedger({ ledger, undo: !isReserved });
  const state = `${isReserved ? 'reserved for the bank' : 'not reserved'}${changed ? '' : ', as before'}`;
  printOut(
    flags,
    { ledger, isReserved, changed, ok: true },
    `ledger ${ledger} ${currency}: ${state}`,
  );
  if (isReserved && !(await client.whoami()).inForce)
    console.error(
      "warning: this has no effect until 'evenkeel access enable' puts rights in force",
    );
}

async function list(client: EvenkeelClient, flags: ConnectionFlags): Promise<void> {
  const ledgers = await client.ledgers();
  if (flags.json) {
    for (const ledger of ledgers) console.log(toJson({ ...ledger, ledger: ledger.number }));
    return;
  }
  const rows = ledgers.map((one) => [
    `${one.number}`,
    one.currency,
    `${one.scale}`,
    currencyOf(one),
    one.isReserved ? 'yes' : 'no',
  ]);
  const hasCurrencies = ledgers.some((one) => currencyOf(one) !== one.currency);
  const columns = ledgers.some((one) => one.isReserved) ? 5 : hasCurrencies ? 4 : 3;
  const header = ['number', 'currency', 'scale', 'amounts in', 'reserved'];
  console.log(table([header, ...rows].map((row) => row.slice(0, columns))));
}
