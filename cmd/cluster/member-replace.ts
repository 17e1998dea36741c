import type { Command } from 'commander';
import type { EvenkeelClient } from '../../client/index.ts';
import type { ServerConfig } from '../../server/system/config/config.ts';
import { topologiesOf } from '../../tools/health/topology-result.ts';
import { FailedError } from '../../tools/terminal/exit.ts';
import { ProgressLine } from '../../tools/terminal/progress.ts';
import { printOut } from '../../tools/terminal/show.ts';
import { addressesOf } from './addresses.ts';
import {
  type ChangeFlags,
  MOVE_TIMEOUT_SECONDS,
  parseServerId,
  timeoutMs,
  withChange,
} from './change.ts';
import { withClient } from './connect.ts';
import { checkAllKnowCertNames, replicaSummary, unitsBehind } from './new-member.ts';
import { NEW_POLICY_ADVICE } from './policy-advice.ts';
import { queryServer } from './query-servers.ts';
import { runStartCommand } from './start-command.ts';
import { isSettledIn, type PollState, unitsLeft, watchCluster } from './watch-cluster.ts';

interface Flags extends ChangeFlags {
  readonly config: string;
  readonly start?: string;
  readonly dataDeleted?: true;
  readonly keepData?: true;
}

export function register(member: Command): void {
  withChange(
    member
      .command('replace <id>')
      .requiredOption(
        '--config <file>',
        "the server's configuration file, which this command rewrites",
      )
      .option(
        '--start <command>',
        'a shell command that starts the server; it runs once the configuration is rewritten',
      )
      .option(
        '--data-deleted',
        'confirm that you have deleted the data folder, if it is on another machine',
      )
      .option(
        '--keep-data',
        "if the folder still has data, as after diverged histories: move the data into a subfolder, for 'evenkeel salvage'",
      ),
    'the new server has all its replicas',
    MOVE_TIMEOUT_SECONDS,
  ).action(run);
}

async function run(idText: string, given: Flags): Promise<void> {
  const formerId = parseServerId('id', idText);
  // Loaded lazily, because no other `member` command needs the configuration schema or SQLite.
  const { loadConfig } = await import('../../server/system/config/config.ts');
  const config = loadConfig(given.config);
  const flags = { ...given, servers: othersOf(config, given).join() };
  await withClient(flags, async (client) => {
    const id = await replace(client, formerId, config, flags);
    const final = await watchCluster(client, flags, `server ${id} gets its replicas`, (now) =>
      replicasLeft(now, formerId, id),
    );
    const { facts, text } = replicaSummary(final, id);
    const state = final === null ? 'gets its replicas once it runs' : 'has all its replicas';
    printOut(
      flags,
      { serverId: id, formerServerId: formerId, ...facts },
      `server ${id} has replaced server ${formerId}, and ${state}${text}`,
    );
    console.error(NEW_POLICY_ADVICE);
  });
}

/**
 * Returns the addresses to contact for `member replace`, without that of the server being replaced,
 * where a new process may run that knows nothing of the cluster yet.
 */
function othersOf({ server, servers }: ServerConfig, flags: Flags): string[] {
  const configured = servers.map(({ address }) => address);
  const self = servers.find(({ id }) => id === server)!.address;
  const others = addressesOf(flags, process.env, configured).filter((address) => address !== self);
  if (others.length > 0) return others;
  throw new FailedError(
    `last_voter: the only known address is ${self}, the server to be replaced; name the other servers with --servers, or restore a backup if the cluster has no other server`,
  );
}

async function replace(
  client: EvenkeelClient,
  formerId: number,
  config: ServerConfig,
  flags: Flags,
): Promise<number> {
  const { replaceServer } = await import('../../tools/init/replace/replace.ts');
  if (config.tls?.plaintext === 'all') await checkAllKnowCertNames(client, flags);
  const progress = new ProgressLine({ plain: flags.start !== undefined });
  try {
    const id = await replaceServer({
      client,
      progress,
      timeoutMs: timeoutMs(flags),
      formerId,
      file: flags.config,
      config,
      folder: flags.dataDeleted ? null : config.dataDir,
      keepsData: flags.keepData === true,
      probe: async (address) => topologiesOf([await queryServer(address, flags)])[0] ?? null,
    });
    progress.done();
    if (flags.start === undefined) progress.note(`start server ${id} now, unless it is running`);
    else await runStartCommand(flags.start);
    return id;
  } finally {
    progress.stop();
  }
}

/**
 * Describes what remains until server `id` has taken over from `formerId`, or returns '' when done.
 */
function replicasLeft(state: PollState, formerId: number, id: number): string {
  const view = state.views.find(({ serverId }) => serverId === id);
  const behind = unitsBehind(state, id);
  if (behind !== '') return view === undefined ? `${behind}; it does not answer from here` : behind;
  return unitsLeft(state, 'yet to be copied', (unit) => {
    const { latest, holders, caughtUp, isPlaced } = unit;
    if (latest === undefined || (isPlaced && !isSettledIn(state, unit))) return true;
    const lags = view !== undefined && holders.includes(id) && !caughtUp.includes(id);
    return lags || [...latest.voters, ...latest.learners].includes(formerId);
  });
}
