import { describe, expect, it, onTestFinished, vi } from 'vitest';
import type { ServerId } from '../../consensus/types.ts';
import { HistoryGuard } from '../../server/core/history/history-guard.ts';
import { RECORDS_OFFSET } from '../../server/core/log/format.ts';
import { startedWorld } from '../testing/started-world.ts';
import { shakeHands } from '../world/handshakes.ts';
import type { Host } from '../world/host.ts';
import { Random } from '../world/random.ts';
import type { WorldOptions } from '../world/world.ts';

const UNITS = 2;

function busyCluster(seed: number, server: WorldOptions['server'] = {}) {
  const started = startedWorld(seed, UNITS, { server });
  const { world, load, runMs } = started;
  const random = new Random(seed, 'snapshots');
  const refused: ServerId[] = [];
  world.onRejected = (id) => refused.push(id);
  load.start(200);
  runMs(100 + random.below(100));
  return {
    ...started,
    refused,
    snapshotOf: (id: ServerId): Host => {
      const snapshot = world.twinOf(id, () => {});
      snapshot.copyFolder(world.host(id), random);
      return snapshot;
    },
    restore: (id: ServerId, snapshot: Host) => world.host(id).copyFolder(snapshot, random),
    history: (id: ServerId) => world.host(id).server!.history,
    /** Whether every unit has a leader. */
    isServing: () =>
      [1, 2].every((unit) => world.hosts.some(({ server }) => server?.unit(unit)?.group.serving)),
    /** The last entry of each unit on the server's disk. */
    logEnds: (id: ServerId) => [1, 2].map((unit) => world.host(id).readLog().unit(unit).end),
    settle: () => {
      load.stop();
      started.until('all answers', () => load.isIdle);
      runMs(3_000);
    },
  };
}

describe('a restored server that a peer has seen in a later state', () => {
  it.each([
    [1, 'after its peer', 0],
    [2, 'before its peer', 1],
    [3, 'several times before its peer', 4],
  ])('is refused before it votes (seed %i, starting %s)', (seed, _, startsAlone) => {
    const { world, runMs, refused, snapshotOf, restore, isServing, until, settle, load } =
      busyCluster(seed);
    const snapshot = snapshotOf(1);
    runMs(1_000);
    world.kill(3);
    runMs(500);
    world.kill(1);
    world.kill(2);
    restore(1, snapshot);
    for (let i = 0; i < startsAlone; i += 1) {
      if (i > 0) world.kill(1);
      world.restart(1);
      runMs(700);
    }
    world.restart(3);
    if (startsAlone === 0) world.restart(1);
    runMs(2_000);
    expect([refused, isServing()]).toEqual([[1], false]);
    world.restart(2);
    until('leaders', isServing);
    settle();
    expect(load.wrong).toEqual([]);
  });

  it('does not vote with a peer that has not seen that state', () => {
    const { world, runMs, refused, snapshotOf, restore, settle, load } = busyCluster(4);
    world.kill(3);
    const snapshot = snapshotOf(1);
    runMs(1_500);
    world.kill(1);
    restore(1, snapshot);
    world.restart(3);
    world.restart(1);
    runMs(2_000);
    expect(refused).toEqual([1]);
    settle();
    expect(load.wrong).toEqual([]);
  });

  it.each([14, 15, 16])(
    'is refused through a third server if that peer is cut off from it (seed %i)',
    (seed) => {
      const { world, runMs, refused, snapshotOf, restore, settle, load } = busyCluster(seed);
      world.kill(3);
      const snapshot = snapshotOf(1);
      runMs(2_000);
      world.kill(1);
      world.kill(2);
      restore(1, snapshot);
      world.network.cut(1, 2);
      world.network.cut(2, 1);
      for (const id of [1, 3, 2]) world.restart(id);
      runMs(2_000);
      expect(refused).toEqual([1]);
      settle();
      expect(load.wrong).toEqual([]);
    },
  );

  it('is refused although its log is corrupt too', () => {
    const { world, runMs, refused, snapshotOf, restore } = busyCluster(5);
    const snapshot = snapshotOf(1);
    runMs(1_000);
    world.kill(1);
    restore(1, snapshot);
    const { disk } = world.host(1);
    disk.flipBit(
      disk
        .list()
        .filter((name) => name.endsWith('.seg'))
        .at(-1)!,
      RECORDS_OFFSET + 12,
      0,
    );
    world.restart(1);
    expect(world.host(1).server!.wasLogCorrupt).toBe(true);
    runMs(100);
    expect(refused).toEqual([1]);
  });
});

