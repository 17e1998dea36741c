import { TransferStatus } from '../../../ledger/status.ts';
import { EvenkeelError } from '../../../server/core/error.ts';
import type { ClusterHorizon } from '../../../server/core/registry/horizon.ts';
import type { Requests } from '../../load/requests.ts';
import type { Host } from '../../world/host.ts';
import { Random } from '../../world/random.ts';
import type { World } from '../../world/world.ts';
import type { Archive } from '../faults.ts';
import type { Giver } from './orders.ts';
import { farHost } from './promotion.ts';

const LOOK_US = 10_000;
const AGAIN_US = 100_000;
/**
 * Audit records that a backup reads from a replica per poll. It is small, so that faults hit
 * backups in progress.
 */
const RECORDS_A_LOOK = 16;

/**
 * Simulates the operator of an `archive` fault: backs up all units to a consistent cut, makes a
 * base backup of it, and later requests the archive horizon.
 */
export class Archiving {
  /** Number of times that a backup lost the replica that it was reading from. */
  #holdersLost = 0;
  readonly #world: World;
  readonly #random: Random;
  readonly #isFarOnly: boolean;
  readonly #holders = new Map<number, { readonly host: Host; readonly process: number }>();
  /** Whether a backup is in progress. Only one runs at a time. */
  #isCutting = false;

  /**
   * With `mayPromote`, backups read only from the far city's server. A disaster promotion may lose
   * rows that are seconds old, but none that this server has stored.
   */
  constructor(world: World, seed: number, mayPromote: boolean) {
    this.#world = world;
    this.#random = new Random(seed, 'holders');
    this.#isFarOnly = mayPromote;
  }

  begin(order: Archive, giver: Giver): void {
    const { backup, hosts, topology } = this.#world;
    if (!giver.isWanted()) return;
    if (this.#isCutting) {
      this.#later(LOOK_US, () => this.begin(order, giver));
      return;
    }
    const sealed = hosts.flatMap(
      ({ server }) => server?.units.map(({ machine }) => machine.epoch) ?? [],
    );
    const epoch = Math.max(backup.epoch + 1, ...sealed);
    const look = () => {
      this.#isCutting = giver.isWanted();
      if (!this.#isCutting) return;
      const units = Array.from({ length: topology.units }, (_, i) => i + 1);
      const open = units.filter((unit) => (backup.of(unit).seal?.epoch ?? 0) < epoch);
      for (const unit of open) this.#takeSome(unit);
      if (open.length > 0) return this.#later(LOOK_US, look);
      const horizon = backup.addBase(epoch, order);
      this.#isCutting = false;
      this.#holders.clear();
      this.#later(order.ageMs * 1_000, () => this.#ask(horizon, giver));
    };
    look();
  }

  /**
   * Returns how often each rare path of archiving was taken, or nothing if no base backup was made.
   */
  coverage({ status, archived }: Requests): Record<string, number> {
    const { horizons } = this.#world.backup;
    if (horizons.length === 0) return {};
    const names = ['id_too_old', 'exists_archived', 'pending_transfer_archived'] as const;
    const countOf = (wanted: number) => status.filter((one) => one === wanted).length;
    return {
      'base made': horizons.length,
      'holder lost in a cut': this.#holdersLost,
      'read archived': archived.size,
      ...Object.fromEntries(names.map((name) => [name, countOf(TransferStatus[name])])),
    };
  }

  #takeSome(unit: number): void {
    const world = this.#world;
    const hosts = this.#isFarOnly
      ? world.members.filter((host) => host === farHost(world))
      : world.members;
    const all = hosts.filter((host) => host.server?.unit(unit) !== undefined && !host.isPaused);
    let holder = this.#holders.get(unit);
    if (
      holder === undefined ||
      !all.includes(holder.host) ||
      holder.host.epoch !== holder.process
    ) {
      if (this.#holders.delete(unit)) this.#holdersLost += 1;
      if (all.length === 0) return;
      const host = this.#random.pick(all);
      holder = { host, process: host.epoch };
      this.#holders.set(unit, holder);
    }
    // Don't wait for a replica that lags or has no books yet.
    const books = holder.host.books.get(unit);
    if (!books?.unlessCorrupt(() => world.backup.of(unit).take(books.tables, RECORDS_A_LOOK)))
      this.#holders.delete(unit);
  }

  /**
   * Requests an archive horizon through random servers, until it is accepted or no longer wanted.
   * The request is idempotent.
   */
  #ask(horizon: ClusterHorizon, giver: Giver): void {
    if (!giver.isWanted()) return;
    const { backup, members, scheduler } = this.#world;
    if (!backup.askedUs.has(horizon.epoch)) backup.askedUs.set(horizon.epoch, scheduler.nowUs);
    const host = members[this.#random.below(members.length)];
    let isOver = false;
    const done = (error: EvenkeelError | null) => {
      isOver = error === null || error.code === 'horizon_goes_back';
      if (error === null) giver.taken();
    };
    try {
      if (host?.isPaused === false) host.server?.changes.changeHorizon(horizon, done);
    } catch (error) {
      if (!(error instanceof EvenkeelError) || error.code === 'invalid_request') throw error;
      done(error);
    }
    this.#later(AGAIN_US, () => isOver || this.#ask(horizon, giver));
  }

  #later(us: number, run: () => void): void {
    this.#world.scheduler.after(us, 'operator archives', run);
  }
}
