import { createHash } from 'node:crypto';
import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { isMember } from '../../consensus/membership.ts';
import { EntryBuilder } from '../../ledger/entry-builder.ts';
import { RuleVersion } from '../../ledger/layout.ts';
import { unlimitedGrant } from '../../server/core/access/grant.ts';
import type { AccessChange } from '../../server/core/registry/access-change.ts';
import { encodeRegistryEntry } from '../../server/core/registry/entry.ts';
import { RELEASE } from '../../server/core/release.ts';
import { converged } from '../check/settle.ts';
import { ScenarioLoad } from '../testing/scenario-load.ts';
import { OLDER_RELEASE } from '../world/releases.ts';
import { World, type WorldOptions } from '../world/world.ts';

const seed = Number(process.env.EVENKEEL_SEED ?? 1) >>> 0;
const SECOND_US = 1_000_000;

const previous = OLDER_RELEASE.ruleVersion;
const { last } = RuleVersion;

class Cluster {
  readonly world: World;
  readonly load: ScenarioLoad;
  readonly lines: string[] = [];

  /** Starts servers 1 to 3, of which those in `older` are of the older release. */
  constructor(
    older: readonly number[],
    options: Partial<WorldOptions> = {},
    olderRelease = OLDER_RELEASE,
  ) {
    this.world = new World({
      seed,
      units: 2,
      log: (_us, server, _level, text) => this.lines.push(`${server} ${text}`),
      ...options,
    });
    for (const id of older) this.world.host(id).release = olderRelease;
    this.world.start();
    this.load = new ScenarioLoad(this.world, seed, 20);
    this.until('accounts', () => this.load.isReady);
    this.load.start(100);
  }

  until(what: string, isSo: () => boolean): void {
    const { scheduler } = this.world;
    scheduler.run(scheduler.nowUs + 60 * SECOND_US, isSo);
    if (!isSo()) throw new Error(`not within 60 s: ${what}\n${this.lines.slice(-20).join('\n')}`);
  }

  runFor(seconds: number): void {
    const { scheduler } = this.world;
    scheduler.run(scheduler.nowUs + seconds * SECOND_US);
  }

  /** Units go by these rules, as each running server has them. */
  get rules(): number[] {
    const found = this.world.hosts.flatMap(({ server }) =>
      (server?.units ?? []).map(({ machine }) => machine.ruleVersion),
    );
    return [...new Set(found)].sort((a, b) => a - b);
  }

  restartAs(id: number, release: typeof RELEASE): void {
    if (this.world.host(id).server !== null) this.world.kill(id);
    this.world.host(id).release = release;
    this.world.restart(id);
  }

  end(): void {
    this.load.stop();
    this.until('all answered', () => this.load.isIdle);
    this.until('all books equal', () => converged(this.world));
    expect(this.load.wrong).toEqual([]);
  }
}

const refused = expect.objectContaining({ code: 'release_too_old' });

it.each([false, true])(
  'an upgrade has units forget decisions, among which a restore has left gaps (leader killed: %s)',
  (kills) => {
    // The data is that of release 0.3.0, whose servers are all stopped for the upgrade.
    const ruleVersion = RuleVersion.reminders - 1;
    const finish = Reflect.get(EntryBuilder.prototype, 'finish');
    const oldEntries = vi.spyOn(EntryBuilder.prototype, 'finish');
    oldEntries.mockImplementation(function (this: EntryBuilder, timestamp) {
      return finish.call(this, timestamp, ruleVersion);
    });
    onTestFinished(() => oldEntries.mockRestore());
    const cluster = new Cluster([1, 2, 3], {}, { ...RELEASE, ruleVersion });
    cluster.runFor(1);
    cluster.end();
    const unforgotten = () =>
      cluster.world.hosts.flatMap(({ server }) => {
        const [one, other] = server!.units.map(({ machine }, i) => machine.channels.find(2 - i)!);
        return [
          one!.lastSequence - other!.forgottenThrough,
          other!.lastSequence - one!.forgottenThrough,
        ];
      });
    expect(unforgotten()).not.toContain(0);
    for (const id of [1, 2, 3]) cluster.world.kill(id);
    oldEntries.mockRestore();
    for (const id of [1, 2, 3]) cluster.restartAs(id, RELEASE);
    const leadsAtLast = () =>
      [1, 2, 3].find((id) =>
        cluster.world
          .host(id)
          .server?.units.some(({ leads, machine }) => leads && machine.ruleVersion === last),
      );
    cluster.until('a leader at the new rules', () => leadsAtLast() !== undefined);
    if (kills) {
      const id = leadsAtLast()!;
      cluster.world.kill(id);
      cluster.runFor(2);
      cluster.world.restart(id);
    }
    cluster.runFor(3);
    cluster.end();
    expect([cluster.rules, unforgotten()]).toEqual([[last], [0, 0, 0, 0, 0, 0]]);
  },
);

