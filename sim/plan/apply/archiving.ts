import { TransferStatus } from '../../../ledger/status.ts';
import { EvenkeelError } from '../../../server/core/error.ts';
import type { ClusterHorizon } from '../../../server/core/registry/horizon.ts';
import type { RequestTable } from '../../load/requests.ts';
import type { Host } from '../../world/host.ts';
import { Random } from '../../world/random.ts';
import type { World } from '../../world/world.ts';
import { unitsUpTo } from '../cluster.ts';
import type { ArchiveFault } from '../faults.ts';
import type { OpIssuer } from './admin-ops.ts';
import { farHost } from './promotion.ts';

const POLL_US = 10_000;
const RETRY_US = 100_000;
/**
 * Audit records that a backup reads from a replica per poll. It is small, so that faults hit
 * backups in progress.
 */
const RECORDS_PER_POLL = 16;

/**
 * Simulates the operator of an `archive` fault: makes a full backup of a consistent snapshot of all
 * units, and later asks the cluster to delete the transfers up to that snapshot.
 */
export class ArchiveOperator {
  /** Number of times that a backup lost the replica that it was reading from. */
  #sourcesLost = 0;
  readonly #world: World;
  readonly #random: Random;
  readonly #isFarOnly: boolean;
  readonly #sources = new Map<number, { readonly host: Host; readonly process: number }>();
  /** Whether a backup is in progress. Only one runs at a time. */
  #isBackingUp = false;

  /**
   * `mayPromote` says that the run may fail over to the remote city's server. Backups then read
   * only from that server, because the failover may lose recent transfers, but none that it has
   * stored.
   */
  constructor(world: World, seed: number, mayPromote: boolean) {
    this.#world = world;
    this.#random = new Random(seed, 'holders');
    this.#isFarOnly = mayPromote;
  }

  begin(fault: ArchiveFault, issuer: OpIssuer): void {
    const { backup, hosts, topology } = this.#world;
    if (!issuer.isWanted()) return;
    if (this.#isBackingUp) {
      this.#later(POLL_US, () => this.begin(fault, issuer));
      return;
    }
    const sealed = hosts.flatMap(
      ({ server }) => server?.units.map(({ machine }) => machine.epoch) ?? [],
    );
    const epoch = Math.max(backup.epoch + 1, ...sealed);
    const poll = () => {
      this.#isBackingUp = issuer.isWanted();
      if (!this.#isBackingUp) return;
      const units = unitsUpTo(topology.units);
      const open = units.filter((unit) => (backup.of(unit).seal?.epoch ?? 0) < epoch);
      for (const unit of open) this.#takeSome(unit);
      if (open.length > 0) return this.#later(POLL_US, poll);
      const horizon = backup.addBase(epoch, fault);
      this.#isBackingUp = false;
      this.#sources.clear();
      this.#later(fault.ageMs * 1_000, () => this.#request(horizon, issuer));
    };
    poll();
  }

  /**
   * Returns how often each rare code path of archiving was taken, or nothing if no full backup was
   * made.
   */
  coverage({ status, archived }: RequestTable): Record<string, number> {
    const { horizons } = this.#world.backup;
    if (horizons.length === 0) return {};
    const names = ['id_too_old', 'exists_archived', 'pending_transfer_archived'] as const;
    const countOf = (wanted: number) => status.filter((one) => one === wanted).length;
    return {
      'base made': horizons.length,
      'holder lost in a cut': this.#sourcesLost,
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
    let holder = this.#sources.get(unit);
    if (
      holder === undefined ||
      !all.includes(holder.host) ||
      holder.host.epoch !== holder.process
    ) {
      if (this.#sources.delete(unit)) this.#sourcesLost += 1;
      if (all.length === 0) return;
      const host = this.#random.pick(all);
      holder = { host, process: host.epoch };
      this.#sources.set(unit, holder);
    }
    // Don't wait for a replica that lags or has no books yet.
    const books = holder.host.books.get(unit);
    if (!books?.unlessCorrupt(() => world.backup.of(unit).pull(books.tables, RECORDS_PER_POLL)))
      this.#sources.delete(unit);
  }

  /**
   * Asks the cluster, through random servers, to archive and delete the transfers up to `horizon`,
   * until it accepts or the command is no longer wanted. The request is idempotent.
   */
  #request(horizon: ClusterHorizon, issuer: OpIssuer): void {
    if (!issuer.isWanted()) return;
    const { backup, members, scheduler } = this.#world;
    if (!backup.requestedUs.has(horizon.epoch))
      backup.requestedUs.set(horizon.epoch, scheduler.nowUs);
    const host = members[this.#random.below(members.length)];
    let isOver = false;
    const done = (error: EvenkeelError | null) => {
      isOver = error === null || error.code === 'horizon_goes_back';
      if (error === null) issuer.accepted();
    };
    try {
      if (host?.isPaused === false) host.server?.changes.changeHorizon(horizon, done);
    } catch (error) {
      if (!(error instanceof EvenkeelError) || error.code === 'invalid_request') throw error;
      done(error);
    }
    this.#later(RETRY_US, () => isOver || this.#request(horizon, issuer));
  }

  #later(us: number, run: () => void): void {
    this.#world.scheduler.after(us, 'operator archives', run);
  }
}
