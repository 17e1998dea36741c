import { expect, test } from 'vitest';
import { votersOnly } from '../../consensus/membership.ts';
import { converged } from '../check/settle.ts';
import { ScenarioLoad } from '../testing/scenario-load.ts';
import { Random } from '../world/random.ts';
import { World } from '../world/world.ts';

// A server was down until its peers had compacted their logs past it. It fetches snapshots while
// the clients continue. Whichever server dies meanwhile, all books end up equal and no acknowledged
// transfer is lost.

const SECOND_US = 1_000_000;
/**
 * With EVENKEEL_EXHAUSTIVE set each death is tried with the commit under way lost and kept, else
 * with one of the two. Logs are compacted every two seconds, so more clients book more until then.
 */
const EXHAUSTIVE = process.env.EVENKEEL_EXHAUSTIVE !== undefined;
const LATE = 3;
const UNITS = 2;

/** A part takes some 40 ms, whatever its size, and more is booked where there are more clients. */
const PART_ROWS = EXHAUSTIVE ? 400 : 40;

class Rehearsal {
  readonly world: World;
  readonly load: ScenarioLoad;
  readonly lines: string[] = [];
  readonly random: Random;

  constructor(seed: number) {
    this.random = new Random(seed, 'catch-up');
    this.world = new World({
      seed,
      units: UNITS,
      server: { logKeepBytes: 8 << 10, copyPartRows: PART_ROWS },
      log: (_us, server, _level, text) => this.lines.push(`${server} ${text}`),
    });
    this.world.start();
    this.load = new ScenarioLoad(this.world, seed, 30);
    this.run(20, 'accounts', () => this.load.isReady);
    this.load.start(EXHAUSTIVE ? 800 : 100);
  }

  run(seconds: number, what: string, until: () => boolean): void {
    const { scheduler } = this.world;
    scheduler.run(scheduler.nowUs + seconds * SECOND_US, until);
    if (!until())
      throw new Error(`not within ${seconds} s: ${what}\n${this.lines.slice(-30).join('\n')}`);
  }

  book(count: number): void {
    const from = this.load.answered;
    this.run(30, `${count} transfers`, () => this.load.answered >= from + count);
  }

  /** The late server's next entries are in nobody's log any more. */
  leaveBehind(): void {
    const before = this.heldBy(LATE);
    this.world.kill(LATE);
    this.run(60, 'compaction', () =>
      [1, 2].every((id) => this.firstKept(id).every((first, i) => first > before[i]! + 1)),
    );
  }

  heldBy(id: number): number[] {
    return this.world.host(id).server!.units.map((unit) => unit.group.raft.status().lastIndex);
  }

  firstKept(id: number): number[] {
    const { server } = this.world.host(id);
    return server === null ? Array(UNITS).fill(0) : server.units.map((unit) => unit.firstLogIndex);
  }

  count(text: string): number {
    return this.lines.filter((line) => line.includes(text)).length;
  }

  end(): void {
    this.load.stop();
    this.run(60, 'all answered', () => this.load.isIdle);
    this.run(60, 'all books equal', () => converged(this.world));
    expect(this.load.wrong).toEqual([]);
  }
}

test('it comes back while clients go on, and has the same books', () => {
  const rehearsal = new Rehearsal(1);
  rehearsal.book(200);
  rehearsal.leaveBehind();
  rehearsal.world.restart(LATE);
  rehearsal.book(400);
  rehearsal.end();
  expect(rehearsal.count(`${LATE} unit 1: books installed`)).toBe(1);
  expect(rehearsal.count(`${LATE} unit 2: books installed`)).toBe(1);
});

test('a newer snapshot offer that arrives during an install changes nothing', () => {
  const rehearsal = new Rehearsal(4);
  const { world } = rehearsal;
  rehearsal.book(200);
  rehearsal.leaveBehind();
  world.restart(LATE);
  const late = world.host(LATE).server!;
  const installing = () => late.units.find(({ isInstalling }) => isInstalling);
  rehearsal.run(30, 'an installation', () => installing() !== undefined);
  const { unit, group } = installing()!;
  const { term, commit, leader } = group.raft.status();
  const membership = votersOnly([1, 2, LATE]);
  const offer = { from: leader, to: LATE, term, index: commit + 1, logTerm: term, membership };
  late.receive(leader, { type: 'raft', unit, message: { type: 'snapshot', ...offer } });
  late.runIteration();
  rehearsal.book(100);
  rehearsal.end();
});

test('it does not start over a log that begins behind its books', () => {
  const rehearsal = new Rehearsal(2);
  rehearsal.leaveBehind();
  rehearsal.world.restart(LATE);
  rehearsal.run(30, 'books', () => rehearsal.count(`${LATE} unit 1: books installed`) > 0);
  rehearsal.book(50);
  rehearsal.world.kill(LATE);
  rehearsal.world.host(LATE).loseBooks();
  expect(() => rehearsal.world.restart(LATE)).toThrow('books_behind');
});