describe('four eyes become strict', () => {
  const grant = (name: string) =>
    ({ change: 'grant', ...unlimitedGrant(name, 'auditor'), ledgers: [] }) as const;
  const enable = { change: 'enable', keepLocal: false, fourEyes: true } as const;

  function ask(cluster: Cluster, change: AccessChange): string {
    const request = { id: JSON.stringify(change), by: 'cert:ann', atMs: 0, change };
    let answer = '';
    cluster.world.host(1).server!.changes.changeAccess(request, (error, outcome) => {
      answer = error?.code ?? outcome!.outcome;
    });
    cluster.until('an answer', () => answer !== '');
    return answer;
  }

  it('at once', () => {
    const cluster = new Cluster([3]);
    expect([ask(cluster, enable), ask(cluster, grant('cert:a'))]).toEqual(['done', 'waits']);
  });

  it('by themselves where release 0.2.0 has begun them, whose grants replay as they were', () => {
    const cluster = new Cluster([]);
    const registries = () => cluster.world.hosts.map(({ server }) => server!.registry);
    const { group } = registries().find((registry) => registry.group.serving)!;
    for (const change of [enable, grant('cert:a')]) {
      const request = { id: JSON.stringify(change), by: 'cert:ann', atMs: 0, change };
      group.propose(encodeRegistryEntry({ entry: 'access', request }));
    }
    cluster.until('strict four eyes', () => registries().every(({ access }) => access.isStrict));
    expect(registries()[2]!.access.grants.map(({ name }) => name)).toEqual(['cert:a']);
    expect(ask(cluster, grant('cert:b'))).toBe('waits');
  });

  it('and local keeps all eight roles', () => {
    const cluster = new Cluster([]);
    ask(cluster, { change: 'enable', keepLocal: true, fourEyes: false });
    cluster.runFor(0.1);
    expect(cluster.world.host(1).server!.registry.access.grants).toHaveLength(8);
  });
});

it('reserves a ledger beside a server of the previous release', () => {
  const cluster = new Cluster([3]);
  const change = { change: 'reserve', ledgers: [978], undo: false } as const;
  const request = { id: '1', by: 'cert:ann', atMs: 0, change };
  cluster.world.host(1).server!.changes.changeAccess(request, () => {});
  const all = () => cluster.world.hosts.map(({ server }) => server!.registry.access.reserved);
  cluster.until('the reservation', () => all().every((one) => one?.[0] === 978));
});

it('grants a role to a group beside a server of the previous release', () => {
  const cluster = new Cluster([3]);
  const limits = { ledgers: [], codes: [], transfersPerSecond: 0, connections: 0 };
  const change = { change: 'grant', name: 'group:tellers', role: 'reader', ...limits } as const;
  const request = { id: '1', by: 'cert:ann', atMs: 0, change };
  cluster.world.host(1).server!.changes.changeAccess(request, () => {});
  const all = () => cluster.world.hosts.map(({ server }) => server!.registry.access.grants);
  cluster.until('the grant', () => all().every((one) => one[0]?.name === change.name));
});

