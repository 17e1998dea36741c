import { parseArgs } from 'node:util';
import { Flag, has, isSpread } from '../ledger/model/fields.ts';
import { AccountStatus, CREATED, TransferStatus } from '../ledger/status.ts';
import { described } from '../ledger/testing/described.ts';
import { Random } from '../ledger/testing/random.ts';
import { RandomWorld, type Watch } from '../ledger/testing/random-world.ts';
import { shrink } from '../ledger/testing/shrink.ts';
import { homeOf, unitOfAccount } from '../ledger/testing/slots.ts';
import { ComparedWorld } from '../server/core/gateway/testing/compared-world.ts';

// Sends random requests to one unit and to three, and compares each result with the model's:
//     node test/oracle-main.ts --events 1000000 --seed 1
// Every run of one seed is the same. A failure prints the fewest steps that still fail.

const STEPS_PER_WORLD = 120;
/** One world in 60 is large. */
const LARGE_EVERY = 60;
/**
 * Factor by which a run may exceed the requested number of events. Rare statuses come in bursts, so
 * a seed may need more events to reach them all.
 */
const OVERRUN_MAX = 2;

interface Options {
  readonly events: number;
  readonly seed: number;
}

function readOptions(): Options {
  const { values } = parseArgs({
    options: { events: { type: 'string' }, seed: { type: 'string' } },
  });
  const events = Number(values.events ?? '1000000');
  const seed = Number(values.seed ?? '1');
  if (!Number.isSafeInteger(events) || events < 1) throw new Error('--events wants a count');
  if (!Number.isSafeInteger(seed)) throw new Error('--seed wants a whole number');
  return { events, seed };
}

interface Subject {
  readonly name: string;
  /** It gets this share of the events. */
  readonly share: number;
  readonly world: (seed: number, watch?: Watch) => Pick<RandomWorld, 'step' | 'end'>;
  /** Its requests must reach these, each at least once in `every` events. */
  readonly wanted: readonly string[];
  readonly every: number;
}

const NAMES = {
  accounts: new Map(
    Object.entries(AccountStatus).map(([name, status]) => [status as number, `accounts: ${name}`]),
  ),
  transfers: new Map(
    Object.entries(TransferStatus).map(([name, status]) => [
      status as number,
      `transfers: ${name}`,
    ]),
  ),
};
/** These worlds have no notes, no horizons and no limit of memory, which the simulator has. */
const STATUSES = [...NAMES.accounts.values(), ...NAMES.transfers.values()].filter(
  (name) => !/crossing_chain_unsupported|memory_full|_note$|_archived|id_too_old/.test(name),
);
/** A block never crosses. */
const KINDS = Object.entries(Flag).filter(([name]) => !/linked|blocking/.test(name));
const CROSSED = [...KINDS.map(([name]) => name), 'plain']
  .flatMap((name) => [`crossed alone: ${name}`, `crossed in a chain: ${name}`])
  .filter((name) => name !== 'crossed in a chain: imported');

const SUBJECTS: readonly Subject[] = [
  {
    name: 'one unit',
    share: 0.95,
    world: (seed, watch) => new RandomWorld(seed, isLarge(seed), watch),
    wanted: STATUSES,
    every: 10_000,
  },
  {
    name: 'three units',
    share: 0.05,
    world: (seed, watch) => new ComparedWorld(seed, watch),
    // Each unit has its own clock, so only one unit is asked about the limits of time.
    wanted: [...STATUSES.filter((name) => !/imported_|overflows_timeout/.test(name)), ...CROSSED],
    every: 30_000,
  },
];

/** Counts statuses, and the kinds of transfers that were booked between two units. */
class Counts {
  readonly reached = new Map<string, number>();
  events = 0;

