import type { Command } from 'commander';
import { FailedError, MisuseError } from '../../tools/terminal/exit.ts';
import { printOut } from '../../tools/terminal/show.ts';
import { parseServerId } from './change.ts';

interface Flags {
  readonly config: string;
  readonly json?: true;
}

export function register(member: Command): void {
  member
    .command('readmit <id>')
    .requiredOption('--config <file>', "the server's configuration file")
    .option('--json', 'print JSON')
    .action(run);
}

async function run(idText: string, flags: Flags): Promise<void> {
  const serverId = parseServerId('id', idText);
  // Loaded lazily, because no other `member` command needs the configuration schema.
  const { loadConfig } = await import('../../server/system/config/config.ts');
  const { readmit } = await import('../../server/system/files/refused-folder.ts');
  const { server, dataDir } = loadConfig(flags.config);
  if (server !== serverId) {
    const text = `--config: ${flags.config} belongs to server ${server}; run this on the machine of server ${serverId}`;
    throw new MisuseError(text);
  }
  if (!readmit(dataDir)) {
    throw new FailedError(`not_refused: ${dataDir} is marked neither as refused nor as diverged`, {
      code: 'not_refused',
      hint: `start the server; if its disk was wiped, run 'evenkeel member replace ${serverId}'`,
    });
  }
  printOut(flags, { serverId }, `server ${serverId} is readmitted: start it`);
}
