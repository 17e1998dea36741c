import { accessSync, constants, existsSync, statSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, resolve } from 'node:path';
import { type Command, Option } from 'commander';
import { MisuseError } from '../../tools/terminal/exit.ts';
import { parseShare, parseWhole } from '../../tools/terminal/parse.ts';

/**
 * A benchmark's command-line flag: `add` declares it on a command, and `read` parses its value.
 * This keeps help text, default and range in one place.
 */
export interface BenchFlag<T> {
  readonly add: (command: Command) => unknown;
  readonly read: (command: Command) => T;
}

/**
 * A benchmark's flags, keyed by the option that each sets. The key order is the order in the help.
 */
export type BenchFlags<Values> = { readonly [Name in keyof Values]: BenchFlag<Values[Name]> };

/** A flag's default value. Null means none: the flag then reads as null when it is omitted. */
type Default = string | number | null;
type Value<T, D extends Default> = D extends null ? T | null : T;

/**
 * Defines a benchmark flag that takes a value. `shown` replaces `fallback` in the help, for a
 * default that depends on the machine.
 */
export function flag<T, D extends Default>(
  usage: string,
  help: string,
  fallback: D,
  parse: (name: string, text: string) => T,
  shown?: string,
): BenchFlag<Value<T, D>> {
  const option = new Option(usage, help);
  if (fallback !== null) option.default(`${fallback}`, shown);
  return {
    add: (command) => command.addOption(option),
    read: (command) => {
      const text: string | undefined = command.getOptionValue(option.attributeName());
      return (text === undefined ? null : parse(option.long!, text)) as Value<T, D>;
    },
  };
}

/** Defines a benchmark flag that takes an integer from `min` to `max`. */
export function whole<D extends Default>(
  name: string,
  help: string,
  fallback: D,
  [min, max]: readonly [min: number, max: number],
): BenchFlag<Value<number, D>> {
  return flag(`${name} <n>`, help, fallback, (_, text) => parseWhole(name, text, max, min));
}

/**
 * Defines a boolean benchmark flag. One that begins with `--no-` reads as true unless it is given.
 */
export function toggle(name: string, help: string, conflicts: string[] = []): BenchFlag<boolean> {
  const option = new Option(name, help).conflicts(conflicts);
  return {
    add: (command) => command.addOption(option),
    read: (command) => command.getOptionValue(option.attributeName()) === true,
  };
}

export const asGiven = (_: string, text: string): string => text;

export const UNITS_MAX = 64;
export const UNITS = whole('--units', 'number of units (shards)', 4, [1, UNITS_MAX]);
export const MANY_UNITS = whole('--units', 'number of units (shards)', 4, [1, 256]);
export const ACCOUNTS_RANGE = [100, 10_000_000] as const;
const accounts = (
  fallback: number,
  range: readonly [number, number] = ACCOUNTS_RANGE,
): BenchFlag<number> =>
  whole('--accounts', 'how many accounts share the load evenly', fallback, range);
export const ONE_CORE_ACCOUNTS = accounts(100_000, [100, 50_000_000]);
export const LOAD = { units: UNITS, accounts: accounts(1_000_000) };
/**
 * `--units` and `--accounts` for benchmarks such as those of access control or overload. They
 * default to few accounts, because the cost of many would mask what is measured.
 */
export const SMALL_LOAD = { units: UNITS, accounts: accounts(10_000) };
export const CROSSINGS = flag(
  '--crossings <share>',
  'share of transfers between units, 0 to 1 (default: accounts are paired at random, which gives 0.75 with four units)',
  null,
  parseShare,
);
export const COALESCING = toggle(
  '--no-bundles',
  'send each single transfer in its own message, as generated gRPC clients do',
);
export const JSON_LINE = toggle('--json', 'print one line of JSON');
export const COMMON_FLAGS = {
  data: flag(
    '--data <dir>',
    'where to create the temporary data folder',
    tmpdir(),
    asGiven,
    "the system's temporary folder",
  ),
  json: JSON_LINE,
};
export const HTML_OUT = flag('--report <file>', 'write an HTML report with charts', null, writable);

/**
 * Returns `file`, or throws `MisuseError` if it is a folder or its parent is not writable, so that
 * a benchmark fails before it runs and not after.
 */
function writable(name: string, file: string): string {
  const folder = dirname(file);
  try {
    // The trailing slash makes this fail if `folder` is a file.
    accessSync(`${folder}/`, constants.W_OK);
  } catch (cause) {
    throw new MisuseError(`${name}: can't write into '${folder}', name another folder`, { cause });
  }
  if (file === '' || file.endsWith('/') || statSync(file, { throwIfNoEntry: false })?.isDirectory())
    throw new MisuseError(`${name}: '${file}' is a folder, name a file`);
  return file;
}

/**
 * Returns the path of cmd/main.ts in another Evenkeel checkout, for the flag `name`. Throws
 * `MisuseError` if there is none.
 */
export function mainIn(name: string, folder: string): string {
  const main = resolve(folder, 'cmd/main.ts');
  if (existsSync(main)) return main;
  throw new MisuseError(`${name}: '${folder}' has no cmd/main.ts, name a checkout of Evenkeel`);
}
