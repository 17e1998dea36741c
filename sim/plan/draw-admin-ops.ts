import type { Random } from '../world/random.ts';
import { ALL_ZONES, placesUnits } from '../world/topologies.ts';
import { clusterOf } from './cluster.ts';
import type { AdminOp, Fault } from './faults.ts';
import type { RunPlan, TimedFault } from './plan.ts';

type Scope = Pick<RunPlan, 'topology' | 'units' | 'durationMs' | 'copies' | 'survives'>;

const PATTERNS = [
  'move',
  'move',
  'move beside a cut',
  'move beside a lost leader',
  'grow',
  'new room',
  'shrink',
  'balance',
  'limit',
  'weight',
  'keeper',
  'survive',
  'survive beside a slow city',
] as const;

/**
 * Draws the administrative commands of a random run, such as moving replicas or adding servers.
 * Each inner list is one scenario, with the faults that are aimed at it.
 */
export function drawAdminOps(random: Random, scope: Scope): TimedFault[][] {
  const drawer = new AdminOpDrawer(random, scope);
  const count = 1 + random.below(5);
  return [drawer.opening(), ...Array.from({ length: count }, () => drawer.any())];
}

class AdminOpDrawer {
  readonly #random: Random;
  readonly #scope: Scope;
  readonly #zones: readonly string[];

  constructor(random: Random, scope: Scope) {
    this.#random = random;
    this.#scope = scope;
    this.#zones = clusterOf(scope).zones.map(({ name }) => name);
  }

  /**
   * Draws the commands for the start of the run. Units that are on all servers can't move, so most
   * such runs first place the units and add a server.
   */
  opening(): TimedFault[] {
    const { topology, copies } = this.#scope;
    if ((placesUnits(topology) && copies !== 5) || this.#random.chance(0.2)) return [];
    const server: AdminOp = { kind: 'add server', zone: this.#random.pick(this.#zones) };
    return this.#series(0, [{ kind: 'balance' }, ...(topology === '2-2-1' ? [] : [server])]);
  }

  any(): TimedFault[] {
    const random = this.#random;
    const { durationMs, units, topology, survives } = this.#scope;
    const atMs = random.below(durationMs * 0.7);
    const zone = this.#random.pick(this.#zones);
    const unit = 1 + random.below(units);
    switch (this.#random.pick(PATTERNS)) {
      case 'move':
        return this.#series(atMs, [this.#move(random.chance(0.3) ? undefined : unit)]);
      case 'move beside a cut': {
        // A server that is cut off from the leader of the metadata group (unit 0) acts on outdated
        // metadata.
        const cut: Fault = { kind: 'cut', from: { leaderOf: 0 }, to: { zone } };
        return [this.#lasting(atMs, cut), ...this.#series(atMs + 1, [this.#move(undefined)])];
      }
      case 'move beside a lost leader': {
        const crash: Fault = { kind: 'crash', at: { leaderOf: unit } };
        const lostMs = atMs + random.below(600);
        return [...this.#series(atMs, [this.#move(unit)]), this.#lasting(lostMs, crash)];
      }
      case 'grow':
        return this.#series(atMs, [{ kind: 'add server', zone }, { kind: 'balance' }]);
      case 'new room':
        return this.#newZone(atMs / 2);
      case 'shrink':
        return this.#series(atMs, [{ kind: 'remove server', zone }]);
      case 'balance':
        return this.#series(atMs, [
          { kind: 'balance', copies: this.#random.pick([3, 5] as const) },
        ]);
      case 'limit': {
        const zones = this.#zones.filter((_, i) => i < 2 || random.chance(0.6));
        const lifted: AdminOp[] = random.chance(0.3) ? [{ kind: 'limit', unit, zones: [] }] : [];
        return this.#series(atMs, [{ kind: 'limit', unit, zones }, ...lifted]);
      }
      case 'weight':
        return this.#series(atMs, [{ kind: 'weight', zone, leaderWeight: this.#weight() }]);
      case 'keeper':
        return this.#series(atMs, [
          { kind: 'keeper', server: this.#random.pick(clusterOf({ topology }).servers).id },
        ]);
      case 'survive': {
        const rules =
          survives === 'city' ? (['zone', 'city'] as const) : (['city', 'zone'] as const);
        const some = rules.slice(0, 1 + random.below(2));
        return this.#series(
          atMs,
          some.map((rule) => ({ kind: 'survive', survives: rule })),
        );
      }
      case 'survive beside a slow city': {
        // The other city responds, so the command is accepted, but its logs fall behind.
        const slow = this.#lasting(atMs / 2, { kind: 'stalled disk', at: { city: 'sh' } });
        const askedMs = slow.atMs + slow.forMs * 0.6;
        return [slow, ...this.#series(askedMs, [{ kind: 'survive', survives: 'city' }])];
      }
    }
  }

  #move(unit: number | undefined): AdminOp {
    return {
      kind: 'move',
      ...(unit !== undefined && { unit }),
      place: this.#random.pick([0, 0, 1, 2, 4]),
      ...(this.#random.chance(0.5) && { andBack: true }),
    };
  }

  /**
   * Adds a zone with one server and rebalances the units. In half of the cases both are removed
   * again.
   */
  #newZone(atMs: number): TimedFault[] {
    const zone = this.#random.pick(
      ALL_ZONES.filter(({ name }) => !this.#zones.includes(name)),
    ).name;
    const removal: AdminOp[] = [
      { kind: 'remove server', zone },
      { kind: 'remove zone', zone },
    ];
    return this.#series(atMs, [
      { kind: 'add zone', zone, leaderWeight: this.#weight() },
      { kind: 'add server', zone },
      { kind: 'balance' },
      ...(this.#random.chance(0.5) ? removal : []),
    ]);
  }

  /**
   * Schedules the commands in quick succession. Each is retried until it is accepted or the load
   * ends.
   */
  #series(fromMs: number, ops: readonly AdminOp[]): TimedFault[] {
    const stepMs = Math.min(
      100 + this.#random.below(700),
      (this.#scope.durationMs - fromMs) / ops.length,
    );
    return ops.map((what, i) => ({ atMs: Math.floor(fromMs + i * stepMs), forMs: null, what }));
  }

  /** Gives a fault a random length of up to 3.3 s that ends within the run. */
  #lasting(fromMs: number, what: Fault): TimedFault & { readonly forMs: number } {
    const atMs = Math.floor(fromMs);
    const forMs = Math.min(this.#scope.durationMs - atMs, 300 + this.#random.below(3_000));
    return { atMs, forMs, what };
  }

  #weight(): number {
    return this.#random.pick([0, 1, 2, 100]);
  }
}
