import { writeFileSync } from 'node:fs';
import { peersPage } from '../../bench/peers/page.ts';
import type { PeersPlan } from '../../bench/peers/report.ts';
import { benchPeers } from '../../bench/peers/run.ts';
import { ROUNDS_MIN } from '../../bench/peers/tables.ts';
import { reportMarkdown, reportText } from '../../bench/peers/text.ts';
import {
  BATCH,
  layoutOf,
  spareLayoutOf,
  WORKLOADS,
  type Workload,
} from '../../bench/peers/workload.ts';
import { COMMAND } from '../../package/command.ts';
import { EXIT_FAILED, MisuseError } from '../../tools/terminal/exit.ts';
import { parseWhole } from '../../tools/terminal/parse.ts';
import {
  asGiven,
  COMMON_FLAGS,
  CROSSINGS,
  flag,
  HTML_OUT,
  LOAD,
  mainIn,
  toggle,
  UNITS_MAX,
  whole,
} from './flags.ts';
import { preset } from './preset.ts';

const WORKLOAD_NAMES = Object.keys(WORKLOADS) as Workload[];

const PLAN_FLAGS = [
  'workloads',
  'replicas',
  'turns',
  'seconds',
  'units',
  'accounts',
  'crossings',
  'batches',
  'callers',
  'clients',
  'rates',
] as const;

interface PlanFlags
  extends Pick<
    PeersPlan,
    'workloads' | 'turns' | 'seconds' | 'accounts' | 'batches' | 'callers' | 'rates'
  > {
  readonly replicas: PeersPlan['replicas'] | null;
  /**
   * The cluster layouts to benchmark, from `--units`. "4" means 4 equally sized units (shards), and
   * "1+3" means 1 unit plus 3 nearly empty ones that are kept for growth.
   */
  readonly units: readonly string[];
  readonly crossings: number | null;
  readonly clients: number | null;
  readonly sqlite: boolean;
}

export const peers = preset({
  name: 'peers',
  flags: {
    tigerbeetle: flag(
      '--tigerbeetle <path>',
      "compare with TigerBeetle; PATH is its server's executable",
      null,
      asGiven,
    ),
    postgres: toggle('--postgres', 'compare with PostgreSQL, set-based and row by row'),
    sqlite: toggle('--sqlite', 'compare with SQLite, which has one replica'),
    otherMain: flag('--checkout <dir>', 'compare with another checkout of Evenkeel', null, mainIn),
    workloads: flag(
      '--workloads <list>',
      'the workloads to run, separated by commas',
      WORKLOAD_NAMES.join(),
      choicesOf(WORKLOAD_NAMES),
    ),
    replicas: flag(
      '--replicas <list>',
      'numbers of replicas: 1, 3 or 1,3 (default: 3, or 1,3 with --sqlite)',
      null,
      choicesOf([1, 3] as const),
    ),
    turns: whole('--turns', 'how often each system runs each workload', ROUNDS_MIN, [1, 100]),
    seconds: whole('--seconds', 'how long a run takes', 60, [1, 600]),
    rates: flag(
      '--rates <list>',
      "fixed rates, in transfers a second, at which latency is measured (open loop), or 'none'; needs the workload 'callers' or 'one'",
      '100,1000,10000',
      parseRates,
    ),
    batches: whole('--batches', 'batches in flight', 8, [1, 64]),
    callers: whole('--callers', 'single transfers in flight', 6_000, [1, 100_000]),
    clients: whole(
      '--clients',
      'clients of Evenkeel and of TigerBeetle (default: what suits each)',
      null,
      [1, 32],
    ),
    crossings: CROSSINGS,
    units: flag(
      '--units <n>',
      'number of units (shards). 1+3 means one busy and three spare units. A list such as 4,1 compares each layout with the same runs of the other systems',
      4,
      parseUnits,
    ),
    accounts: LOAD.accounts,
    ...COMMON_FLAGS,
    markdown: toggle('--markdown', 'print the tables as Markdown', ['json']),
    page: HTML_OUT,
  },
  run: (options) => {
    if (options.sqlite && options.replicas?.includes(1) === false) {
      throw new MisuseError('SQLite has one replica: add 1 to --replicas, or leave out --sqlite');
    }
    return benchPeers({ ...options, plan: planOf(options) });
  },
  describe: (report, { markdown }) => (markdown ? reportMarkdown(report) : reportText(report)),
  after: (report, values) => {
    if (report.plan.turns < values.turns) {
      console.error(
        `the disk had space for only ${report.plan.turns} of ${values.turns} rounds: lower --seconds, or give --data on a larger disk`,
      );
      process.exitCode = EXIT_FAILED;
    }
    if (values.page === null) return;
    const again = [
      `${COMMAND} bench peers`,
      ...(values.tigerbeetle === null ? [] : ['--tigerbeetle PATH']),
      ...(values.otherMain === null ? [] : ['--checkout DIR']),
      ...(values.postgres ? ['--postgres'] : []),
      ...(values.sqlite ? ['--sqlite'] : []),
      ...PLAN_FLAGS.filter((name) => values[name] !== null).map(
        (name) => `--${name} ${[values[name]].flat().join() || 'none'}`,
      ),
    ];
    writeFileSync(values.page, peersPage(report, again.join(' ')));
  },
});

function planOf(flags: PlanFlags): PeersPlan {
  const { workloads, turns, seconds, batches, callers } = flags;
  const layouts = flags.units.map((text) => {
    const [even = 1, spareUnits] = text.split('+').map(Number);
    if (spareUnits === undefined) return layoutOf(even, flags.accounts, flags.crossings);
    if (flags.crossings !== null)
      throw new MisuseError(
        '--crossings needs even units: leave out --crossings, or give --units without spare units',
      );
    return spareLayoutOf({ units: even + spareUnits, spareUnits }, flags.accounts);
  });
  return {
    workloads,
    replicas: flags.replicas ?? (flags.sqlite ? [3, 1] : [3]),
    turns,
    seconds,
    ...layouts[0]!,
    otherLayouts: layouts.slice(1),
    batch: BATCH,
    batches,
    callers,
    clients: flags.clients ?? undefined,
    rates:
      workloads.includes('callers') || workloads.includes('one') ? [...new Set(flags.rates)] : [],
  };
}

function parseUnits(name: string, text: string): string[] {
  const layouts = text.split(',').map((layout) => {
    const [first, ...rest] = layout.trim().split('+');
    const even = parseWhole(name, first!, UNITS_MAX, 1);
    return rest.length === 0
      ? `${even}`
      : `${even}+${parseWhole(name, rest.join('+'), UNITS_MAX - even, 1)}`;
  });
  return [...new Set(layouts)];
}

function parseRates(name: string, text: string): number[] {
  if (text === 'none') return [];
  return text.split(',').map((rate) => parseWhole(name, rate.trim(), 1_000_000, 10));
}

function choicesOf<T extends string | number>(
  choices: readonly T[],
): (name: string, text: string) => T[] {
  return (name, text) => {
    const chosen = text.split(',').map((word) => {
      const choice = choices.find((candidate) => `${candidate}` === word.trim());
      if (choice !== undefined) return choice;
      throw new MisuseError(`${name}: '${word}' is none of ${choices.join(', ')}`);
    });
    return [...new Set(chosen)];
  };
}
