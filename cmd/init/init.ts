import { randomBytes } from 'node:crypto';
import { existsSync, readdirSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { type Command, Option } from 'commander';
import { newClusterId } from '../../server/system/files/data-folder.ts';
import {
  CERTS_FOLDER,
  CLIENT_FILE,
  CONFIG_FILE,
  serverFolders,
  writeClusterFiles,
} from '../../tools/init/cluster-files.ts';
import { configsOf, isIssued, type LayoutFlags, SECRET_FILE } from '../../tools/init/configs.ts';
import { JOBS_FOLDER } from '../../tools/init/job-files.ts';
import type { JoinFlags } from '../../tools/init/join.ts';
import { writeJoiner } from '../../tools/init/join.ts';
import { survivalText } from '../../tools/init/survival.ts';
import {
  CONFIG_DIR,
  DATA_DIR,
  INSTALL_FILE,
  systemdUnitFor,
} from '../../tools/init/systemd-unit.ts';
import { templateIn } from '../../tools/init/template.ts';
import { tokenFilesOf } from '../../tools/init/tokens.ts';
import { capacityText, growthText } from '../../tools/init/units-text.ts';
import { certsFolderOf } from '../../tools/local/certificates.ts';
import { CLUSTER_FILE } from '../../tools/local/cluster-folder.ts';
import { MisuseError } from '../../tools/terminal/exit.ts';
import { addValue, parseWhole } from '../../tools/terminal/parse.ts';
import { printOut, table, toJson } from '../../tools/terminal/show.ts';
import { withUnits } from '../options/units.ts';
import { askForLayout, DEFAULT_ADMINISTRATOR } from './prompts.ts';
import { addAdminOrToken, withServices } from './service-flags.ts';

const ACCOUNTS_MAX = 10 ** 12;

interface Flags extends LayoutFlags {
  /** The expected number of accounts. */
  readonly accounts?: number;
  readonly json?: true;
}

type Prompted = 'server' | 'administrator';
type GivenFlags = Omit<Flags, Prompted> & Partial<Pick<Flags, Prompted>>;

/**
 * Adds `init`, which writes a new cluster's configuration and certificates, without contacting any
 * machine.
 */
export function register(program: Command): void {
  const command = program
    .command('init <folder>')
    .optionsGroup('For a new cluster:')
    .option(
      '--server <place>',
      '[CITY/]ZONE=HOST[:PORT], once for each server; without this option, the command asks for the servers',
      addValue,
    );
  withUnits(command, 'one busy unit for each server of a zone, and 3 spare ones')
    .option(
      '--accounts <n>',
      'the number of accounts that you expect, for advice on units and memory',
      (text) => parseWhole('--accounts', text, ACCOUNTS_MAX, 1),
    )
    .addOption(new Option('--copies <n>', 'replicas of each unit (default: 3)').choices(['3', '5']))
    .option('--config-dir <dir>', 'where each machine will have these files', CONFIG_DIR)
    .option('--data-dir <dir>', 'where each machine will keep its data', DATA_DIR)
    .option(
      '--administrator <name>',
      `an administrator: a NAME, for which a certificate is created, or token:NAME; repeatable (default: ${DEFAULT_ADMINISTRATOR})`,
      addAdminOrToken,
    )
    .optionsGroup('To add a server:')
    .addOption(
      new Option(
        '--join <place>',
        "[CITY/]ZONE=HOST[:PORT]: add one more server's files to a folder that init wrote",
      ).conflicts([
        'server',
        'units',
        'spareUnits',
        'accounts',
        'copies',
        'configDir',
        'dataDir',
        'administrator',
      ]),
    )
    .option(
      '--id <n>',
      'the id of the new server (default: the next id after the highest in the folder)',
    );
  withServices(command.optionsGroup('Options:'))
    .option('--json', 'print JSON')
    .action(async (folder: string, given: GivenFlags & Partial<JoinFlags>) => {
      if (given.join !== undefined) return initJoiner(folder, { ...given, join: given.join });
      if (given.id !== undefined) throw new MisuseError('--id goes with --join');
      checkEmpty(folder);
      init(folder, await prompted(given));
    });
}

async function prompted(given: GivenFlags): Promise<Flags> {
  const { server, administrator = [DEFAULT_ADMINISTRATOR] } = given;
  if (server !== undefined) return { ...given, server, administrator };
  if (!process.stdin.isTTY) {
    throw new MisuseError('there is no terminal to ask: give --server once for each server');
  }
  const check = (places: readonly string[]) =>
    configsOf(newClusterId(), { ...given, server: places, administrator });
  // Validate the flags before the first prompt, because no answer could fix them.
  const { copies: _, ...uncounted } = given;
  configsOf(newClusterId(), { ...uncounted, server: ['zone=localhost'], administrator });
  tokenFilesOf(given);
  const answers = await askForLayout({
    input: process.stdin,
    output: process.stderr,
    administrators: given.administrator,
    hasUnits: given.units !== undefined || given.spareUnits !== undefined,
    checkCluster: check,
  });
  return { ...given, ...answers };
}

function init(folder: string, flags: Flags): void {
  const clusterId = newClusterId();
  const configs = configsOf(clusterId, flags);
  const servers = serverFolders(folder, configs);
  const unit = systemdUnitFor(flags.configDir, flags.dataDir);
  // Check again: the prompts may have taken long, and an overwritten secret cannot be recovered.
  checkEmpty(folder);
  writeClusterFiles(folder, configs, flags, `${randomBytes(32).toString('hex')}\n`);
  const certsFolder = join(folder, CERTS_FOLDER);
  const clientFile = join(folder, CLIENT_FILE);
  const survives = survivalText({ zones: configs[0]!.zones!, servers });
  const counts = { units: configs[0]!.units!, spareUnits: configs[0]!.spareUnits ?? 0 };
  const zoneSizes = Map.groupBy(servers, ({ zone }) => zone).values();
  const serversPerZone = Math.min(...zoneSizes.map(({ length }) => length));
  const hasFullReplica = new Set(configs[0]!.zones!.map(({ city }) => city)).size === 2;
  const capacity = capacityText(counts, { serversPerZone, hasFullReplica }, flags.accounts);
  if (flags.json) {
    console.log(
      toJson({ clusterId, servers, clientFile, certsFolder, survives, ...counts, capacity }),
    );
    return;
  }
  const rows = servers.map((one) => [`${one.id}`, one.zone, one.address, one.folder]);
  const config = `--config ${join(flags.configDir, CONFIG_FILE)}`;
  const start =
    unit === null
      ? `as the user who owns them and ${flags.dataDir}: evenkeel doctor ${config} && evenkeel server ${config}`
      : `as root: sh ${join(flags.configDir, INSTALL_FILE)}`;
  const urls = configs.flatMap(({ consoleListen, httpListen }) => [
    ...(consoleListen === undefined ? [] : [`\nconsole: https://${consoleListen}/`]),
    ...(httpListen === undefined ? [] : [`\nhttp: https://${httpListen}`]),
  ]);
  console.log(`cluster ${clusterId}
${table([['server', 'zone', 'gRPC', 'files'], ...rows])}${urls.join('')}
${survives}
${growthText(counts)}
${capacity}

1. Copy each server's files to ${flags.configDir} on its machine.
2. Check and start it there, ${start}
3. Check the cluster from any machine: EVENKEEL_CLIENT=${clientFile} evenkeel status
4. That file makes you cert:${flags.administrator.find(isIssued)}, who may grant roles. To let a program in:
   evenkeel cert client cards --dir ${certsFolder}
   evenkeel access grant cert:cards writer
5. ${join(folder, JOBS_FOLDER)} has the files for the backup, the job that closes days, and Prometheus.
Keep ${join(certsFolder, 'ca.key')} and a copy of ${SECRET_FILE} on a machine that runs no server, and keep both secret.`);
}

function checkEmpty(root: string): void {
  if (existsSync(root) && (!statSync(root).isDirectory() || readdirSync(root).length > 0)) {
    throw new MisuseError(`${root} is not an empty folder; nothing was changed: name a new one`);
  }
}

/**
 * Runs `init --join`: writes the files of one more server, and prints the commands that add it to
 * the cluster.
 */
async function initJoiner(root: string, flags: JoinFlags & { json?: true }): Promise<void> {
  const localCerts = existsSync(join(root, CLUSTER_FILE)) ? certsFolderOf(root) : null;
  const model = templateIn(root, localCerts);
  const { row, folder, newZones, canBalance } = await writeJoiner(root, model, flags);
  const commands = [
    ...newZones.map(
      ({ name, city, leaderWeight }) =>
        `evenkeel zone add ${name} --city '${city.replaceAll("'", "'\\''")}' --leader-weight ${leaderWeight}`,
    ),
    `evenkeel member add ${row.id} --zone ${row.zone} --address ${row.address} --peer-address ${row.peerAddress}${row.certName === undefined ? '' : ` --cert-name ${row.certName}`}`,
    ...(canBalance ? ['evenkeel unit balance --apply'] : []),
  ];
  const text = `server ${row.id} in ${row.zone}: ${folder}

1. Copy these files to its machine and start it, as you did with the others. It waits to be added.
2. Run anywhere:
   ${commands.join('\n   ')}`;
  const jobs = join(root, JOBS_FOLDER);
  const copyJobs = existsSync(jobs)
    ? `\n3. Copy the folders in ${jobs} to their machines again, and reload Prometheus.`
    : '';
  const leaderAdvice =
    model.isSuccessor && newZones.some(({ leaderWeight }) => leaderWeight === 0)
      ? "\nThe leaders stay in the promoted server's city. To move them here, give --leader-weight 1 in the 'zone add' above, and set the other city's zone to 0 with 'evenkeel zone set'."
      : '';
  printOut(flags, { server: { ...row, folder }, commands }, `${text}${copyJobs}${leaderAdvice}`);
}