it.each([21, 22, 23])(
  'a snapshot since the last heartbeat elects no leader that lacks what a reachable peer has (seed %i)',
  (seed) => {
    const { world, runMs, snapshotOf, restore, until, isServing, logEnds, history } =
      busyCluster(seed);
    world.kill(3);
    runMs(1_500);
    const snapshot = snapshotOf(1);
    runMs(40);
    world.kill(1);
    world.kill(2);
    const kept = logEnds(2);
    restore(1, snapshot);
    for (const id of [2, 3, 1]) world.restart(id);
    // The only server with all entries is the last to campaign.
    world.host(2).pauseFor(1_200_000);
    until('leaders', isServing);
    runMs(3_000);
    expect([...history(3).diverged]).toEqual([]);
    const log = world.host(3).readLog();
    expect(kept.map(({ index }, i) => log.unit(i + 1).term(index))).toEqual(
      kept.map(({ term }) => term),
    );
  },
);

describe('a rollback that no running peer could detect', () => {
  /** Only server 2 has what was booked after the snapshot, and it is away when the others return. */
  function forked(seed: number, lostMs: number, sinceMs: number, server = {}) {
    const cluster = busyCluster(seed, server);
    const { world, runMs, until, isServing, load } = cluster;
    world.kill(3);
    until('leaders', isServing);
    const snapshot = cluster.snapshotOf(1);
    runMs(lostMs);
    load.stop();
    until('all answers', () => load.isIdle);
    world.kill(1);
    world.kill(2);
    cluster.restore(1, snapshot);
    world.restart(1);
    world.restart(3);
    until('leaders', isServing);
    if (sinceMs > 0) load.start(200);
    runMs(sinceMs);
    return cluster;
  }

  it.each([
    ['has booked nothing since', 700, 0, {}],
    ['has booked less than was lost', 2_000, 200, {}],
    ['has booked more than was lost', 700, 2_000, {}],
    ['has compacted its log since', 700, 12_000, { logKeepBytes: 8 << 10 }],
  ])('quarantines the only true copy if the cluster %s', (_, lostMs, sinceMs, server) => {
    const { world, runMs, history, logEnds, refused, isServing } = forked(
      6,
      lostMs,
      sinceMs,
      server,
    );
    const kept = logEnds(2);
    if ('logKeepBytes' in server)
      expect(world.host(1).server!.unit(1)!.firstLogIndex).toBeGreaterThan(kept[0]!.index + 1);
    world.restart(2);
    runMs(5_000);
    expect([1, 2, 3].map((id) => history(id).isQuarantined)).toEqual([false, true, false]);
    expect([1, 3].map((id) => [...history(id).diverged.keys()])).toEqual([[2], [2]]);
    expect(logEnds(2)).toEqual(kept);
    expect(world.host(2).server!.units.map(({ books }) => books.corruption)).toEqual([null, null]);
    expect([refused, isServing()]).toEqual([[], true]);
  });

  it('quarantines it at the first append, if the handshake has left the units out', () => {
    // oxlint-disable-next-line typescript/unbound-method -- it is called with its object below
    const { summary } = HistoryGuard.prototype;
    const spy = vi.spyOn(HistoryGuard.prototype, 'summary').mockImplementation(function (
      this: HistoryGuard,
      ...args
    ) {
      return { ...summary.apply(this, args), tips: [] };
    });
    onTestFinished(() => spy.mockRestore());
    const { world, runMs, history, logEnds } = forked(18, 700, 2_000);
    const kept = logEnds(2);
    world.restart(2);
    runMs(5_000);
    expect([history(2).isQuarantined, history(2).diverged.size > 0]).toEqual([true, true]);
    expect(logEnds(2)).toEqual(kept);
    expect(world.host(2).server!.units.map(({ books }) => books.corruption)).toEqual([null, null]);
  });

  it('keeps the quarantine after a restart, also when no peer answers', () => {
    const { world, history, until } = forked(17, 700, 500);
    world.restart(2);
    until('the quarantine', () => history(2).isQuarantined);
    for (const id of [1, 2, 3]) world.kill(id);
    world.restart(2);
    expect(history(2).isQuarantined).toBe(true);
  });

  it('lets the two histories elect no common leader while the third server is down', () => {
    const { world, runMs, history, logEnds, isServing, until } = forked(7, 700, 500);
    const kept = logEnds(2);
    world.kill(1);
    runMs(1_000);
    world.restart(2);
    runMs(3_000);
    expect([isServing(), [...history(3).diverged.keys()]]).toEqual([false, [2]]);
    world.restart(1);
    until('the quarantine', () => history(2).isQuarantined && isServing());
    expect(logEnds(2)).toEqual(kept);
  });
});

