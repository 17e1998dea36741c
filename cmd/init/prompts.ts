import { createInterface } from 'node:readline';
import type { Readable, Writable } from 'node:stream';
import { isAddress } from '../../server/core/address.ts';
import { configSchema } from '../../server/system/config/schema.ts';
import { parseServerSpecs } from '../../tools/init/configs.ts';
import { UNITS_MAX, type UnitFlags } from '../../tools/init/unit-flags.ts';
import { InterruptedError, MisuseError } from '../../tools/terminal/exit.ts';
import { parseWhole } from '../../tools/terminal/parse.ts';
import { addAdministrator } from '../access/administrators.ts';

export const DEFAULT_ADMINISTRATOR = 'admin';

const OPENING = `Name the servers: usually three, each in a zone (a data centre) of its own.
Leaders go to the first server's city. Nothing is written before the last answer.
`;

const UNITS_ADVICE = `Units are the shards of the books, and their number never changes.
The default is fastest: one busy unit for each server of a zone, and three spare ones to grow into.
Choose even units only if today's customers will outgrow one machine.
`;

/** Prompts until `parse` accepts the answer. `parse` rejects one by throwing `MisuseError`. */
type Ask = <T>(question: string, parse: (answer: string) => T) => Promise<T>;

/** The terminal for the interactive prompts of `init`, and what its flags have already decided. */
export interface InitPrompts {
  readonly input: Readable;
  readonly output: Writable;
  /** The values of `--administrator`, or undefined to prompt for one. */
  readonly administrators: readonly string[] | undefined;
  /** Whether the flags have chosen the units, so that no prompt asks for them. */
  readonly hasUnits: boolean;
  /**
   * Throws `MisuseError` if the servers, each as `[CITY/]ZONE=HOST[:PORT]`, form no valid cluster.
   */
  readonly checkCluster: (servers: readonly string[]) => void;
}

/**
 * Prompts for a new cluster's layout, and returns it as values of `--server`, `--administrator` and
 * `--units`.
 */
export async function askForLayout(
  options: InitPrompts,
): Promise<{ server: string[]; administrator: readonly string[] } & UnitFlags> {
  const { input, output, administrators, checkCluster } = options;
  const terminal = createInterface({ input, output });
  const lines = terminal[Symbol.asyncIterator]();
  let end: Error = new MisuseError('the input ended before the last answer; nothing was written');
  let isOpen = true;
  terminal.once('close', () => {
    isOpen = false;
  });
  terminal.once('SIGINT', () => {
    end = new InterruptedError('SIGINT');
    terminal.close();
  });
  const ask: Ask = async (question, parse) => {
    for (;;) {
      terminal.setPrompt(`${question}: `);
      if (isOpen) terminal.prompt();
      const line = await lines.next();
      if (line.done === true) {
        output.write('\n');
        throw end;
      }
      try {
        return parse(line.value.trim());
      } catch (error) {
        if (!(error instanceof MisuseError)) throw error;
        output.write(`  ${error.message.replace(/^(--\w+:?|bad_config: .*\n)\s*/, '')}\n`);
      }
    }
  };
  try {
    output.write(OPENING);
    const server = await askServers(ask, checkCluster);
    const administrator =
      administrators ??
      (await ask(`First administrator (Enter for ${DEFAULT_ADMINISTRATOR})`, (name) =>
        addAdministrator(name || DEFAULT_ADMINISTRATOR),
      ));
    return { server, administrator, ...(options.hasUnits ? {} : await askForUnits(ask, output)) };
  } finally {
    terminal.close();
  }
}

async function askServers(ask: Ask, checkCluster: InitPrompts['checkCluster']): Promise<string[]> {
  const servers: string[] = [];
  const cities = new Map<string, string>();
  for (;;) {
    const server = `server ${servers.length + 1}`;
    const hint = servers.length === 0 ? 'such as hz1' : 'Enter if there are no more';
    const zone = await ask(`Zone of ${server} (${hint})`, (answer) => {
      if (answer !== '' || servers.length === 0) return checkedZone(answer);
      checkCluster(servers);
      return null;
    });
    if (zone === null) return servers;
    const city = cities.get(zone) ?? (await askForCity(ask, zone, [...cities.values()].at(-1)));
    cities.set(zone, city);
    const spec = await ask(`Address of ${server} (HOST or HOST:PORT)`, (address) => {
      if (!isAddress(address) && !isAddress(`${address}:1`)) {
        throw new MisuseError('give a host such as 10.0.0.1, [fd00::1] or hz1.bank.example:7401');
      }
      const text = `${city === '' ? '' : `${city}/`}${zone}=${address}`;
      parseServerSpecs([...servers, text]);
      return text;
    });
    servers.push(spec);
  }
}

function askForUnits(ask: Ask, output: Writable): Promise<UnitFlags> {
  output.write(UNITS_ADVICE);
  return ask('Number of even units (Enter for busy and spare ones)', (answer) =>
    answer === '' ? {} : { units: `${parseWhole('the number of units', answer, UNITS_MAX, 1)}` },
  );
}

function checkedZone(zone: string): string {
  const { error } = configSchema.shape.zone.safeParse(zone);
  if (error === undefined) return zone;
  throw new MisuseError(`a zone's name ${error.issues[0]!.message}`);
}

/**
 * Prompts for a zone's city, with the previous zone's city as the default. Either all zones have a
 * city or none has, so if the previous city is '' it returns '' without prompting.
 */
async function askForCity(ask: Ask, zone: string, cityBefore?: string): Promise<string> {
  if (cityBefore === '') return '';
  const hint = cityBefore === undefined ? 'if all zones are near each other' : `for ${cityBefore}`;
  return ask(`City of ${zone} (Enter ${hint})`, (city) => {
    if (/[/=]/.test(city)) throw new MisuseError("a city's name must not contain / or =");
    return city || (cityBefore ?? '');
  });
}
