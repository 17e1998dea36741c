import { resolve } from 'node:path';
import { type Command, Option } from 'commander';
import { DAY_MS, NS_PER_MS } from '../../proto/time.ts';
import { FEED_NAME_CHARS_MAX } from '../../server/core/limits.ts';
import { FeedError } from '../../tools/feed/error.ts';
import { EXIT_MISUSE, MisuseError } from '../../tools/terminal/exit.ts';
import { checkListen } from '../../tools/terminal/parse.ts';
import { type ConnectionFlags, withClient, withConnection } from '../cluster/connect.ts';
import { exitWith } from '../exit-with.ts';
import { afterOf } from '../ledger/watch.ts';
import { prepareTarget, type TargetFlags, withTargets } from './targets.ts';

interface Flags extends ConnectionFlags, TargetFlags {
  readonly name: string;
  readonly from?: string;
  readonly notes?: true;
  readonly until?: 'now';
  readonly metricsListen?: string;
  readonly acceptLost?: readonly string[];
}

/**
 * Grace period after the feed ends. Then the process exits, even if a hung target's sockets are
 * open.
 */
const LINGER_MS = 2_000;

/**
 * Valid feed names, which need no escaping in the name of a SQL schema, a Kafka topic or a file.
 */
const NAME = /^[a-z][a-z0-9_]{0,39}$/;
/**
 * How far in the future `--from` may be. A target keeps its start time forever, so a mistyped year
 * would leave it empty while it reports no lag.
 */
const AHEAD_DAYS_MAX = 31;

export function register(program: Command): void {
  const command = program
    .command('feed')
    .argument('<target>', 'where the events go')
    .allowExcessArguments()
    .option(
      '--name <name>',
      "the feed's name, which distinguishes feeds into the same target",
      'evenkeel',
    )
    .option('--from <time>', "begin a new target at this day or time, or 'now' (default: all)")
    .option(
      '--notes',
      "add the transfers' notes and their erasures; every later run into this target then needs --notes too",
    )
    .addOption(
      new Option(
        '--until <when>',
        'exit once the target has everything that is booked so far',
      ).choices(['now']),
    )
    .option(
      '--accept-lost <cluster>',
      'continue although the target has events that this former cluster lost in a promotion; repeatable',
      addFormerCluster,
    )
    .option('--metrics-listen <host:port>', 'serve lag and counts for Prometheus at /metrics');
  withConnection(withTargets(command)).action(async (address: string, flags: Flags) => {
    try {
      checkOneTarget(command.args);
      await feed(address, flags);
    } catch (error) {
      exitWith(error, flags.json === true, ['feed']);
      if (error instanceof FeedError && error.code === 'unknown_target')
        process.exitCode = EXIT_MISUSE;
    }
    setTimeout(() => process.exit(), LINGER_MS).unref();
  });
}

async function feed(address: string, flags: Flags): Promise<void> {
  const { name: feedName, from, metricsListen, acceptLost: acceptsLostOf = [] } = flags;
  const { after } = checkFlags(flags);
  const notes = flags.notes === true;
  const open = await prepareTarget(address, flags);
  const { runFeed } = await import('./run.ts');
  // Strip the user info and query from a URL, because they may contain a password.
  const location = address.includes('://')
    ? address.replace(/(?<=:\/\/)[^?]*@|\?.*/gs, '')
    : resolve(address);
  const feedId = `${feedName}@${location}`.slice(0, FEED_NAME_CHARS_MAX);
  await withClient(flags, (cluster) =>
    runFeed(
      { cluster, open, feedName, after, notes, acceptsLostOf, endsCaughtUp: flags.until === 'now' },
      {
        json: flags.json === true,
        isFromGiven: from !== undefined,
        metricsListen,
        report: (ms, signal) => cluster.reportFeed(feedId, BigInt(ms) * NS_PER_MS, { signal }),
      },
    ),
  );
}

/**
 * Validates the flags common to all feed targets. Returns the timestamp, in nanoseconds, after
 * which a new target's events begin.
 */
function checkFlags({ name, from, metricsListen }: Flags): { readonly after: bigint } {
  if (!NAME.test(name)) {
    throw new MisuseError(
      `--name takes a small letter, then up to 39 small letters, digits and _, got '${name}'`,
    );
  }
  checkListen('--metrics-listen', metricsListen);
  const after = afterOf(from === 'now' ? undefined : (from ?? '0'));
  if (after / NS_PER_MS > Date.now() + AHEAD_DAYS_MAX * DAY_MS)
    throw new MisuseError(`--from may be at most ${AHEAD_DAYS_MAX} days ahead, got '${from}'`);
  return { after };
}

function addFormerCluster(id: string, before: readonly string[] = []): string[] {
  if (/^[0-9a-f]{32}$/.test(id)) return [...before, id];
  throw new MisuseError(`--accept-lost takes the id of a former cluster, got '${id}'`);
}

/**
 * Throws `MisuseError` unless there is exactly 1 argument. Commander's own check would echo the
 * arguments, including any password in the address.
 */
function checkOneTarget(args: readonly string[]): void {
  if (args.length === 1) return;
  throw new MisuseError(
    `a feed takes one target, got ${args.length} arguments: run a feed for each, and put quotes around an address with spaces`,
  );
}
