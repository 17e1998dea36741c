import { join } from 'node:path';
import { type Command, Option } from 'commander';
import { ClientError } from '../../client/index.ts';
import { consoleUrlOf, httpUrlOf } from '../../live/cluster/cluster-plan.ts';
import { LocalCluster } from '../../live/cluster/local-cluster.ts';
import { TemporaryFolder } from '../../live/cluster/temporary-folder.ts';
import { EvenkeelError } from '../../server/core/error.ts';
import type { LogLine } from '../../server/core/log-line.ts';
import { REPLICAS_BY_DEFAULT, type UnitCounts } from '../../server/core/topology.ts';
import { writeAtomic } from '../../server/system/files/atomic-file.ts';
import { tlsFilesIn } from '../../server/system/tls/names.ts';
import {
  defaultUnits,
  EVEN_UNITS,
  parseUnits,
  type UnitFlags,
} from '../../tools/init/unit-flags.ts';
import { growthText } from '../../tools/init/units-text.ts';
import { certsFolderOf } from '../../tools/local/certificates.ts';
import { readCluster } from '../../tools/local/cluster-folder.ts';
import { FailedError } from '../../tools/terminal/exit.ts';
import { addValue, parseWhole } from '../../tools/terminal/parse.ts';
import { ProgressLine } from '../../tools/terminal/progress.ts';
import { table, toJson } from '../../tools/terminal/show.ts';
import { addAdministrator } from '../access/administrators.ts';
import { LOCAL_CLIENT_FILE, switchLine } from '../cluster/client-file.ts';
import { withUnits } from '../options/units.ts';
import { SERVER_COMMAND } from './server-command.ts';
import { applySetup, parseSetup, type Setup, type SetupFlags } from './up-setup.ts';

const DEFAULT_PORT = 7_401;
/**
 * Highest `--port`. It leaves space above for the peer, control, HTTP, console and metrics ports.
 */
const FIRST_PORT_MAX = 65_500;
const PARENT_POLL_MS = 250;

interface Flags extends UnitFlags, SetupFlags {
  readonly port: string;
  readonly data: string;
  readonly single?: true;
  readonly temporary?: true;
  readonly drill?: true;
  readonly tls: boolean;
  readonly json?: true;
}

/** What `up` prints once the cluster is serving. */
interface RunningCluster extends UnitCounts {
  readonly servers: readonly {
    readonly id: number;
    readonly zone: string;
    readonly address: string;
    readonly http: string;
    readonly console: string;
    readonly metrics: string;
  }[];
  readonly clusterId: string;
  /**
   * Address of the socket through which a test moves the clock. Only with `--single --temporary`.
   */
  readonly control?: string;
  readonly data: string;
  readonly administrators: readonly { readonly name: string; readonly clientFile: string }[];
  readonly bank?: { readonly ledger: number };
  /** The paths of each `--client`'s files, by its name. */
  readonly clients?: Readonly<Record<string, ClientPaths>>;
}

interface ClientPaths {
  readonly ca: string;
  readonly cert: string;
  readonly key: string;
  /** The file for EVENKEEL_CLIENT. */
  readonly clientFile: string;
}

/** Adds `up`, which runs 3 zones, or one server, on this machine until Ctrl-C. */
export function register(program: Command): void {
  const command = program
    .command('up')
    .option('--data <dir>', 'where the zones keep their data', 'evenkeel-data')
    .option('--single', 'run one server in place of three zones')
    .addOption(
      new Option(
        '--temporary',
        'delete the data when the cluster stops, and stop when the parent process ends; with --single, a test can move the clock',
      ).conflicts('data'),
    );
  withUnits(
    command,
    'the units that the data folder has; for a new folder, 1 busy unit and 3 spare units; with --temporary, 4 even units',
  )
    .option(
      '--port <n>',
      'the first gRPC port; the other ports are up to 32 above it, but HTTP and the console may take any free port. 0 takes free ports for all',
      `${DEFAULT_PORT}`,
    )
    .option(
      '--drill',
      'open control sockets, so that the network between servers can be partitioned and slowed',
    )
    .option(
      '--administrator <name>',
      "create an administrator's certificate; a new cluster then enforces grants; repeatable",
      addAdministrator,
    )
    .option(
      '--client <name=roles>',
      "create a program's certificate with exactly these roles, such as cards=writer,reader; the cluster enforces grants from then on; repeatable",
      addValue,
    )
    .option(
      '--bank [file]',
      "open an institution from a file, as 'bank open' does, and reserve its ledger. Without a file, open the sample minibank: ledger 7001, in EUR, with today as its first day and with loan product 1",
    )
    .addOption(
      new Option(
        '--no-tls',
        'use plaintext between servers, so that servers without certificates can join',
      ).conflicts(['administrator', 'client']),
    )
    .option('--json', 'print the addresses as one line of JSON')
    .action(up);
}

