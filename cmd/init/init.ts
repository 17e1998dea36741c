import { randomBytes } from 'node:crypto';
import { copyFileSync, existsSync, mkdirSync, readdirSync, rmSync, statSync } from 'node:fs';
import { join } from 'node:path';
import type { Command } from 'commander';
import { hostAndPort } from '../../client/connection/address.ts';
import { certNameOf, tlsFilesIn } from '../../live/cluster/certificates.ts';
import type { ConfigInput } from '../../server/node/config/schema.ts';
import { newClusterId } from '../../server/node/files/data-folder.ts';
import { writeWhole, writeWholeText } from '../../server/node/files/whole-file.ts';
import { issueCa, issueClient, issueServer } from '../../server/node/tls/issue.ts';
import { writePair } from '../../server/node/tls/pem.ts';
import { addAdministrator } from '../access/administrators.ts';
import { MisuseError } from '../terminal/exit.ts';
import { table, toJson } from '../terminal/show.ts';
import { configsOf, type LayoutFlags, SECRET_FILE, SERVER_PAIR } from './configs.ts';

const CONFIG_FILE = 'config.json';
const CLIENT_FILE = 'client.json';
const CERTS_FOLDER = 'certs';

const EXAMPLE = `
Users reach a server at PORT (7401), Prometheus 30 above it, and other servers 100 above it.
The zones of the first server's city lead.

Example:
  evenkeel init retail --administrator ann --server hangzhou/hz1=10.0.0.1 \\
    --server hangzhou/hz2=10.0.1.1 --server shanghai/sh1=10.1.0.1`;

interface Flags extends LayoutFlags {
  readonly json?: true;
}

/** Adds `init`, which writes files and asks no machine. */
export function register(program: Command): void {
  program
    .command('init <folder>')
    .description(
      "write a new cluster's id, secret, certificates and configurations, a folder for each machine",
    )
    .requiredOption(
      '--server <place>',
      '[CITY/]ZONE=HOST[:PORT], once for each server',
      (place, places?: string[]) => [...(places ?? []), place],
    )
    .option('--units <n>', 'shards of the books, for good', '4')
    .option('--config-dir <dir>', 'where each machine will have these files', '/etc/evenkeel')
    .option('--data-dir <dir>', 'where each machine will keep its data', '/var/lib/evenkeel')
    .option(
      '--administrator <name>',
      'who gets a certificate that may grant; repeatable (default: admin)',
      addAdministrator,
    )
    .option('--json', 'JSON on stdout')
    .addHelpText('after', EXAMPLE)
    .action((folder: string, flags) => init(folder, { administrator: ['admin'], ...flags }));
}

function init(folder: string, flags: Flags): void {
  const clusterId = newClusterId();
  const configs = configsOf(clusterId, flags);
  const servers = configs[0]!.servers.map((server) => ({
    ...server,
    folder: join(folder, `${server.zone}-${server.id}`),
  }));
  write(folder, servers, configs, flags.administrator);
  const certsFolder = join(folder, CERTS_FOLDER);
  const clientFile = join(folder, CLIENT_FILE);
  if (flags.json) {
    console.log(toJson({ clusterId, servers, clientFile, certsFolder }));
    return;
  }
  const rows = servers.map((one) => [`${one.id}`, one.zone, one.address, one.folder]);
  console.log(`cluster ${clusterId}
${table([['server', 'zone', 'gRPC', 'files'], ...rows])}

1. Copy each server's files to ${flags.configDir} on its machine, for the user that runs it.
2. Run there: evenkeel server --config ${join(flags.configDir, CONFIG_FILE)}
3. Look from anywhere: EVENKEEL_CLIENT=${clientFile} evenkeel status
4. That file makes you cert:${flags.administrator[0]}, who may grant. Let a program in:
   evenkeel cert client cards --dir ${certsFolder}
   evenkeel access grant cert:cards writer
Keep ${join(certsFolder, 'ca.key')} and a copy of ${SECRET_FILE} where no server is, and show them to nobody.`);
}

/** Writes all files or none, and never over others: a lost secret can't be made again. */
function write(
  root: string,
  servers: readonly { id: number; folder: string; address: string }[],
  configs: readonly ConfigInput[],
  administrators: readonly string[],
): void {
  if (existsSync(root) && (!statSync(root).isDirectory() || readdirSync(root).length > 0)) {
    throw new MisuseError(`${root} is no empty folder; nothing was changed: name a new one`);
  }
  mkdirSync(root, { recursive: true });
  const secret = `${randomBytes(32).toString('hex')}\n`;
  const made: string[] = [];
  try {
    const certs = join(root, CERTS_FOLDER);
    mkdirSync(certs);
    made.push(certs);
    const ca = issueCa(`Evenkeel CA ${configs[0]!.clusterId}`);
    const caFiles = tlsFilesIn(certs, 'ca');
    writePair(ca, caFiles);
    for (const name of administrators) writePair(issueClient(ca, name), tlsFilesIn(certs, name));
    for (const [i, { id, folder, address }] of servers.entries()) {
      mkdirSync(folder);
      made.push(folder);
      writeWhole(folder, CONFIG_FILE, configs[i]);
      writeWholeText(folder, SECRET_FILE, secret, 0o600);
      const files = tlsFilesIn(folder, SERVER_PAIR);
      writePair(issueServer(ca, [certNameOf(id), hostAndPort(address).host]), files);
      copyFileSync(caFiles.certFile, files.caFile);
    }
    writeWhole(root, CLIENT_FILE, {
      servers: servers.map(({ address }) => address),
      tls: tlsFilesIn(CERTS_FOLDER, administrators[0]!),
    });
  } catch (error) {
    for (const folder of made) rmSync(folder, { recursive: true, force: true });
    throw error;
  }
}
