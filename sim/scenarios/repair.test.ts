import { rmSync, writeFileSync } from 'node:fs';
import Sqlite from 'better-sqlite3';
import { expect, test } from 'vitest';
import { readMeta, writeMeta } from '../../server/books/file/schema.ts';
import { ALL_ROWS } from '../books/tables.ts';
import { converged } from '../check/settle.ts';
import { type BlobTable, damageRow } from '../testing/damage-row.ts';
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
    corrupt: (id: number, table: BlobTable = 'transfer_row', isLost = false) => {
      damageRow(booksOf(id), table, isLost);
      world.host(id).checksBooks = true;
    },
    end: () => {
      load.stop();
      run(60, 'all answered', () => load.isIdle);
      run(60, 'all books equal', () => converged(world));
      expect(load.wrong).toEqual([]);
    },
  };
}

test('a leader with corrupt books hands over, repairs them under load, and leads again', () => {
  const { world, leader, run, booksOf, has, corrupt, end } = rehearsal(1);
  corrupt(leader);
  run(10, 'the finding', () => booksOf(leader).corruption !== null);
  run(30, 'the repair', () => !booksOf(leader).isDamaged);
  expect(has(`${leader} unhealthy: books corrupt`)).toBe(true);
  expect(has(`${leader} unit 2: receiving a snapshot`)).toBe(false);
  run(60, 'its lead', () => world.host(leader).server!.unit(1)!.group.serving);
  end();
});

test('a repaired replica applies the entries that were committed during its snapshot transfer', () => {
  const { world, leader, run, booksOf, corrupt, end } = rehearsal(1, {
    server: { copyBytesPerSecond: 100_000 },
  });
  const victim = (leader % 3) + 1;
  const { group } = world.host(victim).server!.unit(1)!;
  const replaceState = group.replaceState.bind(group);
  let entriesBeyond = 0;
  group.replaceState = (index, done) => {
    entriesBeyond = group.loggedCommit - index;
    replaceState(index, done);
  };
  corrupt(victim);
  run(60, 'the repair', () => !booksOf(victim).isDamaged);
  expect(entriesBeyond).toBeGreaterThan(1);
  end();
});

test('a replica that is being repaired still votes, so that the unit survives the loss of another', () => {
  const { world, load, leader, run, booksOf, corrupt, end } = rehearsal(2, {
    server: { copyPartRows: 40, copyBytesPerSecond: 10_000 },
  });
  const [victim, third] = [1, 2, 3].filter((id) => id !== leader) as [number, number];
  corrupt(victim, 'run_block', true);
  run(10, 'the repair to begin', () => world.host(victim).server!.snapshotProgressOf(1) !== null);
  world.kill(third);
  const from = load.answered;
  run(5, 'answers', () => load.answered > from + 50);
  expect(booksOf(victim).corruption).not.toBe(null);
  load.stop();
  world.restart(third);
  run(120, 'the repair of an idle unit', () => !booksOf(victim).isDamaged);
  end();
});

test('nothing is deleted while no replica has intact books', () => {
  const { world, load, run, booksOf, has, corrupt } = rehearsal(3);
  for (const id of [1, 2, 3]) corrupt(id);
  run(10, 'the findings', () => [1, 2, 3].every((id) => booksOf(id).corruption !== null));
  world.scheduler.run(world.scheduler.nowUs + 8 * SECOND_US);
  expect(has('refuses: a row is corrupt')).toBe(true);
  expect(has('books installed')).toBe(false);
  const isCleared = () => [1, 2, 3].every((id) => !booksOf(id).hasBuild);
  load.stop();
  run(400, 'stuck repairs to delete their files', isCleared);
  run(60, 'all books equal', () => load.isIdle && converged(world));
});

test('two servers that each lead a corrupt unit repair them without a third', () => {
  const { world, run, end } = rehearsal(5);
  const leaders = [1, 2].map((unit) => world.hosts.find((host) => host.server!.unit(unit)!.leads)!);
  expect(leaders.map(({ id }) => id).sort((a, b) => a - b)).toEqual([1, 2]);
  world.kill(3);
  const corrupt = leaders.map((host, i) => host.books.get(i + 1)!);
  for (const books of corrupt) damageRow(books, 'transfer_row');
  for (const host of leaders) host.checksBooks = true;
  run(120, 'both repairs', () => corrupt.every(({ isDamaged }) => !isDamaged));
  world.restart(3);
  end();
});

test.for(['received a part of the snapshot', 'installing books', 'books installed'])(
  'a repair completes though the server dies after "%s"',
  (line) => {
    const { world, leader, run, booksOf, has, corrupt, end } = rehearsal(4);
    corrupt(leader, 'account_row');
    run(30, line, () => has(`${leader} unit 1: ${line}`));
    world.kill(leader);
    world.restart(leader);
    run(60, 'the repair', () => !booksOf(leader).isDamaged);
    end();
  },
);