it('a handshake describes the logs of all units', () => {
  const { world } = startedWorld(19, 40);
  expect(world.host(1).server!.history.summary(0).tips).toHaveLength(41);
});

describe('a clone', () => {
  it('is refused, also after starts without a network, and the original goes on', () => {
    const { world, runMs, refused, snapshotOf } = busyCluster(8);
    const clone = snapshotOf(1);
    runMs(500);
    for (let starts = 0; starts < 3; starts += 1) {
      if (starts > 0) clone.kill();
      clone.start();
      runMs(300);
    }
    expect([2, 3].map((id) => shakeHands(clone, world.host(id), true))).toEqual([
      'selfRolledBack',
      'selfRolledBack',
    ]);
    world.kill(1);
    world.restart(1);
    runMs(1_000);
    expect(refused).toEqual([]);
  });

  it('of an idle server is kept out while the original answers', () => {
    const { world, snapshotOf, settle } = busyCluster(9);
    settle();
    const clone = snapshotOf(1);
    clone.start();
    expect(shakeHands(clone, world.host(2), true)).toBe('duplicate');
  });

  it('that has taken the place of the original gives way once an operator readmits that', () => {
    const { world, runMs, refused, snapshotOf, restore, settle, load, lines } = busyCluster(10);
    world.kill(1);
    const original = snapshotOf(1);
    world.restart(1);
    runMs(1_500);
    world.kill(1);
    const clone = snapshotOf(1);
    restore(1, original);
    world.restart(1);
    runMs(100);
    expect(refused).toEqual([1]);
    world.host(1).isReadmitted = true;
    world.restart(1);
    settle();
    expect([refused, load.wrong]).toEqual([[1], []]);
    expect(lines.filter(({ text }) => text.includes('books installed'))).toEqual([]);
    world.kill(1);
    clone.start();
    expect(shakeHands(clone, world.host(2))).toBe('selfRolledBack');
  });
});

it.each([11, 12, 13])(
  'servers that are all restored from different moments go on from the newest (seed %i)',
  (seed) => {
    const { world, runMs, refused, snapshotOf, restore, until, isServing, logEnds, history, load } =
      busyCluster(seed);
    const snapshots = [3, 1, 2].map((id) => {
      runMs(1_200);
      return snapshotOf(id);
    });
    load.stop();
    until('all answers', () => load.isIdle);
    for (const snapshot of snapshots) {
      world.kill(snapshot.id);
      restore(snapshot.id, snapshot);
    }
    const newest = logEnds(2);
    for (const id of [2, 1, 3]) world.restart(id);
    runMs(1_000);
    expect(refused.toSorted((a, b) => a - b)).toEqual([1, 3]);
    for (const id of [3, 1]) {
      world.host(id).isReadmitted = true;
      world.restart(id);
      until('leaders', isServing);
    }
    runMs(3_000);
    for (const id of [1, 2, 3]) {
      expect([...history(id).diverged]).toEqual([]);
      const log = world.host(id).readLog();
      expect(newest.map(({ index }, i) => log.unit(i + 1).term(index))).toEqual(
        newest.map(({ term }) => term),
      );
    }
  },
);
