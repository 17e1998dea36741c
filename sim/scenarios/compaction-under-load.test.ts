import { expect, test } from 'vitest';
import { ScenarioLoad } from '../testing/scenario-load.ts';
import { World } from '../world/world.ts';

const SECOND_US = 1_000_000;

/** Three servers, whose logs keep hardly anything, are under load for some seconds. */
function underLoad(seed: number, seconds: number, each: (world: World) => void): void {
  const server = { logKeepBytes: 2 << 10 };
  const world = new World({ seed, units: 1, server, books: { losesUnsynced: true } });
  const { scheduler } = world;
  world.start();
  const load = new ScenarioLoad(world, seed, 20);
  scheduler.run(scheduler.nowUs + 20 * SECOND_US, () => load.isReady);
  load.start(300);
  const endUs = scheduler.nowUs + seconds * SECOND_US;
  while (scheduler.nowUs < endUs) {
    scheduler.run(scheduler.nowUs + 50_000);
    each(world);
  }
}

test('C127: the log never loses what the books do not hold durably, however slow they are', () => {
  let compacted = 0;
  underLoad(1, 3, (world) => {
    world.host(2).booksSlowness = 200;
    for (const host of world.hosts) {
      const [unit] = host.server!.units;
      expect(unit!.firstLogIndex).toBeLessThanOrEqual(unit!.books.index() + 1);
      compacted = Math.max(compacted, unit!.firstLogIndex);
    }
  });
  expect(compacted).toBeGreaterThan(1);
});

test('C127: no power cut takes from the books what the log let go, though a process before had failed to sync them', () => {
  const SERVER = 3;
  let processes = 1;
  let first = 0;
  underLoad(3, 5, (world) => {
    const host = world.host(SERVER);
    if (host.server === null) {
      processes += 1;
      world.restart(SERVER);
      first = host.server!.units[0]!.firstLogIndex;
    } else if (processes === 1) {
      world.mayFail(SERVER);
      host.books.get(1)!.failSyncs(1);
    } else if (processes === 2 && host.server.units[0]!.firstLogIndex > first) {
      world.kill(SERVER);
    }
  });
  expect(processes).toBe(3);
});

test('C127: a leader keeps what a peer in touch still lacks', () => {
  let compacted = 0;
  underLoad(2, 5, (world) => {
    // The third server is in touch all the while, and some hundred entries behind.
    for (const id of [1, 2]) world.network.delay(id, 3, 400_000);
    const leader = world.hosts.find((host) => host.server!.units[0]!.leads);
    const status = leader?.server?.units[0]?.group.raft.status();
    if (leader === undefined || status === undefined || !status.ownTermCommitted) return;
    const first = leader.server!.units[0]!.firstLogIndex;
    for (const peer of status.peers) {
      if (peer.recentlyActive && peer.match > 0) expect(first).toBeLessThanOrEqual(peer.match + 1);
    }
    compacted = Math.max(compacted, first);
  });
  expect(compacted).toBeGreaterThan(1);
});
