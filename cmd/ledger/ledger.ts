import type { Command } from 'commander';
import type { EvenkeelClient, Ledger } from '../../client/index.ts';
import { isoScale } from '../../server/core/registry/iso-4217.ts';
import { ledgerProblem } from '../../server/core/registry/ledger-definition.ts';
import { MisuseError } from '../../tools/terminal/exit.ts';
import { parseWhole } from '../../tools/terminal/parse.ts';
import { table, toJson } from '../../tools/terminal/show.ts';
import { type ConnectionFlags, withClient, withConnection } from '../cluster/connect.ts';
import { asList } from '../options/list.ts';

interface AddFlags extends ConnectionFlags {
  readonly scale?: string;
}

export function register(program: Command): void {
  const ledger = program.command('ledger');
  withConnection(
    ledger
      .command('add <number> <code>')
      .option('--scale <n>', 'decimal places, 0 to 18 (default: what ISO 4217 gives the code)'),
  ).action((number: string, code: string, flags: AddFlags) => {
    const definition = definitionOf(number, code, flags.scale);
    return withClient(flags, (client) => add(client, definition, flags));
  });
  withConnection(asList(ledger.command('list'))).action((flags: ConnectionFlags) =>
    withClient(flags, (client) => list(client, flags)),
  );
}

/**
 * A ledger can't be changed later, so a code that ISO 4217 doesn't have needs a scale. Without one
 * it is probably mistyped.
 */
export function definitionOf(number: string, code: string, scaleText?: string): Ledger {
  const scale = scaleText === undefined ? isoScale(code) : parseWhole('--scale', scaleText, 18);
  if (scale === undefined) {
    throw new MisuseError(`'${code}' is not an ISO 4217 code: a name of your own needs --scale`);
  }
  const currency = isoScale(code) === undefined ? code : code.toUpperCase();
  const ledger = { number: parseWhole('number', number, 0xffff_ffff, 1), currency, scale };
  const problem = ledgerProblem({ ledger: ledger.number, currency, scale });
  if (problem !== null) throw new MisuseError(problem.replace(/^currency:/, 'code:'));
  return ledger;
}

async function add(client: EvenkeelClient, ledger: Ledger, flags: AddFlags): Promise<void> {
  const { existed } = await client.createLedger(ledger);
  const status = existed ? 'exists' : 'created';
  if (flags.json)
    console.log(toJson({ ...ledger, existed, ledger: ledger.number, status, ok: true }));
  else console.log(`ledger ${ledger.number} ${ledger.currency}: ${status}`);
}

async function list(client: EvenkeelClient, flags: ConnectionFlags): Promise<void> {
  const ledgers = await client.ledgers();
  if (flags.json) {
    for (const ledger of ledgers) console.log(toJson({ ...ledger, ledger: ledger.number }));
    return;
  }
  const rows = ledgers.map(({ number, currency, scale }) => [`${number}`, currency, `${scale}`]);
  console.log(table([['number', 'currency', 'scale'], ...rows]));
}
