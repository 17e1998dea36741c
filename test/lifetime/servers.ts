// The steps by which operators found and change the cluster, as deploy.md, upgrade.md, change.md
// and security.md give them.
import { copyFileSync, cpSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { formatDay } from '../../bank/index.ts';
import { partyFor } from '../../client/index.ts';
import { until } from '../../live/until.ts';
import { unitFlagsText } from '../../tools/init/unit-flags.ts';
import { EVENKEEL } from '../live/support/command.ts';
import { carelessPayment, trespass } from './careless.ts';
import { today } from './clock.ts';
import { CREDIT, SAVINGS } from './customers.ts';
import { type Life, UNITS } from './life.ts';
import { Machine } from './machine.ts';
import { type Name, ROLES } from './office.ts';
import { LEDGER } from './orders.ts';
import { spendersOrder } from './spenders.ts';

export const BUCKET = 'bank';
/** A try that was killed may have added the zone or the server. */
export const ADDING = { as: 'ann', mayRefuse: '_exists: ' } as const;
const ZONES = ['hz1', 'hz2', 'sh1', 'hz1', 'hz2'];
const NAMES = Object.keys(ROLES) as Name[];
const BANKERS: readonly Name[] = ['core', 'rescue'];
const CHANGE_MS_MAX = 180_000;
/** A server reads its certificate and its audit secret again within this time. */
const REREAD_MS = 6_000;

export async function found(life: Life): Promise<void> {
  const { office, setting, customers } = life;
  office.machines = ZONES.slice(0, setting.servers).map((zone) => buy(life, zone));
  const units = unitFlagsText({ units: UNITS, spareUnits: setting.spareUnits });
  await office.once(`init ${office.folder} ${layoutOf(life)} ${units}`);
  await startAll(life);
  if (setting.rights !== 'off') await grantRoles(life);
  if (setting.servers > 3) await office.type('unit balance --apply', { as: 'ann' });
  await setArbiter(life);
  if (setting.rights === 'four eyes') await office.type('access enable --four-eyes', { as: 'ann' });
  await openBank(life);
  await reserveLedger(life);
  await customers.connect();
  await customers.open();
}

export async function grantRoles(life: Life): Promise<void> {
  for (const name of NAMES)
    for (const role of ROLES[name])
      await life.office.type(`access grant cert:${name} ${role}`, { as: 'ann' });
}

export function buy(life: Life, zone: string): Machine {
  const { root, program } = life.office;
  life.machines += 1;
  const onCrash = (text: string) => life.onFailure(new Error(text));
  return new Machine({ root, number: life.machines, zone, program, onCrash });
}

/** Gives the options of `init` and `restore` that name the machines and the administrators. */
export function layoutOf({ office }: Life): string {
  const servers = office.machines.map(({ place }) => `--server ${place}`).join(' ');
  const folders = `--config-dir ${office.path('etc')} --data-dir ${office.path('var')}`;
  return `${servers} ${folders} --administrator ann --administrator bob`;
}

/** Starts the machines of a new cluster, and gives all programs their certificates. */
export async function startAll(life: Life): Promise<void> {
  const { office, setting } = life;
  for (const [i, machine] of office.machines.entries()) {
    machine.install(
      office.path(office.folder, `${machine.options.zone}-${i + 1}`),
      setting.rights !== 'off',
    );
    machine.start();
  }
  await certifyClients(life);
  await office.untilHealthy();
}

export async function setArbiter({ office, setting, clusters }: Life): Promise<void> {
  if (!setting.hasArbiter) return;
  await office.type(`survive city --arbiter s3://${BUCKET}/arbiter-${clusters}`, { as: 'ann' });
}

export function isUpgraded({ office }: Life): boolean {
  return office.program === EVENKEEL;
}

/**
 * Upgrades one server. The cluster runs with both releases until later steps have done the others.
 */
export async function upgrade(life: Life): Promise<string> {
  const { office, random } = life;
  const machine = random.pick(
    office.machines.filter(({ options }) => options.program !== EVENKEEL),
  );
  await machine.stop();
  machine.options.program = EVENKEEL;
  machine.start();
  await office.untilHealthy();
  await followServers(life);
  return `machine ${machine.options.number}`;
}

/** Once all servers have the new release, the commands get it too. */
export async function followServers(life: Life): Promise<void> {
  const { office, customers } = life;
  if (isUpgraded(life) || office.machines.some(({ options }) => options.program !== EVENKEEL))
    return;
  office.program = EVENKEEL;
  await office.untilHealthy();
  await until('the new cluster version', CHANGE_MS_MAX, async () => {
    const { units, ruleVersion } = await customers.client.topology();
    return units.every((unit) => !unit.hasCopy || unit.ruleVersion === ruleVersion);
  });
}

/**
 * The programs that book for the bank get their role first. Overdrafts and other programs come
 * after it.
 */
async function reserveLedger({ office, customers, setting }: Life): Promise<void> {
  for (const name of BANKERS) await office.type(`access grant cert:${name} lender`, { as: 'ann' });
  await office.type('ledger reserve minibank', { as: 'ann' });
  const spending = () => spendersOrder(customers);
  customers.moreKinds = [
    ...[spending, spending, spending],
    () => carelessPayment(customers),
    () => (setting.rights === 'off' ? null : trespass(customers)),
  ];
}

async function openBank(life: Life): Promise<void> {
  const terms = {
    product: CREDIT,
    from: formatDay(life.firstDay),
    rate: '36%',
    dayCount: 'ACT/360',
  };
  const savings = {
    ...{ ...terms, product: SAVINGS, kind: 'deposit' },
    ...{ post: 'monthly', payOut: true, codes: { deposit: 2020, accrued: 2030, expense: 5010 } },
  };
  const file = {
    ...{ name: 'minibank', ledger: LEDGER, scale: 2, timeZone: 'UTC', firstDay: terms.from },
    terms: [terms, savings],
  };
  writeFileSync(life.office.path('bank.json'), JSON.stringify(file));
  await life.office.type('bank open bank.json', { as: 'rescue' });
}

/** Draws a machine for `member replace`. With an arbiter, the far server is left out, because it has its own procedure. */
export function drawReplaceable({ office, random, setting }: Life): Machine {
  return random.pick(office.machines.filter(({ isFar }) => !isFar || !setting.hasArbiter));
}

export async function replaceDisk(life: Life, machine = drawReplaceable(life)): Promise<string> {
  const { office } = life;
  const { serverId } = machine;
  await machine.stop('SIGKILL');
  machine.loseDisk();
  // Its removal lets the cluster take the new version, if all others have the new release.
  if (office.machines.every((one) => one === machine || one.options.program === EVENKEEL))
    machine.options.program = EVENKEEL;
  await office.type(`member replace ${serverId} --config ${office.path('etc/config.json')}`, {
    as: 'ann',
    on: machine,
    onProgress: (said) => /start server \d+ now/.test(said) && machine.start(),
  });
  machine.start();
  fetchFiles(life, machine);
  await followServers(life);
  return `server ${serverId} on machine ${machine.options.number}`;
}

/** `init --join` learns the cluster from the configurations in the office's folder. */
export function fetchFiles({ office }: Life, machine: Machine): void {
  const folder = office.path(
    office.folder,
    `${machine.options.zone}-${machine.certName.split('-')[1]}`,
  );
  cpSync(machine.etc, folder, { recursive: true });
}

/** Installs a new machine, and gives the commands that add it. */
export async function installJoiner(life: Life, zone: string): Promise<string[]> {
  const { office, setting } = life;
  const machine = buy(life, zone);
  const { server, commands } = JSON.parse(
    await office.once(`init ${office.folder} --join ${machine.place} --json`),
  ) as { server: { folder: string }; commands: string[] };
  machine.install(
    server.folder.startsWith('/') ? server.folder : office.path(server.folder),
    setting.rights !== 'off',
  );
  machine.start();
  office.machines.push(machine);
  return commands.map((line) => line.replace(/^evenkeel |'/g, ''));
}

/** A replica of a spare unit moves, and a new customer comes to that unit. */
export async function grow(life: Life): Promise<string> {
  const { random, customers, setting } = life;
  const unit = UNITS - random.integer(0, Math.max(0, setting.spareUnits - 1));
  const moved = await moveUnit(life, unit);
  const { units } = await customers.client.topology();
  const party = partyFor(units, unit, BigInt(customers.accounts.size + 1));
  await customers.finish();
  await customers.welcome(party);
  customers.start(life.onFailure);
  return `${moved}, for customer ${party}`;
}

export async function moveUnit(life: Life, chosen?: number): Promise<string> {
  const { office, random, customers } = life;
  const neighbours = () => office.machines.filter(({ options }) => options.zone === 'hz1');
  if (neighbours().length < 2) {
    await office.type('unit balance --apply', { as: 'ann' });
    await untilPlaced(life);
    for (const line of await installJoiner(life, 'hz1')) await office.type(line, ADDING);
    await untilPlaced(life);
  }
  const ids = neighbours().map(({ serverId }) => serverId);
  const serversOf = async (unit: number) =>
    (await customers.client.topology()).units[unit - 1]!.placement!.servers;
  const unit = chosen ?? random.integer(1, UNITS);
  const servers = await serversOf(unit);
  const [from, to] = servers.includes(ids[0]!) ? ids : ids.toReversed();
  const before = async () => (await serversOf(unit)).includes(to!);
  await office.type(`unit move ${unit} --from ${from} --to ${to}`, { as: 'ann', before });
  await untilPlaced(life);
  return `unit ${unit} from server ${from} to ${to}`;
}

/** An approval only begins a change. */
export async function untilPlaced({ office, customers }: Life): Promise<void> {
  await office.untilHealthy();
  await until('replicas to be in place', CHANGE_MS_MAX, async () => {
    await sleep(500);
    const { units } = await customers.client.topology().catch(() => ({ units: null }));
    return (
      units?.every(({ placement }) => !placement?.before.length && !placement?.goal.length) ?? false
    );
  });
}

/** Certificates last a year. */
export async function renewCertificates(life: Life): Promise<string> {
  const { office } = life;
  const certs = join(office.folder, 'certs');
  for (const { certName, address, etc } of office.machines) {
    await office.once(
      `cert server ${certName} --host ${address.split(':')[0]} --dir ${certs} --force`,
    );
    for (const kind of ['crt', 'key'])
      copyFileSync(office.path(certs, `${certName}.${kind}`), join(etc, `server.${kind}`));
  }
  await certifyClients(life);
  await sleep(REREAD_MS);
  return '';
}

async function certifyClients(life: Life): Promise<void> {
  const { office } = life;
  for (const name of NAMES)
    await office.once(`cert client ${name} --dir ${office.folder}/certs --force`);
  life.certifiedOn = today();
}
