import { accessSync, constants, statSync, writeFileSync } from 'node:fs';
import { dirname } from 'node:path';
import { type Command, Option } from 'commander';
import { pageOf } from '../../bench/peers/page.ts';
import type { Plan } from '../../bench/peers/report.ts';
import { benchPeers } from '../../bench/peers/run.ts';
import { TURNS_MIN } from '../../bench/peers/tables.ts';
import { reportMarkdown, reportText } from '../../bench/peers/text.ts';
import { WORKLOADS, type Workload } from '../../bench/peers/workload.ts';
import { COMMAND } from '../../package/command.ts';
import { MisuseError } from '../../tools/terminal/exit.ts';
import { interruptible } from '../../tools/terminal/interrupt.ts';
import { parseShare, parseWhole } from '../../tools/terminal/parse.ts';
import {
  type FolderFlags,
  type LoadFlags,
  loadOf,
  runBench,
  withFolder,
  withLoad,
} from './run-bench.ts';

interface Flags extends LoadFlags, FolderFlags {
  readonly tigerbeetle?: string;
  readonly postgres?: true;
  readonly sqlite?: true;
  readonly workloads: string;
  readonly replicas: string;
  readonly turns: string;
  readonly seconds: string;
  readonly rates: string;
  readonly batches: string;
  readonly callers: string;
  readonly clients?: string;
  readonly crossings: string;
  readonly report?: string;
  readonly markdown?: true;
}

const WORKLOAD_NAMES = Object.keys(WORKLOADS) as Workload[];

export function register(bench: Command): void {
  const command = bench
    .command('peers')
    .description('Evenkeel and other ledgers in turns, on the same workloads and this machine')
    .option('--tigerbeetle <path>', "compare with TigerBeetle: its server's program")
    .option('--postgres', 'compare with PostgreSQL, set-based and row by row')
    .option('--sqlite', 'compare with SQLite, which has one replica')
    .option('--workloads <list>', 'with commas', WORKLOAD_NAMES.join())
    .option('--replicas <list>', '1, 3 or both', '3,1')
    .option('--turns <n>', 'how often each system runs each workload', `${TURNS_MIN}`)
    .option('--seconds <n>', 'how long a run takes', '10')
    .option(
      '--rates <list>',
      'transfers a second of open loops after callers, or none',
      '1000,10000',
    )
    .option('--batches <n>', 'batches in flight', '8')
    .option('--callers <n>', 'single transfers in flight', '6000')
    .option('--clients <n>', 'clients of Evenkeel and of TigerBeetle (default: what suits each)')
    .option('--crossings <share>', 'share of transfers between units, 0 to 1', '0.1');
  withFolder(withLoad(command))
    .addOption(new Option('--markdown', 'the tables as Markdown').conflicts('json'))
    .option('--report <file>', 'write a page with pictures to look at')
    .action((flags: Flags) => interruptible((signal) => run(flags, signal)));
}

async function run(flags: Flags, signal: AbortSignal): Promise<void> {
  const { tigerbeetle, postgres = false, sqlite = false } = flags;
  const plan = planOf(flags);
  if (sqlite && !plan.replicas.includes(1)) {
    throw new MisuseError('SQLite has one replica: add 1 to --replicas, or leave out --sqlite');
  }
  if (flags.report !== undefined) checkReportFile(flags.report);
  const report = await runBench(
    flags,
    signal,
    (common) => benchPeers({ ...common, plan, tigerbeetle, postgres, sqlite }),
    flags.markdown ? reportMarkdown : reportText,
  );
  if (flags.report !== undefined) writeFileSync(flags.report, pageOf(report, again(flags, plan)));
}

function planOf(flags: Flags): Plan {
  const { units, accounts } = loadOf(flags);
  const workloads = parseChoices('--workloads', flags.workloads, WORKLOAD_NAMES);
  const crossings = parseShare('--crossings', flags.crossings);
  const rates = (flags.rates === 'none' ? [] : flags.rates.split(',')).map((rate) =>
    parseWhole('--rates', rate.trim(), 1_000_000, 10),
  );
  return {
    workloads,
    replicas: parseChoices('--replicas', flags.replicas, [1, 3] as const),
    turns: parseWhole('--turns', flags.turns, 100, 1),
    seconds: parseWhole('--seconds', flags.seconds, 600, 1),
    units,
    accounts: Math.ceil(accounts / units) * units,
    crossings: units === 1 ? 0 : crossings,
    batches: parseWhole('--batches', flags.batches, 64, 1),
    callers: parseWhole('--callers', flags.callers, 100_000, 1),
    clients:
      flags.clients === undefined ? undefined : parseWhole('--clients', flags.clients, 32, 1),
    rates: workloads.includes('callers') ? [...new Set(rates)] : [],
  };
}

function parseChoices<T extends string | number>(
  what: string,
  text: string,
  choices: readonly T[],
): T[] {
  const chosen = text.split(',').map((name) => {
    const choice = choices.find((candidate) => `${candidate}` === name.trim());
    if (choice !== undefined) return choice;
    throw new MisuseError(`${what}: '${name}' is none of ${choices.join(', ')}`);
  });
  return [...new Set(chosen)];
}

function checkReportFile(file: string): void {
  const folder = dirname(file);
  try {
    // With the slash a file is refused in the place of a folder.
    accessSync(`${folder}/`, constants.W_OK);
  } catch (cause) {
    throw new MisuseError(`--report: can't write into '${folder}', name another folder`, { cause });
  }
  if (file === '' || file.endsWith('/') || statSync(file, { throwIfNoEntry: false })?.isDirectory())
    throw new MisuseError(`--report: '${file}' is a folder, name a file`);
}

/** Each field of a plan has a flag of its name. */
function again(flags: Flags, plan: Plan): string {
  const names = (Object.keys(plan) as (keyof Plan)[]).filter((name) => name in flags);
  return [
    `${COMMAND} bench peers`,
    ...(flags.tigerbeetle === undefined ? [] : ['--tigerbeetle PATH']),
    ...(flags.postgres ? ['--postgres'] : []),
    ...(flags.sqlite ? ['--sqlite'] : []),
    ...names.map((name) => `--${name} ${flags[name]!.replaceAll(' ', '')}`),
  ].join(' ');
}
