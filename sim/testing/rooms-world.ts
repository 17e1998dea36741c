import { isJoint, membersOf } from '../../consensus/membership.ts';
import type { ServerId } from '../../consensus/types.ts';
import { isSameSet } from '../../server/core/placement/lists.ts';
import type { LayoutChange } from '../../server/core/placement/request.ts';
import { isAtRest } from '../../server/core/placement/revision.ts';
import type { ClusterChange } from '../../server/core/registry/cluster-change.ts';
import {
  holdersOf,
  placementOf,
  preferredLeader,
  type Topology,
  type Zone,
} from '../../server/core/topology.ts';
import { unitNumbers } from '../check/unit-copies.ts';
import { World, type WorldOptions } from '../world/world.ts';
import { ScenarioLoad } from './scenario-load.ts';

const SECOND_US = 1_000_000;
/** Conditions are looked at only so often, since they cost more than most events. */
const LOOK_US = 20_000;

/** A cluster under load, and an operator who changes its layout. */
export class RoomsWorld {
  readonly world: World;
  readonly load: ScenarioLoad;
  readonly lines: { readonly server: ServerId; readonly text: string }[] = [];
  #requests = 0;

  constructor(options: WorldOptions, perSecond = 50) {
    this.world = new World({
      ...options,
      log: (_us, server, _level, text) => this.lines.push({ server, text }),
    });
    this.world.start();
    this.load = new ScenarioLoad(this.world, options.seed, 10 * options.units);
    this.until('accounts', () => this.load.isReady);
    if (perSecond > 0) this.load.start(perSecond);
  }

  /** The registry says this, as the member knows it that has applied most of its log. */
  get topology(): Topology {
    const registries = this.#running.map(({ server }) => server!.registry);
    return registries.reduce((a, b) => (b.index > a.index ? b : a)).topology!;
  }

  serversOf(unit: number): readonly ServerId[] {
    return placementOf(this.topology, unit)?.servers ?? [];
  }

  leaderOf(unit: number): ServerId {
    return this.#running.find(({ server }) => server!.unit(unit)?.group.serving)?.id ?? 0;
  }

  /** Even a healthy unit has no leader for some milliseconds while it hands over to the preferred one. */
  waitForLeader(unit: number): ServerId {
    this.until(`unit ${unit} has a leader`, () => this.leaderOf(unit) !== 0, 1);
    return this.leaderOf(unit);
  }

  /** The result tells how long it took, ms. */
  until(what: string, isSo: () => boolean, seconds = 60): number {
    const { scheduler } = this.world;
    const startUs = scheduler.nowUs;
    while (!isSo()) {
      if (scheduler.nowUs - startUs > seconds * SECOND_US)
        throw new Error(`not within ${seconds} s: ${what}`);
      scheduler.run(scheduler.nowUs + LOOK_US);
    }
    return (scheduler.nowUs - startUs) / 1_000;
  }

  pause(seconds: number): void {
    this.world.scheduler.run(this.world.scheduler.nowUs + seconds * SECOND_US);
  }

  /** Gives 'done', or the code of the refusal. */
  change(change: LayoutChange): string {
    this.#requests += 1;
    const request = { id: `${this.#requests}`, change, isTrial: false };
    return this.#ask((done) => this.#running[0]!.server!.changes.changeLayout(request, done));
  }

  addZone(zone: Zone): string {
    this.world.addZone(zone);
    return this.change({
      change: 'addZone',
      zone: zone.name,
      city: zone.city,
      leaderWeight: zone.leaderWeight,
    });
  }

  addServer(zone: string): ServerId {
    const server = this.world.addHost(zone);
    this.world.startLater(server.id);
    this.until(
      'a server is added',
      () => this.changeCluster({ change: 'addServer', server }) === 'done',
    );
    this.until(
      'the new server is heard',
      () => this.world.host(server.id).server!.registry.topology !== null,
    );
    this.pause(0.5);
    return server.id;
  }

  changeCluster(change: ClusterChange): string {
    const answer = this.#ask((done) => this.#running[0]!.server!.changes.make(change, done));
    if (answer === 'done') this.world.changed(change);
    return answer;
  }

  /** Waits until each unit is where the registry says and nowhere else, and is led from there. */
  settle(): void {
    this.pause(0.2);
    this.until('all units are in their places', () =>
      unitNumbers(this.world).every((unit) => this.#isInPlace(unit)),
    );
  }

  /** Ends the load, and gives what the books have wrong. */
  finish(): string[] {
    this.load.stop();
    this.until('all requests are answered', () => this.load.isIdle);
    this.pause(2);
    return this.load.wrong;
  }

  get #running() {
    const members = this.world.topology.servers.map(({ id }) => this.world.host(id));
    return members.filter(({ server, isPaused }) => server !== null && !isPaused);
  }

  #ask(ask: (done: (error: { code: string } | null) => void) => void): string {
    let answer: string | null = null;
    try {
      ask((error) => {
        answer = error?.code ?? 'done';
      });
    } catch (error) {
      return (error as { code: string }).code;
    }
    this.until('an answer of the registry', () => answer !== null);
    return answer!;
  }

  #isInPlace(unit: number): boolean {
    const { topology } = this;
    const placement = placementOf(topology, unit);
    const holders = holdersOf(topology, unit);
    const inTwoCities = topology.layout?.survives === 'city';
    return (
      (placement === undefined || isAtRest(placement)) &&
      this.leaderOf(unit) === preferredLeader(topology, unit) &&
      this.#running.every(({ id, server, books }) => {
        const membership = server!.unit(unit)?.group.raft.membership;
        if (!holders.includes(id)) return membership === undefined && !books.has(unit);
        if (membership === undefined || isJoint(membership)) return false;
        return (
          isSameSet(membersOf(membership), holders) &&
          (membership.inTwoCities === true) === inTwoCities
        );
      })
    );
  }
}
