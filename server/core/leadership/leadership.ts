/**
 * Leader balancing and fast failover on top of Raft. README.md in this folder explains the design.
 */
import type { ServerId } from '../../../consensus/types.ts';
import type { LogLine } from '../log-line.ts';
import type { Topology } from '../topology.ts';
import { CampaignOrder } from './campaign-order.ts';
import type { Health } from './health.ts';
import { LeaderBalancer } from './leader-balancer.ts';
import { LeadershipTransfers, type LedUnit } from './leadership-transfers.ts';
import { StepDown } from './step-down.ts';

export interface LeadershipOptions {
  readonly self: ServerId;
  /** This server's replicas: that of the cluster's metadata group first, then the units'. */
  readonly units: readonly LedUnit[];
  readonly health: Health;
  readonly log: LogLine;
  /**
   * Called when a Raft group has new messages or writes, so that the server schedules it for
   * processing.
   */
  readonly onWork: (unit: number) => void;
}

/**
 * Decides which units this server leads. A healthy server moves leadership to the preferred
 * servers, and an unhealthy one gives it all away.
 */
export class Leadership {
  readonly #options: LeadershipOptions;
  readonly #transfers: LeadershipTransfers;
  readonly #balance: LeaderBalancer;
  readonly #stepDown: StepDown;
  readonly #campaigns = new CampaignOrder();
  #isUnhealthy = false;
  /**
   * Units whose leadership is still to be transferred before shutdown. Null unless the server is
   * shutting down.
   */
  #leaving: LedUnit[] | null = null;

  constructor(options: LeadershipOptions) {
    const { self, units, health } = options;
    this.#options = options;
    this.#transfers = new LeadershipTransfers(self);
    const isFit = (peer: ServerId) => health.isFit(peer);
    this.#balance = new LeaderBalancer({ self, transfers: this.#transfers, isFit });
    this.#stepDown = new StepDown(this.#transfers, units);
  }

  /**
   * Advances leadership transfers and staggered campaigns. Call it in every maintenance step, after
   * `Health.tick` and before the groups tick. `topology` is null until the cluster's metadata is
   * known.
   */
  step(nowMs: number, topology: Topology | null): void {
    const { health, units } = this.#options;
    const { problem } = health;
    if (problem !== null && !this.#isUnhealthy) this.#becameUnhealthy(problem);
    else if (problem === null && this.#isUnhealthy) this.#recovered();
    this.#transfers.endDone();
    if (this.#isUnhealthy) this.#stepDown.step(nowMs, health.betterPeers());
    else if (topology !== null)
      this.#balance.step(nowMs, topology, this.#leaving ?? units, this.#leaving !== null);
    this.#campaign(nowMs);
  }

  /**
   * Whether `step` must run in every tick rather than every heartbeat, because leadership may be
   * moving.
   */
  get needsSteps(): boolean {
    const isLeaving = this.#leaving !== null;
    return this.#isUnhealthy || isLeaving || this.#balance.isMoving || this.#campaigns.hasWaiting;
  }

  /**
   * Transfers all leadership before a shutdown. Call it until it returns true, which means that
   * nothing is left. Each unit is transferred only once, or servers that stop together would pass
   * it round for ever.
   */
  leaveAll(topology: Topology | null): boolean {
    this.#leaving ??= [...this.#options.units];
    this.#leaving = this.#leaving.filter(({ group }) => group.serving);
    return topology?.servers.length === 1 || this.#leaving.length === 0;
  }

  /**
   * Starts elections, without waiting for a timeout, in the groups led by a peer whose process has
   * ended. Campaigns are staggered to avoid split votes.
   */
  serverDown(nowMs: number, server: ServerId, topology: Topology): void {
    const { self, units, onWork } = this.#options;
    const groups = units.map(({ group }) => group);
    this.#campaigns.serverDown(nowMs, self, server, topology, groups);
    for (const { unit, raft } of groups) {
      raft.forgetLeader(server);
      onWork(unit);
    }
    this.#campaign(nowMs);
  }

  serverUp(server: ServerId): void {
    this.#campaigns.serverUp(server);
  }

  #campaign(nowMs: number): void {
    for (const { unit, raft } of this.#campaigns.due(nowMs)) {
      raft.campaign();
      this.#options.onWork(unit);
    }
  }

  #becameUnhealthy(problem: string): void {
    this.#isUnhealthy = true;
    this.#balance.stop();
    const { units, log, health } = this.#options;
    const leads = units.filter(({ group }) => group.raft.role === 'leader').length;
    const text = `unhealthy: ${problem}; handing leadership to a healthier server`;
    log('warn', text, { leads, stoodMs: Math.round(health.stallMs) });
  }

  #recovered(): void {
    this.#isUnhealthy = false;
    this.#stepDown.end();
    this.#options.log('info', 'well again');
  }
}
