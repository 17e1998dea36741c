import { expect, test } from 'vitest';
import { converged } from '../check/settle.ts';
import { pathsInLogLine } from '../run/rare-paths.ts';
import { ScenarioLoad } from '../testing/scenario-load.ts';
import type { Host } from '../world/host.ts';
import { Random } from '../world/random.ts';
import { World } from '../world/world.ts';

// A byte of one server's log is corrupted while it is down. The server restarts without the entries
// after it, refetches them from its peers, and only then votes. No acknowledged transfer is lost,
// although another server dies before or after.

const SECOND_US = 1_000_000;
const CORRUPT = 2;
const RECORDS_OFFSET = 12_288;
/** More seeds run with EVENKEEL_ROT_SEEDS set. */
const SEEDS = Number(process.env.EVENKEEL_ROT_SEEDS ?? 1);

for (let seed = 1; seed <= SEEDS; seed += 1) {
  test(`entries that rot took come back from the peers, seed ${seed}`, () => {
    const random = new Random(seed, 'rot');
    const lines: string[] = [];
    const world = new World({
      seed,
      units: 2,
      server: { logKeepBytes: random.chance(0.5) ? 8 << 10 : 64 << 20 },
      log: (_us, server, _level, text) => lines.push(`${server} ${text}`),
    });
    const { scheduler } = world;
    const run = (what: string, until: () => boolean) => {
      scheduler.run(scheduler.nowUs + 60 * SECOND_US, until);
      if (!until()) throw new Error(`not within 60 s: ${what}\n${lines.slice(-30).join('\n')}`);
    };
    const book = (count: number) => {
      const from = load.answered;
      run(`${count} transfers`, () => load.answered >= from + count);
    };
    world.start();
    const load = new ScenarioLoad(world, seed, 30);
    run('accounts', () => load.isReady);
    load.start(800);
    const corrupt = world.host(CORRUPT);
    // The log is far ahead of the books, which would cover the loss.
    corrupt.booksSlowness = 500;
    book(300 + random.below(200));
    world.kill(CORRUPT, random.chance(0.5) ? 'kept' : 'lost');
    if (random.chance(0.5)) book(100);
    damage(corrupt, random);
    corrupt.booksSlowness = 1;
    world.restart(CORRUPT);
    expect(lines.join('\n')).toContain('the lost entries are fetched from the other servers');
    const groups = () => groupsOf(corrupt);
    expect(groups().some(({ recovery }) => recovery !== null)).toBe(true);
    if (random.chance(0.5)) {
      scheduler.run(scheduler.nowUs + random.below(100_000));
      const leader = groups()[0]!.leader;
      if (leader !== 0 && leader !== CORRUPT) {
        world.kill(leader);
        scheduler.run(scheduler.nowUs + random.below(2 * SECOND_US));
        world.restart(leader);
      }
    }
    run('all that it had', () => groups().every(({ recovery }) => recovery === null));
    scheduler.run(scheduler.nowUs + 100_000);
    expect(lines.join('\n')).toContain('log is corrupt; ');
    expect(lines.flatMap(pathsInLogLine)).toContain('log rotten, fetched from peers');
    expect(lines.join('\n')).toContain('log is repaired; all lost entries were fetched');
    expect(corrupt.server!.recovering).toEqual([]);
    book(50);
    // The repaired server's vote and entries count again.
    world.kill(1);
    book(100);
    world.restart(1);
    load.stop();
    run('all answered', () => load.isIdle);
    run('all books equal', () => converged(world));
    expect(load.wrong).toEqual([]);
  });
}

// The third server must hold all that the two held, or what is answered could be lost. Until then
// they wait.
for (const lost of ['a second log rots', 'the disk of a second server is gone'] as const) {
  test(`${lost}: where the third server holds all, it leads, and nothing answered is lost`, () => {
    const random = new Random(1, 'rot-of-two');
    const world = new World({ seed: 1, units: 2 });
    const { scheduler } = world;
    const run = (what: string, until: () => boolean) => {
      scheduler.run(scheduler.nowUs + 60 * SECOND_US, until);
      if (!until()) throw new Error(`not within 60 s: ${what}`);
    };
    world.start();
    const load = new ScenarioLoad(world, 1, 30);
    run('accounts', () => load.isReady);
    for (const id of [1, 2]) world.host(id).booksSlowness = 500;
    const before = load.answered;
    load.start(800);
    run('300 transfers', () => load.answered >= before + 300);
    load.stop();
    run('all answered', () => load.isIdle);
    scheduler.run(scheduler.nowUs + SECOND_US);
    for (const id of [1, 2]) world.kill(id);
    damage(world.host(2), random);
    if (lost === 'a second log rots') damage(world.host(1), random);
    for (const id of lost === 'a second log rots' ? [1, 2] : [2]) {
      world.host(id).booksSlowness = 1;
      world.restart(id);
      const ill = groupsOf(world.host(id)).filter(({ recovery }) => recovery !== null);
      expect(ill.length).toBeGreaterThan(0);
      expect(ill.every(({ recovery }) => recovery?.held !== null)).toBe(true);
    }
    const up = world.hosts.filter(({ server }) => server !== null);
    run('all that they had', () =>
      up.flatMap(groupsOf).every(({ recovery, leader }) => recovery === null && leader !== 0),
    );
    load.start(800);
    run('100 more', () => load.answered >= before + 400);
    load.stop();
    run('all answered again', () => load.isIdle);
    if (lost !== 'a second log rots') return;
    run('all books equal', () => converged(world));
    expect(load.wrong).toEqual([]);
  });
}

function groupsOf({ server }: Host) {
  return server!.units.map(({ group }) => group.raft.status());
}

/** Flips a bit within the records that the durability markers cover. */
function damage({ disk }: Host, random: Random): void {
  const segments = disk.list().filter((name) => name.endsWith('.seg'));
  const name = segments[random.below(segments.length)]!;
  const bytes = disk.read(name, 0, disk.size(name));
  const inRecords = [...bytes.keys()].filter((at) => at >= RECORDS_OFFSET && bytes[at] !== 0);
  disk.flipBit(name, inRecords[random.below(Math.floor(inRecords.length * 0.9))]!, 3);
}

test('a server without peers does not wait for what nobody else has', () => {
  const world = new World({ seed: 1, units: 1, servers: [{ id: 1, zone: 'hz1' }] });
  world.start();
  world.scheduler.run(world.scheduler.nowUs + SECOND_US);
  world.kill(1);
  world.host(1).disk.flipBit('log-00000001.seg', RECORDS_OFFSET + 8, 3);
  expect(() => world.restart(1)).toThrow('no other server to fetch the lost entries from');
});