/** Reads the first transfer of unit 1 through a server's gateway, as a client would. */
function lookUpOldest({ world, run }: ReturnType<typeof rehearsal>, id: Uint32Array, at: number) {
  const answers: [Error | null, number][] = [];
  world
    .host(at)
    .serve((gateway) =>
      gateway.lookupTransfers(id, 1, (error, rows) => answers.push([error, rows.length])),
    );
  run(2, 'the answer', () => answers.length > 0);
  return answers[0]!;
}

test('a read that hits corruption is answered by another leader, and starts the repair', () => {
  const all = rehearsal(6, { server: { residentTransfersMax: 0 } });
  const { leader, run, booksOf, end } = all;
  const id = booksOf(leader)
    .scan({ ...ALL_ROWS, source: { kind: 'all' } })[0]!
    .slice(0, 4);
  const right = lookUpOldest(all, id, leader);
  expect(right[1]).toBeGreaterThan(0);
  // The reader keeps the block that it has read last.
  booksOf(leader).lookUp(booksOf(leader).load().maxTransferId);
  damageRow(booksOf(leader), 'transfer_row', true);
  expect(lookUpOldest(all, id, leader)).toEqual(right);
  run(30, 'the repair', () => !booksOf(leader).isDamaged);
  end();
});

test('a server whose books do not open votes, and fetches them, while another server is down', () => {
  const { world, load, leader, run, booksOf, end } = rehearsal(7);
  // Only the victim has the newest entries, so it must win an election and hand over.
  const [behind, gone] = [3 - leader, 3];
  world.kill(behind);
  const from = load.answered;
  run(5, 'answers', () => load.answered > from + 20);
  for (const id of [leader, gone]) world.kill(id);
  booksOf(leader).damage(() => {
    rmSync(`${booksOf(leader).file}-wal`);
    writeFileSync(booksOf(leader).file, 'x'.repeat(9_000));
  });
  for (const id of [leader, behind]) world.restart(id);
  expect(world.host(leader).server!.unit(1)!.group.isHalted).toBe(true);
  run(30, 'the repair', () => !booksOf(leader).isDamaged && load.answered > from + 200);
  world.restart(gone);
  end();
});

/** The server restarts with books that pass every check of their own, and are wrong. */
function restartWrong({ world, booksOf }: ReturnType<typeof rehearsal>, id: number) {
  world.kill(id);
  booksOf(id).damage(() => {
    const database = new Sqlite(booksOf(id).file);
    writeMeta(database, { ...readMeta(database), digest: `${id}`.repeat(16) });
    database.close();
  });
  world.restart(id);
}

test('a replica that differs from both others is repaired before it leads again, also after a restart', () => {
  const all = rehearsal(8, { server: { copyBytesPerSecond: 50_000 } });
  const { world, leader, run, booksOf, end } = all;
  const replica = () => world.host(leader).server!.unit(1)!;
  restartWrong(all, leader);
  run(5, 'the halt', () => replica().group.isHalted || replica().group.serving);
  expect(booksOf(leader).corruption).toMatch(/differs from the others/);
  world.kill(leader);
  world.restart(leader);
  expect(replica().group.isHalted).toBe(true);
  run(60, 'its lead', () => replica().group.serving);
  expect(booksOf(leader).isDamaged).toBe(false);
  end();
});

test('two replicas that differ both go on, and the third decides even against the leader', () => {
  const all = rehearsal(9);
  const { world, load, leader, run, booksOf, end } = all;
  const replicaOf = (id: number) => world.host(id).server!.unit(1)!;
  world.kill(3);
  restartWrong(all, leader);
  world.scheduler.run(world.scheduler.nowUs + SECOND_US);
  replicaOf(3 - leader).group.raft.takeOver();
  const from = load.answered;
  world.scheduler.run(world.scheduler.nowUs + 8 * SECOND_US);
  expect(load.answered).toBeGreaterThan(from + 500);
  expect([1, 2].map((id) => booksOf(id).corruption)).toEqual([null, null]);
  expect(replicaOf(leader).leads).toBe(false);
  replicaOf(3 - leader).group.raft.transferLeadership(leader);
  run(10, 'the report', () => replicaOf(3 - leader).machine.differsIndex > 0);
  world.restart(3);
  run(10, 'the halt', () => replicaOf(leader).group.isHalted);
  run(1, 'the handover', () => replicaOf(3 - leader).group.serving);
  run(60, 'the repair', () => !booksOf(leader).isDamaged);
  run(5, 'the end of the report', () =>
    [1, 2, 3].every((id) => replicaOf(id).machine.differsIndex === 0),
  );
  end();
});

test('no replica halts if all three differ', () => {
  const all = rehearsal(10);
  for (const id of [1, 2]) restartWrong(all, id);
  const from = all.load.answered;
  all.run(10, 'answers', () => all.load.answered > from + 400);
  expect([1, 2, 3].map((id) => all.booksOf(id).corruption)).toEqual([null, null, null]);
});
