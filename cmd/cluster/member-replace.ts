import { spawn } from 'node:child_process';
import { once } from 'node:events';
import type { Command } from 'commander';
import type { EvenkeelClient } from '../../client/index.ts';
import type { ServerConfig } from '../../server/system/config/config.ts';
import { topologiesOf } from '../../tools/health/answers.ts';
import { FailedError } from '../../tools/terminal/exit.ts';
import { Progress } from '../../tools/terminal/progress.ts';
import { ask } from './ask-servers.ts';
import {
  type ChangeFlags,
  COPY_TIMEOUT_SECONDS,
  parseServerId,
  report,
  timeoutMs,
  withChange,
} from './change.ts';
import { withClient } from './connect.ts';
import { checkAllKnowCertNames, shareOf, unitsBehind } from './new-member.ts';
import { addressesOf } from './servers.ts';
import { isSettledIn, type Look, unitsLeft, watchCluster } from './watch-cluster.ts';

interface Flags extends ChangeFlags {
  readonly config: string;
  readonly start?: string;
  readonly dataDeleted?: true;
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
        'a shell command that starts the server; it is run at the right moment',
      )
      .option(
        '--data-deleted',
        'confirm that you have deleted the data folder, if it is on another machine',
      ),
    'the new server has all its replicas',
    COPY_TIMEOUT_SECONDS,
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
    const look = await watchCluster(client, flags, `server ${id} gets its replicas`, (now) =>
      copiesLeft(now, formerId, id),
    );
    const { facts, text } = shareOf(look, id);
    const state = look === null ? 'gets its replicas once it runs' : 'has all its replicas';
    report(
      flags,
      { serverId: id, formerServerId: formerId, ...facts },
      `server ${id} has replaced server ${formerId}, and ${state}${text}`,
    );
  });
}

/**
 * Returns the addresses to contact for `member replace`, without that of the server being replaced,
 * where a new process may run that knows nothing of the cluster yet.
 */
function othersOf({ server, servers }: ServerConfig, flags: Flags): string[] {
  const configured = servers.map(({ address }) => address);
  const own = servers.find(({ id }) => id === server)!.address;
  const others = addressesOf(flags, process.env, configured).filter((address) => address !== own);
  if (others.length > 0) return others;
  throw new FailedError(
    `last_voter: no server but ${own} is named; give --servers, or restore a backup if there is no other`,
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
  const progress = new Progress({ plain: flags.start !== undefined });
  try {
    const id = await replaceServer({
      client,
      progress,
      timeoutMs: timeoutMs(flags),
      formerId,
      file: flags.config,
      config,
      folder: flags.dataDeleted ? null : config.dataDir,
      ask: async (address) => topologiesOf([await ask(address, flags)])[0] ?? null,
    });
    progress.done();
    if (flags.start === undefined) progress.note(`start server ${id} now, unless it runs`);
    else await start(flags.start);
    return id;
  } finally {
    progress.stop();
  }
}

async function start(line: string): Promise<void> {
  const child = spawn(line, { shell: true, stdio: ['ignore', process.stderr, process.stderr] });
  const [code, signal] = (await once(child, 'exit')) as [number | null, string | null];
  if (code === 0) return;
  throw new FailedError(
    `start_failed: '${line}' has exited with ${code ?? signal}; correct that, and run this again`,
  );
}

/**
 * Describes what remains until server `id` has taken over from `formerId`, or returns '' when done.
 */
function copiesLeft(look: Look, formerId: number, id: number): string {
  const own = look.views.find(({ serverId }) => serverId === id);
  const behind = unitsBehind(look, id);
  if (behind !== '') return own === undefined ? `${behind}; it does not answer from here` : behind;
  return unitsLeft(look, 'yet to be copied', (unit) => {
    const { latest, holders, level, isPlaced } = unit;
    if (latest === undefined || (isPlaced && !isSettledIn(look, unit))) return true;
    const lags = own !== undefined && holders.includes(id) && !level.includes(id);
    return lags || [...latest.voters, ...latest.learners].includes(formerId);
  });
}