  readonly watch: Watch = (command, results) => {
    this.events += results.length;
    if (command.kind !== 'accounts' && command.kind !== 'transfers') return;
    for (const { status } of results) this.#add(NAMES[command.kind].get(status)!);
    if (command.kind === 'accounts') return;
    let follows = false;
    for (const [i, event] of command.events.entries()) {
      const how = follows || has(event, Flag.linked) ? 'in a chain' : 'alone';
      follows = has(event, Flag.linked);
      if (results[i]!.status !== CREATED || event.debit === 0n || event.credit === 0n) continue;
      if (isSpread(event.credit) || unitOfAccount(event.credit) === homeOf(event)) continue;
      const kinds = KINDS.filter(([, flag]) => has(event, flag)).map(([name]) => name);
      for (const kind of kinds.length > 0 ? kinds : ['plain']) this.#add(`crossed ${how}: ${kind}`);
    }
  };

  #add(name: string): void {
    this.reached.set(name, (this.reached.get(name) ?? 0) + 1);
  }
}

function isLarge(worldSeed: number): boolean {
  return worldSeed % LARGE_EVERY === 0;
}

function stepsOf(worldSeed: number): number[] {
  const random = new Random(worldSeed ^ 0x5eed_5eed);
  const count = isLarge(worldSeed) ? STEPS_PER_WORLD / 3 : STEPS_PER_WORLD;
  return Array.from({ length: count }, () => random.next32());
}

/** Returns the error of a world with these steps, or null. */
function failureOf(subject: Subject, worldSeed: number, steps: readonly number[], watch?: Watch) {
  try {
    const world = subject.world(worldSeed, watch);
    for (const step of steps) world.step(step);
    world.end();
    return null;
  } catch (error) {
    return error instanceof Error ? error : new Error(String(error));
  }
}

function report(subject: Subject, worldSeed: number, error: Error): void {
  const steps = shrink(stepsOf(worldSeed), (some) => failureOf(subject, worldSeed, some) !== null);
  const trace: string[] = [];
  const last = failureOf(subject, worldSeed, steps, (command) => trace.push(described(command)));
  process.stdout.write(`world ${worldSeed} fails: ${error.message}\n\n`);
  process.stdout.write(`${steps.length} steps are enough:\n${steps.join(' ')}\n`);
  process.stdout.write(`${trace.join('\n')}\n\nand then what fails:\n${last?.stack}\n`);
}

/** Returns the verdict. */
function compare(subject: Subject, { events, seed }: Options): string {
  const counts = new Counts();
  const worlds = new Random(seed);
  const min = Math.floor(Math.min(events, 1_000_000) / subject.every);
  const countOf = (name: string) => counts.reached.get(name) ?? 0;
  const seldom = () => subject.wanted.filter((name) => countOf(name) < min);
  process.stdout.write(`\n${subject.name}\n`);
  let shownAt = 0;
  while (counts.events < events || (counts.events < events * OVERRUN_MAX && seldom().length > 0)) {
    const worldSeed = worlds.next32();
    const error = failureOf(subject, worldSeed, stepsOf(worldSeed), counts.watch);
    if (error !== null) {
      report(subject, worldSeed, error);
      return `DIFFERENT after ${counts.events} events`;
    }
    if (counts.events - shownAt < events / 50) continue;
    shownAt = counts.events;
    process.stderr.write(`\r${counts.events} of ${events} events`);
  }
  process.stderr.write('\n');
  for (const name of subject.wanted) {
    const note = countOf(name) < min ? `, less than ${min} times` : '';
    process.stdout.write(`${String(countOf(name)).padStart(10)}  ${name}${note}\n`);
  }
  return `${seldom().length > 0 ? 'INCOMPLETE' : 'EQUAL'} over ${counts.events} events`;
}

function main(): number {
  const { events, seed } = readOptions();
  const verdicts = SUBJECTS.map((subject) => {
    const verdict = compare(subject, { events: Math.ceil(events * subject.share), seed });
    return `${verdict} in ${subject.name}, seed ${seed}`;
  });
  process.stdout.write(`\n${verdicts.join('\n')}\n`);
  return verdicts.every((verdict) => verdict.startsWith('EQUAL')) ? 0 : 1;
}

process.exitCode = main();