describe('units switch to newer rules', () => {
  it('once all servers know these, and not while one is old', () => {
    const cluster = new Cluster([2, 3]);
    cluster.runFor(2);
    cluster.restartAs(2, RELEASE);
    cluster.runFor(2);
    // The way back is open.
    cluster.restartAs(2, OLDER_RELEASE);
    cluster.runFor(2);
    cluster.restartAs(2, RELEASE);
    cluster.runFor(2);
    expect(cluster.rules).toEqual([previous]);
    cluster.restartAs(3, RELEASE);
    cluster.until('newer rules', () => cluster.rules.join() === `${last}`);
    cluster.end();
  });

  it('not while one is down: it may come back as the older release', () => {
    const cluster = new Cluster([2]);
    cluster.runFor(1);
    cluster.world.kill(3);
    cluster.restartAs(2, RELEASE);
    cluster.runFor(3);
    expect(cluster.rules).toEqual([previous]);
    cluster.restartAs(3, OLDER_RELEASE);
    cluster.runFor(1);
    expect(cluster.rules).toEqual([previous]);
    cluster.end();
  });

  it('and keep them over restarts and in snapshots', () => {
    const cluster = new Cluster([], { server: { logKeepBytes: 8 << 10 } });
    cluster.until('newer rules', () => cluster.rules.join() === `${last}`);
    const held = cluster.world.host(3).server!.units.map(({ machine }) => machine.index);
    cluster.world.kill(3);
    const compacted = (id: number) =>
      cluster.world.host(id).server!.units.every((unit, i) => unit.firstLogIndex > held[i]! + 1);
    cluster.until('compaction', () => compacted(1) && compacted(2));
    cluster.world.restart(3);
    cluster.until('copied books', () => cluster.lines.some((line) => /^3 .*installed/.test(line)));
    cluster.end();
    for (const id of [1, 2, 3]) cluster.restartAs(id, RELEASE);
    expect(cluster.rules).toEqual([last]);
  });
});

it('a new feature waits for the last server, and then for none', () => {
  const cluster = new Cluster([3]);
  const refusalAfter = (change: () => void) => {
    change();
    cluster.runFor(3);
    return cluster.world.host(1).server!.version.refusal(last, 'a feature')?.code;
  };
  expect(refusalAfter(() => {})).toBe('release_too_old');
  expect(refusalAfter(() => cluster.world.kill(3))).toBe('server_silent');
  expect(refusalAfter(() => cluster.restartAs(3, RELEASE))).toBeUndefined();
  expect(refusalAfter(() => cluster.world.kill(3))).toBeUndefined();
});

describe('an older release is refused once its units have switched', () => {
  const hashOf = (cluster: Cluster, id: number) => {
    const { disk } = cluster.world.host(id);
    const hash = createHash('sha256');
    for (const name of disk.list()) hash.update(name).update(disk.read(name, 0, disk.size(name)));
    return hash.digest('hex');
  };

  it.each([
    ['by its books', 1],
    ['by its log, where the books are behind', 0],
  ])('%s, and nothing of its data is changed', (_, secondsUntilCrash) => {
    // One server is old until the switch, so that the crash can come right behind it.
    const cluster = new Cluster([3]);
    cluster.runFor(2);
    cluster.restartAs(3, RELEASE);
    cluster.until('newer rules', () => cluster.rules.join() === `${last}`);
    cluster.runFor(secondsUntilCrash);
    const { world } = cluster;
    world.kill(3);
    const rulesOf = [...world.host(3).books.values()].map((books) => books.load().ruleVersion);
    expect(rulesOf.every((version) => version === last)).toBe(secondsUntilCrash > 0);
    const before = hashOf(cluster, 3);
    expect(() => cluster.restartAs(3, OLDER_RELEASE)).toThrow(refused);
    expect(hashOf(cluster, 3)).toEqual(before);
    cluster.restartAs(3, RELEASE);
    cluster.end();
  });

  it('as a new member too, before it has taken anything', () => {
    const place = { id: 4, zone: 'hz1', address: '127.0.0.1:7404', peerAddress: '127.0.0.1:7504' };
    const cluster = new Cluster([], { later: [place] });
    const { world } = cluster;
    cluster.until('newer rules', () => cluster.rules.join() === `${last}`);
    world.host(4).release = OLDER_RELEASE;
    world.startLater(4);
    let added = false;
    world.host(1).server!.changes.make({ change: 'addServer', server: place }, (error) => {
      added = error === null;
    });
    cluster.until('its end', () => added && world.host(4).server === null);
    expect(cluster.lines.filter((line) => line.startsWith('4 release_too_old'))).toHaveLength(1);
    // Nothing keeps the server from starting again, and nothing lets it in.
    cluster.restartAs(4, OLDER_RELEASE);
    cluster.until('its end again', () => world.host(4).server === null);
    cluster.restartAs(4, RELEASE);
    cluster.until('its place', () =>
      world.host(4).server!.units.every(({ group }) => isMember(group.raft.membership, 4)),
    );
    cluster.end();
  });
});
