// Years of one bank on real processes, from the previous release on (docs/internals/hacking.md):
//   npm run lifetime -- --seed 7 [--days 730] [--steps 'upgrade,close days']
// A seed fixes the setting, the steps and the faults, but not the timing of real processes.
import { execFileSync, spawnSync } from 'node:child_process';
import { mkdirSync, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { inspect, parseArgs } from 'node:util';
import { parseDay } from '../../bank/index.ts';
import { Random } from '../../tools/migrate/generate/random.ts';
import { PREVIOUS_RELEASE, unpackRelease } from '../live/support/releases.ts';
import { startS3 } from '../live/support/s3.ts';
import { checkAll } from './checks.ts';
import { clockEnvironment, wakeOn } from './clock.ts';
import { Customers } from './customers.ts';
import { drawFault, strike } from './faults.ts';
import type { Life, Setting } from './life.ts';
import { Model } from './model.ts';
import { Office } from './office.ts';
import { BUCKET, found, isUpgraded } from './servers.ts';
import { drawStep, stepNamed } from './steps.ts';

const { values } = parseArgs({
  options: {
    seed: { type: 'string', default: '1' },
    days: { type: 'string', default: '730' },
    steps: { type: 'string' },
    within: { type: 'string' },
  },
});
const seed = Number(values.seed);
if (values.within === undefined) isolate();
else await live(values.within).then(() => process.exit(0), fail);

/** Runs this program again with its own clock, network, mounts and processes, all of which end with it. */
function isolate(): never {
  const root = mkdtempSync(join(tmpdir(), 'evenkeel-lifetime-'));
  const clock = clockEnvironment(join(root, 'clock'));
  if (clock === null || process.getuid!() !== 0) {
    console.error('a lifetime needs root, and the packages faketime, iproute2, age and seaweedfs');
    process.exit(2);
  }
  const inherited = Object.entries(process.env).filter(([name]) => !name.startsWith('EVENKEEL_'));
  const spaces = ['--mount', '--net', '--pid', '--fork', '--kill-child', '--mount-proc'];
  const settings = Object.entries(clock).map((pair) => pair.join('='));
  const again = [process.execPath, ...process.argv.slice(1), '--within', root];
  // The shell is the first process, and reaps those that lose their parents.
  const { status } = spawnSync(
    'unshare',
    [...spaces, 'sh', '-c', '"$@"; exit', 'sh', 'env', ...settings, ...again],
    {
      stdio: 'inherit',
      env: Object.fromEntries(inherited),
    },
  );
  if (status === 0) rmSync(root, { recursive: true });
  else console.error(`the disks, and the logs of the commands and servers, are in ${root}`);
  process.exit(status ?? 1);
}

async function live(root: string): Promise<void> {
  const random = new Random(seed);
  const setting: Setting = {
    rights: random.pick(['off', 'on', 'four eyes']),
    servers: random.pick([3, 3, 3, 5]),
    hasBucket: random.chance(0.4),
    isEncrypted: random.chance(0.4),
    hasArbiter: random.chance(0.3),
  };
  console.log(`seed ${seed}: ${JSON.stringify(setting)}`);
  const life = await begin(root, setting, random);
  const given = values.steps?.split(',').map(stepNamed);
  const taken: string[] = [];
  const lastDay = life.firstDay + Number(values.days);
  const goesOn = () =>
    given ? taken.length < given.length : life.model.day < lastDay || !isUpgraded(life);
  while (goesOn()) {
    const step = given?.[taken.length] ?? drawStep(life, taken);
    const [fault, isOver] = [drawFault(life, step.seconds * 1_000), new AbortController()];
    process.stdout.write(`${clockText()} ${taken.push(step.name)}. ${step.name}`);
    life.customers.start(fail);
    const striking = fault && strike(life, fault, isOver.signal);
    const done = await step.take(life).catch((error: unknown) => {
      throw new Error(`the step failed, with the fault ${JSON.stringify(fault)}`, { cause: error });
    });
    isOver.abort();
    const struck = await striking;
    console.log(`${done && `: ${done}`}${struck ? `, with ${struck}` : ''}`);
    await life.office.untilWell();
    for (const machine of life.office.machines) machine.expectSteady();
    await life.customers.finish();
    await checkAll(life);
  }
  const days = life.model.day - life.firstDay;
  console.log(
    `${clockText()} seed ${seed} passed: ${days} days, ${life.customers.acknowledged.length} orders`,
  );
}

async function begin(root: string, setting: Setting, random: Random): Promise<Life> {
  execFileSync('ip', ['link', 'set', 'lo', 'up']);
  for (const folder of ['etc', 'var']) mkdirSync(join(root, folder));
  if (setting.hasBucket || setting.hasArbiter)
    Object.assign(process.env, await startS3(() => {}, BUCKET));
  const firstDay = parseDay('day', '2031-01-01') + random.integer(0, 365);
  await wakeOn(firstDay);
  const office = new Office(root, unpackRelease(PREVIOUS_RELEASE, join(root, 'previous')));
  const model = new Model(firstDay);
  const life: Life = {
    ...{ setting, random, office, model, firstDay, onFailure: fail },
    // The number of orders depends on the timing, so they draw from a source of their own.
    customers: new Customers(office, model, new Random(seed + 1)),
    ...{ machines: 0, clusters: 1, certifiedOn: firstDay, cuts: [], horizon: null },
    ...{ blocks: new Map(), erased: new Set(), hasSucceeded: false, archived: null },
    feed: { folder: 'lake-1', from: 0, flags: '' },
  };
  await found(life);
  await checkAll(life);
  return life;
}

function clockText(): string {
  return `${Math.round(performance.now() / 1_000)} s`.padStart(6);
}

function fail(error: unknown): never {
  console.log(
    `\n${clockText()} seed ${seed} FAILED after the steps above: ${inspect(error, { depth: 4 })}`,
  );
  // The disks are in memory, and end with this process.
  const keep = 'for disk in store machine-*/var; do cp -a $disk $disk-kept; done';
  spawnSync('sh', ['-c', keep], { cwd: values.within });
  process.exit(1);
}