async function up(flags: Flags): Promise<void> {
  const firstPort =
    flags.port === '0' ? 0 : parseWhole('--port', flags.port, FIRST_PORT_MAX, 1_024);
  const setup = parseSetup(flags);
  const ended = Promise.withResolvers<void>();
  process.on('SIGINT', () => ended.resolve());
  process.on('SIGTERM', () => ended.resolve());
  if (!flags.temporary) return run(flags, setup, firstPort, ended.promise);
  const { ppid } = process;
  setInterval(() => process.ppid !== ppid && ended.resolve(), PARENT_POLL_MS).unref();
  // If the parent ended before `ppid` was read, the closed pipe is the only sign.
  process.stdout.on('error', () => ended.resolve());
  const folder = new TemporaryFolder();
  try {
    await run({ ...flags, data: folder.path }, setup, firstPort, ended.promise, folder);
  } finally {
    folder.remove();
  }
}

/** Returns the units and the number of zones: those of the flags, or the folder's, or the default. */
function layoutOf(flags: Flags): { counts: Required<UnitCounts>; zones: 1 | 3 } {
  const given = parseUnits(flags);
  const stored = readCluster(flags.data);
  // Programs under test should meet transfers between units.
  const byDefault = flags.temporary ? EVEN_UNITS : defaultUnits([], REPLICAS_BY_DEFAULT);
  const { units, spareUnits = 0 } = given ?? stored ?? byDefault;
  return {
    counts: { units, spareUnits },
    zones: flags.single || stored?.zones.length === 1 ? 1 : 3,
  };
}

async function run(
  flags: Flags,
  setup: Setup,
  firstPort: number,
  ended: Promise<void>,
  temporary?: TemporaryFolder,
): Promise<void> {
  // Only for temporary data: after a restart, the real clock would be behind the books.
  const movableClock = flags.single === true && flags.temporary === true;
  const { counts, zones } = layoutOf(flags);
  const progress = new ProgressLine({ plain: true });
  progress.step(`starting ${zones === 1 ? 'one server' : 'three zones'} in ${flags.data}`);
  progress.note(
    `${zones === 1 ? 'its log is' : 'their logs are'} ${join(flags.data, '*', 'server.log')}`,
  );
  const cluster = await LocalCluster.create({
    dataDir: flags.data,
    ...counts,
    zones,
    ...(firstPort > 0 && { firstPort }),
    // Disable the clock jump guard, because a laptop VM's clock jumps after each sleep.
    overrides: { limits: { clockJumpSeconds: 0 }, ...(movableClock && { movableClock }) },
    metrics: true,
    consoles: true,
    http: true,
    drill: flags.drill === true || movableClock,
    tls: flags.tls,
    administrators: setup.administrators,
    clients: [...setup.clients.keys()],
    command: SERVER_COMMAND,
    log,
    onWait: (text) => progress.update(text),
  }).catch(explainConflict);
  for (const server of cluster.servers) server.on('started', (pid) => temporary?.usedBy(pid));
  cluster.on('restarted', ({ id }) => console.error(`server ${id} was started again`));
  try {
    const started = start(cluster, setup).then(() => true);
    if (!(await Promise.race([started, ended.then(() => false)]))) return;
    const write = (name: string) => writeClientFile(flags.data, name, cluster.addresses);
    const administrators = (flags.administrator ?? []).map((name) => ({
      name: `cert:${name}`,
      clientFile: write(name).clientFile,
    }));
    const clients = [...setup.clients.keys()].map((name) => [name, write(name)] as const);
    const servers = cluster.servers.map(({ id, zone, address, plan }) => ({
      id,
      zone,
      address,
      http: httpUrlOf(plan),
      console: consoleUrlOf(plan),
      metrics: `http://${plan.config.metricsListen}/metrics`,
    }));
    const { config, controlPort } = cluster.servers[0]!.plan;
    writeAtomic(flags.data, LOCAL_CLIENT_FILE, {
      servers: cluster.addresses,
      clusterId: config.clusterId,
    });
    const running = {
      ...{ http: servers[0]!.http, servers, data: flags.data, administrators },
      clusterId: config.clusterId,
      ...counts,
      ...(movableClock && { control: `127.0.0.1:${controlPort}` }),
      ...(setup.bank && { bank: { ledger: setup.bank.ledger } }),
      ...(clients.length > 0 && { clients: Object.fromEntries(clients) }),
    };
    console.log(flags.json ? toJson(running) : textOf(running, firstPort, flags.temporary));
    await ended;
  } finally {
    await cluster.stop();
  }
}

