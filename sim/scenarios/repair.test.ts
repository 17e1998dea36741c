import { expect, test } from 'vitest';
import { settled } from '../check/settle.ts';
import { ScenarioLoad } from '../testing/scenario-load.ts';
import { World } from '../world/world.ts';

// A server finds its books of a unit corrupt. It fetches them again while it goes on voting.

const SECOND_US = 1_000_000;

function rehearsal(seed: number, options = {}) {
  const lines: string[] = [];
  const world = new World({
    seed,
    units: 2,
    server: { copyPartRows: 40 },
    log: (_us, server, _level, text) => lines.push(`${server} ${text}`),
    ...options,
  });
  const load = new ScenarioLoad(world, seed, 30);
  const run = (seconds: number, what: string, until: () => boolean) => {
    world.scheduler.run(world.scheduler.nowUs + seconds * SECOND_US, until);
    if (!until())
      throw new Error(`not within ${seconds} s: ${what}\n${lines.slice(-30).join('\n')}`);
  };
  world.start();
  run(20, 'accounts', () => load.isReady);
  load.start(100);
  run(30, 'transfers', () => load.answered >= 300);
  const leader = world.hosts.find(({ server }) => server!.unit(1)!.group.serving)!.id;
  const booksOf = (id: number) => world.host(id).books.get(1)!;
  return {
    world,
    load,
    leader,
    run,
    booksOf,
    has: (text: string) => lines.some((line) => line.includes(text)),
    corrupt: (id: number, place = 0, isLost = false) => {
      booksOf(id).flaw = { place, isLost };
      world.host(id).checksBooks = true;
    },
    end: () => {
      load.stop();
      run(60, 'all answered', () => load.isIdle);
      run(60, 'all books equal', () => settled(world));
      expect(load.wrong).toEqual([]);
    },
  };
}

test('a leader with corrupt books hands over, repairs them under load, and leads again', () => {
  const { world, leader, run, booksOf, has, corrupt, end } = rehearsal(1);
  corrupt(leader);
  run(10, 'the finding', () => booksOf(leader).corruption !== null);
  run(30, 'the repair', () => booksOf(leader).flaw === null);
  expect(has(`${leader} unhealthy: books corrupt`)).toBe(true);
  expect(has(`${leader} unit 2: receiving a snapshot`)).toBe(false);
  run(60, 'its lead', () => world.host(leader).server!.unit(1)!.group.serving);
  end();
});

test('a replica that is being repaired still votes, so that the unit survives the loss of another', () => {
  const { world, load, leader, run, booksOf, corrupt, end } = rehearsal(2, {
    server: { copyPartRows: 40, copyBytesPerSecond: 10_000 },
  });
  const [victim, third] = [1, 2, 3].filter((id) => id !== leader) as [number, number];
  corrupt(victim, 1, true);
  run(10, 'the repair to begin', () => world.host(victim).server!.copyProgressOf(1) !== null);
  world.kill(third);
  const from = load.answered;
  run(5, 'answers', () => load.answered > from + 50);
  expect(booksOf(victim).corruption).not.toBe(null);
  load.stop();
  world.restart(third);
  run(120, 'the repair of an idle unit', () => booksOf(victim).flaw === null);
  end();
});

test('nothing is deleted while no replica has sound books', () => {
  const { world, load, run, booksOf, has, corrupt, end } = rehearsal(3);
  for (const id of [1, 2, 3]) corrupt(id);
  run(10, 'the findings', () => [1, 2, 3].every((id) => booksOf(id).corruption !== null));
  world.scheduler.run(world.scheduler.nowUs + 8 * SECOND_US);
  expect(has('refuses: a row is corrupt')).toBe(true);
  expect(has('books installed')).toBe(false);
  const isCleared = () => [1, 2, 3].every((id) => !booksOf(id).hasBuild);
  load.stop();
  run(400, 'stuck repairs to delete their files', isCleared);
  end();
});

test('two servers that each lead a corrupt unit repair them without a third', () => {
  const { world, run, end } = rehearsal(5);
  const leaders = [1, 2].map((unit) => world.hosts.find((host) => host.server!.unit(unit)!.leads)!);
  expect(leaders.map(({ id }) => id).sort((a, b) => a - b)).toEqual([1, 2]);
  world.kill(3);
  const corrupt = leaders.map((host, i) => host.books.get(i + 1)!);
  for (const books of corrupt) books.flaw = { place: 0, isLost: false };
  for (const host of leaders) host.checksBooks = true;
  run(120, 'both repairs', () => corrupt.every(({ flaw }) => flaw === null));
  world.restart(3);
  end();
});

test.for(['received a part of the snapshot', 'installing books', 'books installed'])(
  'a repair comes to its end though the server dies after "%s"',
  (line) => {
    const { world, leader, run, booksOf, has, corrupt, end } = rehearsal(4);
    corrupt(leader, 3);
    run(30, line, () => has(`${leader} unit 1: ${line}`));
    world.kill(leader);
    world.restart(leader);
    run(60, 'the repair', () => booksOf(leader).flaw === null);
    end();
  },
);
