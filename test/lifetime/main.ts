// Years of one bank on real processes, from the previous release on (docs/internals/hacking.md).
// A seed fixes the setting, the steps and the faults, but not the timing of real processes.
import { execFileSync, spawnSync } from 'node:child_process';
import { mkdirSync } from 'node:fs';
import { join } from 'node:path';
import { inspect, parseArgs } from 'node:util';
import { parseDay } from '../../bank/index.ts';
import { BankRandom } from '../../tools/migrate/generate/random.ts';
import { parseWhole } from '../../tools/terminal/parse.ts';
import { PREVIOUS_RELEASE, unpackRelease } from '../live/support/releases.ts';
import { startS3 } from '../live/support/s3.ts';
import { checkAll } from './checks.ts';
import { wakeOn } from './clock.ts';
import { Customers } from './customers.ts';
import { drawFault, strike } from './faults.ts';
import { isolate } from './isolate.ts';
import { type Life, type LifeSetting, UNITS } from './life.ts';
import { Model } from './model.ts';
import { Office } from './office.ts';
import { BUCKET, found, isUpgraded } from './servers.ts';
import { drawStep, type LifeStep, nextUntakenReleaseStep, stepNamed } from './steps.ts';
import { engageWitness } from './witness.ts';

interface Options {
  readonly seed: number;
  readonly days: number;
  /** Without this the seed draws them. */
  readonly spareUnits: number | undefined;
  /** The steps to take, where the seed is not to draw them. */
  readonly given: readonly LifeStep[] | undefined;
  /** The life's folder, once this program runs in isolation. */
  readonly within: string | undefined;
}

const USAGE =
  "usage: npm run lifetime -- [--seed 1] [--days 730] [--spare-units 3] [--steps 'upgrade,close days']";

const { seed, days, spareUnits, given, within } = readOptions();
if (within === undefined) isolate();
else await live(within).then(() => process.exit(0), fail);

function readOptions(): Options {
  try {
    const { values } = parseArgs({
      options: {
        seed: { type: 'string', default: '1' },
        days: { type: 'string', default: '730' },
        'spare-units': { type: 'string' },
        steps: { type: 'string' },
        within: { type: 'string' },
      },
    });
    const spare = values['spare-units'];
    return {
      seed: parseWhole('--seed', values.seed, 2 ** 32 - 1),
      days: parseWhole('--days', values.days, 36_500),
      spareUnits: spare === undefined ? undefined : parseWhole('--spare-units', spare, UNITS - 1),
      given: values.steps?.split(',').map((name) => stepNamed(name.trim())),
      within: values.within,
    };
  } catch (error) {
    console.error(`${(error as Error).message}\n${USAGE}`);
    process.exit(2);
  }
}

async function live(root: string): Promise<void> {
  const random = new BankRandom(seed);
  const setting: LifeSetting = {
    rights: random.pick(['off', 'on', 'four eyes']),
    servers: random.pick([3, 3, 3, 5]),
    hasBucket: random.chance(0.4),
    isEncrypted: random.chance(0.4),
    hasArbiter: random.chance(0.3),
    // A source of their own leaves the rest of the life the same, whether they are given or drawn.
    spareUnits: spareUnits ?? new BankRandom(seed + 2).pick([0, 0, 0, 0, 0, 2, 3, 3]),
  };
  console.log(`seed ${seed}: ${JSON.stringify(setting)}`);
  const life = await begin(root, setting, random);
  const taken: string[] = [];
  const lastDay = life.firstDay + days;
  const next = () => {
    if (given) return given[taken.length];
    const isLifeOver = life.model.day >= lastDay && isUpgraded(life);
    return isLifeOver ? nextUntakenReleaseStep(life, taken) : drawStep(life, taken);
  };
  for (let step = next(); step !== undefined; step = next()) {
    const [fault, stepEnded] = [drawFault(life, step.seconds * 1_000), new AbortController()];
    process.stdout.write(`${clockText()} ${taken.push(step.name)}. ${step.name}`);
    life.customers.start(fail);
    const striking = fault && strike(life, fault, stepEnded.signal);
    const done = await step.take(life).catch((error: unknown) => {
      throw new Error(`the step failed, with the fault ${JSON.stringify(fault)}`, { cause: error });
    });
    stepEnded.abort();
    const struck = await striking;
    console.log(`${done && `: ${done}`}${struck ? `, with ${struck}` : ''}`);
    await life.office.untilHealthy();
    for (const machine of life.office.machines) machine.expectSteady();
    await life.customers.finish();
    await checkAll(life);
  }
  const lived = life.model.day - life.firstDay;
  const closed = life.model.spenders.filter(({ isClosed }) => isClosed).length;
  const { acknowledged } = life.customers;
  const count = (kind: string) => acknowledged.filter(({ what }) => what.startsWith(kind)).length;
  const rareOrderCounts = `${count('the write-off')} write-offs, ${count('a recovery')} recoveries, ${count('a late credit')} late credits`;
  console.log(
    `${clockText()} seed ${seed} passed: ${lived} days, ${acknowledged.length} orders, ${rareOrderCounts}, ${closed} accounts closed`,
  );
}

async function begin(root: string, setting: LifeSetting, random: BankRandom): Promise<Life> {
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
    customers: new Customers(office, model, new BankRandom(seed + 1)),
    ...{ machines: 0, clusters: 1, certifiedOn: firstDay, cuts: [], horizon: null },
    ...{ blocks: new Map(), erased: new Set(), hasSucceeded: false, archived: null },
    witness: await engageWitness(office),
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
  spawnSync('sh', ['-c', keep], { cwd: within });
  process.exit(1);
}