async function start(cluster: LocalCluster, setup: Setup): Promise<void> {
  await cluster.start({ majoritySuffices: true });
  if (setup.bank === undefined && setup.clients.size === 0) return;
  await cluster.administer((admin) => applySetup(admin, setup)).catch(explainDenial);
}

/** Writes the file with which commands use a certificate of the cluster, and returns all paths. */
function writeClientFile(data: string, name: string, servers: readonly string[]): ClientPaths {
  const certs = certsFolderOf(data);
  writeAtomic(certs, `${name}.json`, { servers, tls: tlsFilesIn('.', name) });
  const { caFile, certFile, keyFile } = tlsFilesIn(certs, name);
  return { ca: caFile, cert: certFile, key: keyFile, clientFile: join(certs, `${name}.json`) };
}

function textOf(running: RunningCluster, firstPort: number, isTemporary = false): string {
  const { servers, data, administrators, control, bank, clients = {} } = running;
  const rows = servers.map(({ id, zone, address }) => [`${id}`, zone, address]);
  const also = (use: 'console' | 'http') => `(also ${servers[1]![use]} and ${servers[2]![use]})`;
  const addresses = servers.map(({ address }) => address).join();
  const { EVENKEEL_CLIENT, EVENKEEL_SERVERS } = process.env;
  const usual =
    firstPort === DEFAULT_PORT ? [] : [`for other commands: export EVENKEEL_SERVERS=${addresses}`];
  return [
    table([['server', 'zone', 'gRPC'], ...rows]),
    ...(servers.length === 1
      ? [`console: ${servers[0]!.console}`, `http: ${servers[0]!.http}`]
      : [
          `console: ${servers[0]!.console} ${also('console')}`,
          `http: ${servers[0]!.http}`,
          `      ${also('http')}`,
          "survives the loss of any one zone; if hz1 and hz2 are both lost, 'evenkeel promote' carries on with sh1",
        ]),
    growthText(running),
    ...(bank === undefined ? [] : [`the bank is open in ledger ${bank.ledger}`]),
    ...(control === undefined ? [] : [`control socket for the clock: ${control}`]),
    `data in ${data}; Ctrl-C stops ${servers.length === 1 ? 'it' : 'all three'}${isTemporary ? ' and removes the data' : ''}`,
    ...(EVENKEEL_CLIENT || EVENKEEL_SERVERS
      ? [`your shell may send commands to another cluster; for this one: ${switchLine(data)}`]
      : usual),
    ...administrators.map(
      ({ name, clientFile }) => `to be ${name}: export EVENKEEL_CLIENT=${clientFile}`,
    ),
    ...Object.entries(clients).map(
      ([name, { clientFile }]) => `to be cert:${name}: export EVENKEEL_CLIENT=${clientFile}`,
    ),
  ].join('\n');
}

function explainDenial(error: unknown): never {
  if (!(error instanceof ClientError) || error.code !== 'permission_denied') throw error;
  const hint = 'this folder enforces grants: pass --client or --administrator at every start';
  throw new FailedError(error.message, { cause: error, hint });
}

function explainConflict(error: unknown): never {
  const isTaken =
    error instanceof EvenkeelError && ['port_in_use', 'data_folder_locked'].includes(error.code);
  if (!isTaken) throw error;
  const hint =
    "each cluster needs its own ports and folder: 'evenkeel up --port 7601 --data second'";
  throw new FailedError(error.message, { cause: error, hint });
}

/** Prints the local cluster's log messages on stderr as plain text, except debug messages. */
const log: LogLine = (level, text, fields = {}) => {
  if (level === 'debug') return;
  const details = Object.entries(fields).map(([name, value]) => `${name} ${String(value)}`);
  console.error(details.length === 0 ? text : `${text} (${details.join(', ')})`);
};