test('C142 it does not start over books whose log is gone, and with it all that it had promised', () => {
  const rehearsal = new Rehearsal(3);
  rehearsal.book(100);
  rehearsal.run(30, 'books', () => rehearsal.world.host(LATE).books.get(1)!.index() > 0);
  rehearsal.world.kill(LATE);
  rehearsal.world.host(LATE).loseLog();
  expect(() => rehearsal.world.restart(LATE)).toThrow('log_lost');
});

/** Null means that the server starts. */
function refusalOf(rehearsal: Rehearsal): string | null {
  try {
    rehearsal.world.restart(LATE);
  } catch (error) {
    return (error as Error).message;
  }
  return null;
}

test('C142 it does not start over an older log that was put back under its books, though all servers were down', () => {
  const rehearsal = new Rehearsal(5);
  const { world } = rehearsal;
  rehearsal.book(100);
  world.kill(LATE);
  const putBack = world.host(LATE).copyLog();
  world.restart(LATE);
  const index = () => world.host(LATE).books.get(1)!.index();
  const before = rehearsal.heldBy(LATE)[0]!;
  rehearsal.book(100);
  rehearsal.run(30, 'newer books', () => index() > before);
  for (const id of [1, 2, LATE]) world.kill(id);
  const present = world.host(LATE).copyLog();
  putBack();
  expect(refusalOf(rehearsal)).toMatch(
    /^books_ahead: the books of unit 1 .* add the server under a new id/,
  );
  // Nothing was changed, so all goes on with the server's own log.
  present();
  for (const id of [1, 2, LATE]) world.restart(id);
  rehearsal.book(50);
  rehearsal.end();
});

test('C142 nor does it start over the log of before its books were copied', () => {
  const rehearsal = new Rehearsal(6);
  const { world } = rehearsal;
  rehearsal.book(100);
  rehearsal.leaveBehind();
  const putBack = world.host(LATE).copyLog();
  world.restart(LATE);
  rehearsal.run(30, 'books', () => rehearsal.count(`${LATE} unit 1: books installed`) > 0);
  world.kill(LATE, 'kept');
  putBack();
  expect(refusalOf(rehearsal)).toMatch(/^books_ahead: /);
});

test('its books are not replaced before its log says, durably, that they may be', () => {
  const rehearsal = new Rehearsal(7);
  const { world } = rehearsal;
  rehearsal.leaveBehind();
  world.restart(LATE);
  rehearsal.run(30, 'a state taken', () => rehearsal.count(`${LATE} unit 1: installing books`) > 0);
  world.host(LATE).disk.stall();
  rehearsal.book(50);
  expect(rehearsal.count(`${LATE} unit 1: books installed`)).toBe(0);
  world.host(LATE).disk.resume();
  rehearsal.book(50);
  rehearsal.end();
  expect(rehearsal.count(`${LATE} unit 1: books installed`)).toBe(1);
});

test.each([
  ['when it has begun', 'receiving a snapshot of the books', 'lost'],
  ['when a part is there', 'received the sorted runs of the snapshot', 'kept'],
  ['when its core has taken the state, before the switch', 'installing books', 'kept'],
  ['when the books are new and the log is old', 'books installed', 'lost'],
] as const)('it dies %s', (_when, line, short) => {
  for (const [seed, inFlight] of [
    [20, 'lost'],
    [21, 'kept'],
  ] as const) {
    if (!EXHAUSTIVE && inFlight !== short) continue;
    const rehearsal = new Rehearsal(seed);
    const { world } = rehearsal;
    rehearsal.leaveBehind();
    world.restart(LATE);
    rehearsal.run(30, line, () => rehearsal.count(`${LATE} unit 1: ${line}`) > 0);
    world.kill(LATE, inFlight);
    rehearsal.book(50);
    world.restart(LATE);
    rehearsal.book(50);
    rehearsal.end();
    for (const unit of [1, 2]) {
      expect(rehearsal.count(`${LATE} unit ${unit}: books installed`)).toBeGreaterThan(0);
    }
  }
});

/** More seeds run with EVENKEEL_CATCH_UP_SEEDS set. */
const SEEDS = Number(process.env.EVENKEEL_CATCH_UP_SEEDS ?? (EXHAUSTIVE ? 2 : 1));

for (const victim of ['the late server', 'the leader'] as const) {
  test(`${victim} dies at any time meanwhile`, { timeout: 300_000 * SEEDS }, () => {
    for (let seed = 10; seed < 10 + SEEDS; seed += 1) {
      const rehearsal = new Rehearsal(seed);
      const { world, random } = rehearsal;
      rehearsal.book(100);
      rehearsal.leaveBehind();
      world.restart(LATE);
      rehearsal.run(30, 'a copy', () => rehearsal.count(`${LATE} unit`) > 0);
      world.scheduler.run(world.scheduler.nowUs + random.below(60_000));
      const leader = world.hosts.find(
        (host) => host.id !== LATE && host.server!.units.some((unit) => unit.group.serving),
      );
      const killed = victim === 'the leader' ? leader!.id : LATE;
      world.kill(killed, random.chance(0.5) ? 'kept' : 'lost');
      world.scheduler.run(world.scheduler.nowUs + 200_000 + random.below(2_000_000));
      world.restart(killed);
      rehearsal.book(100);
      rehearsal.end();
      expect(rehearsal.count('books installed')).toBeGreaterThan(0);
    }
  });
}
