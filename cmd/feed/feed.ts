import { resolve } from 'node:path';
import { type Command, Option } from 'commander';
import { FEED_NAME_CHARS_MAX } from '../../server/core/limits.ts';
import { FeedError } from '../../tools/feed/error.ts';
import { EXIT_MISUSE } from '../../tools/terminal/exit.ts';
import { type ConnectionFlags, withClient, withConnection } from '../cluster/connect.ts';
import { exitWith } from '../exit-with.ts';
import { addFormerCluster, checkFlags, checkOneTarget, type FeedFlags } from './flags.ts';
import { prepareTarget, type TargetFlags, withTargets } from './targets.ts';

interface Flags extends ConnectionFlags, FeedFlags, TargetFlags {}

/** The sockets of a target that hangs must not keep the process alive for longer than this. */
const LINGER_MS = 2_000;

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
    .option('--from <time>', "a new target begins at that day or time, or 'now' (default: all)")
    .option(
      '--notes',
      "add the transfers' notes and their erasures; the target then always needs this",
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
  // The user and the parameters of an address may hold a password.
  const place = address.includes('://')
    ? address.replace(/(?<=:\/\/)[^?]*@|\?.*/gs, '')
    : resolve(address);
  const known = `${feedName}@${place}`.slice(0, FEED_NAME_CHARS_MAX);
  await withClient(flags, (cluster) =>
    runFeed(
      { cluster, open, feedName, after, notes, acceptsLostOf, endsCaughtUp: flags.until === 'now' },
      {
        json: flags.json === true,
        isFromGiven: from !== undefined,
        metricsListen,
        report: (ms, signal) => cluster.reportFeed(known, BigInt(ms) * 1_000_000n, { signal }),
      },
    ),
  );
}
