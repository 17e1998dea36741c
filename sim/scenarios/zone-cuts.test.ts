import { describe, expect, it } from 'vitest';
import type { ServerId } from '../../consensus/types.ts';
import { KEYS_WORDS } from '../../ledger/layout.ts';
import type { EvenkeelError } from '../../server/core/error.ts';
import type { RaftGroup } from '../../server/core/replication/group.ts';
import { World } from '../world/world.ts';

const SECOND_US = 1_000_000;
const MS_US = 1_000;
/** Units of a silent zone are led again within this time. */
const FAILOVER_MS_MAX = 800;

/** The zones hz1 and hz2 are in one city, and sh1 is in another. */
const HZ1: ServerId = 1;
const HZ2: ServerId = 2;
const SH1: ServerId = 3;
const ALL: readonly ServerId[] = [HZ1, HZ2, SH1];

function groups(world: World, server: ServerId): readonly RaftGroup[] {
  const { registry, units } = world.host(server).server!;
  return [registry.group, ...units.map((unit) => unit.group)];
}

/** Each group has an entry that tells whether the server serves it. */
const serves = (world: World, server: ServerId): boolean[] =>
  groups(world, server).map(({ serving }) => serving);

/** Each group has its highest term here. */
function terms(world: World): number[] {
  const all = ALL.map((id) => groups(world, id).map(({ raft }) => raft.term));
  return all[0]!.map((_, i) => Math.max(...all.map((of) => of[i]!)));
}

describe('zones that do not all reach each other', () => {
  it.each([
    [HZ1, HZ2, 'both ways'],
    [HZ1, SH1, 'both ways'],
    [HZ2, SH1, 'both ways'],
    [HZ1, HZ2, 'one way'],
    [HZ2, HZ1, 'one way'],
    [HZ1, SH1, 'one way'],
    [SH1, HZ1, 'one way'],
    [HZ2, SH1, 'one way'],
    [SH1, HZ2, 'one way'],
  ])(
    'C144 with %d to %d cut, %s, each group has one leader and terms stop growing',
    (from, to, how) => {
      const world = new World({ seed: 7, units: 6 });
      const { network, scheduler } = world;
      world.start();
      scheduler.run(2 * SECOND_US);
      network.cut(from, to);
      if (how === 'both ways') network.cut(to, from);
      scheduler.run(7 * SECOND_US);
      const before = terms(world);
      expect(Math.max(...before)).toBeLessThanOrEqual(3);
      scheduler.run(20 * SECOND_US);
      expect(terms(world)).toEqual(before);
      for (const i of before.keys())
        expect(ALL.filter((id) => serves(world, id)[i])).toHaveLength(1);
    },
  );
});

describe('a server that hears the others, but reaches none', () => {
  it('sends its clients away, until one answers again', () => {
    const world = new World({ seed: 7, units: 2 });
    const { network, scheduler } = world;
    const cutOffAfter = (ms: number): boolean[] => {
      for (let passed = 0; passed < ms; passed += 100) {
        scheduler.run(scheduler.nowUs + 100 * MS_US);
        for (const id of ALL) world.host(id).sendClientsAwayIfCutOff();
      }
      return ALL.map((id) => world.host(id).server!.isCutOff);
    };
    world.start();
    network.cut(HZ1, HZ2);
    expect(cutOffAfter(5_000)).toEqual([false, false, false]);
    network.cut(HZ1, SH1);
    expect(cutOffAfter(2_500)).toEqual([true, false, false]);
    network.heal();
    expect(cutOffAfter(1_000)).toEqual([false, false, false]);
  });
});

describe('a zone that falls silent', () => {
  it.each([1, 2])(
    'C143 leaves its groups to the other zone of the city, all in time (seed %d)',
    (seed) => {
      const world = new World({ seed, units: 32 });
      const { network, scheduler } = world;
      world.start();
      scheduler.run(7 * SECOND_US);
      const lost = serves(world, HZ1).filter(Boolean).length > 16 ? HZ1 : HZ2;
      const stays = lost === HZ1 ? HZ2 : HZ1;
      const led = serves(world, lost);
      const before = terms(world);
      expect(led.filter(Boolean).length).toBeGreaterThanOrEqual(16);
      for (const id of ALL) {
        network.cut(id, lost);
        network.cut(lost, id);
      }
      const startUs = scheduler.nowUs;
      while (!serves(world, stays).every(Boolean)) {
        scheduler.run(scheduler.nowUs + 10 * MS_US);
        expect((scheduler.nowUs - startUs) / MS_US).toBeLessThan(FAILOVER_MS_MAX);
        // Whoever votes for the remote zone makes it leader, so each step must show that it leads
        // nothing.
        expect(groups(world, SH1).filter(({ raft }) => raft.role !== 'follower')).toEqual([]);
      }
      scheduler.run(scheduler.nowUs + 2 * SECOND_US);
      for (const [i, term] of terms(world).entries())
        expect(term).toBe(before[i]! + (led[i] === true ? 1 : 0));
    },
  );
});

describe('a zone that hears nobody', () => {
  it('is replaced in time though it is heard, and sends its clients to another', () => {
    const world = new World({ seed: 5, units: 8, leaderWeights: [1, 0, 0] });
    const { network, scheduler } = world;
    world.start();
    scheduler.run(7 * SECOND_US);
    expect(serves(world, HZ1)).not.toContain(false);
    const endedMs: number[] = [];
    const startUs = scheduler.nowUs;
    const sentAway = (error: EvenkeelError | null) => {
      expect(error?.code).toBe('outcome_unknown');
      endedMs.push((scheduler.nowUs - startUs) / MS_US);
    };
    network.cut(HZ2, HZ1);
    network.cut(SH1, HZ1);
    world.host(HZ1).serve((gateway) => {
      gateway.lookupAccounts(new Uint32Array(4).fill(1), 1, sentAway);
      gateway.trialBalance(0, sentAway);
    });
    const { ledgers, changes } = world.host(HZ1).server!;
    ledgers.list(sentAway);
    ledgers.create({ ledger: 7, currency: 'Points', scale: 0 }, sentAway);
    changes.make({ change: 'drainZone', zone: 'sh1' }, sentAway);
    changes.changeAuditKey(1, new Uint32Array(KEYS_WORDS), sentAway);
    for (let i = 0; i < 8; i += 1) {
      scheduler.run(scheduler.nowUs + 100 * MS_US);
      world.host(HZ1).sendClientsAwayIfCutOff();
    }
    expect(serves(world, HZ2)).not.toContain(false);
    expect(endedMs).toHaveLength(6);
    expect(Math.max(...endedMs)).toBeLessThanOrEqual(500);
  });
});
