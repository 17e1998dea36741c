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
import { unitNumbers } from '../check/cluster-view.ts';
import { World, type WorldOptions } from '../world/world.ts';
import { pollUntil } from './run-until.ts';
import { ScenarioLoad } from './scenario-load.ts';

/**
 * A simulated cluster under load, with the operator's commands that change its zones, servers and
 * replica placements.
 */
export class LayoutWorld {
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

  /** The topology according to the running server that has applied most of the registry's log. */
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

  /**
   * Waits up to 1 s for the unit to have a leader, and returns it. Even a healthy unit has none for
   * a few ms during a leadership transfer.
   */
  waitForLeader(unit: number): ServerId {
    this.until(`unit ${unit} has a leader`, () => this.leaderOf(unit) !== 0, 1);
    return this.leaderOf(unit);
  }

  /**
   * Runs the simulation until the condition holds, and returns how many ms that took. Throws after
   * `seconds`.
   */
  until(what: string, isDone: () => boolean, seconds = 60): number {
    return pollUntil(this.world, what, isDone, { pollMs: 20, seconds });
  }

  pause(seconds: number): void {
    this.world.scheduler.runMs(seconds * 1_000);
  }

  /**
   * Requests a change of the layout and waits for the response. Returns 'done', or the error code.
   */
  change(change: LayoutChange): string {
    this.#requests += 1;
    const request = { id: `${this.#requests}`, change, isTrial: false };
    return this.#request((done) => this.#running[0]!.server!.changes.changeLayout(request, done));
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
    const answer = this.#request((done) => this.#running[0]!.server!.changes.make(change, done));
    if (answer === 'done') this.world.changed(change);
    return answer;
  }

  /**
   * Waits until each unit is on exactly the servers that the registry assigns, and is led by its
   * preferred one.
   */
  settle(): void {
    this.pause(0.2);
    this.until('all units are in their places', () =>
      unitNumbers(this.world).every((unit) => this.#isInPlace(unit)),
    );
  }

  /**
   * Stops the load, lets the cluster settle, and returns the violations that the checks of the
   * books find.
   */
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

  #request(send: (done: (error: { code: string } | null) => void) => void): string {
    let answer: string | null = null;
    try {
      send((error) => {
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
