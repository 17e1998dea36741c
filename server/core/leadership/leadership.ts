/**
 * Raft elects some leader. This folder sees to it that the leader is on a suitable server, and that
 * a dead or slow one is replaced soon. It only tells consensus when to hand over, resign or
 * campaign, so a wrong judgement here costs time and never a commit. There is no coordinator: each
 * server gives away what it leads, by what it knows itself.
 *
 * `Health` is that knowledge. The watchdog calls this server sick for a while after its event loop
 * or disk has stalled, its disk is full, its clock is far from the others', or the like
 * (watchdog.ts). peer-views.ts keeps what peers say of themselves with their heartbeats.
 *
 * A healthy server runs the `LeaderBalancer`. It moves one unit at a time to the unit's preferred
 * server, out of a drained zone, or away before an orderly stop. It pauses the unit and lets its
 * entries in flight be applied first. A sick server runs `StepDown` instead. It hands all its units
 * over at once, resigns where that takes too long, and does not campaign. It does so only if a peer
 * is clearly better, for leaders that wander make an overloaded cluster slower, and it campaigns
 * after all if a group stays without a leader.
 *
 * The two never run together: a change of health cancels the transfers under way. Every transfer
 * goes through `LeadershipTransfers` and has a deadline, so a paused unit always resumes.
 *
 * When a peer's process is known to have ended, its groups don't wait for an election timeout.
 * Their voters campaign one after the other, in an order that avoids split votes
 * (campaign-order.ts).
 *
 * The server calls `Health.tick` and then `Leadership.step` in each of its steps, before the groups tick.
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
  /** The registry comes first, then the units. */
  readonly units: readonly LedUnit[];
  readonly health: Health;
  readonly log: LogLine;
  /** Called when the consensus core of a unit has new output. */
  readonly onWork: (unit: number) => void;
}

/**
 * Decides which units this server leads: a healthy server moves leadership to where it belongs, a
 * sick one gives it away.
 */
export class Leadership {
  readonly #options: LeadershipOptions;
  readonly #transfers: LeadershipTransfers;
  readonly #balance: LeaderBalancer;
  readonly #stepDown: StepDown;
  readonly #campaigns = new CampaignOrder();
  #isSick = false;
  /** Units that are still to be given away before this server stops; null unless it is to stop. */
  #leaving: LedUnit[] | null = null;

  constructor(options: LeadershipOptions) {
    const { self, units, health } = options;
    this.#options = options;
    this.#transfers = new LeadershipTransfers(self);
    const isFit = (peer: ServerId) => health.isFit(peer);
    this.#balance = new LeaderBalancer({ self, transfers: this.#transfers, isFit });
    this.#stepDown = new StepDown(this.#transfers, units);
  }

  /** Call this every step. `topology` is null while the registry is unknown. */
  step(nowMs: number, topology: Topology | null): void {
    const { health, units } = this.#options;
    const { problem } = health;
    if (problem !== null && !this.#isSick) this.#becameUnhealthy(problem);
    else if (problem === null && this.#isSick) this.#recovered();
    this.#transfers.endDone();
    if (this.#isSick) this.#stepDown.step(nowMs, health.betterPeers());
    else if (topology !== null)
      this.#balance.step(nowMs, topology, this.#leaving ?? units, this.#leaving !== null);
    this.#campaign(nowMs);
  }

  /** True while leadership is on the move, which must not wait for a heartbeat. */
  get needsSteps(): boolean {
    const isLeaving = this.#leaving !== null;
    return this.#isSick || isLeaving || this.#balance.isMoving || this.#campaigns.hasWaiting;
  }

  /**
   * Gives away what this server leads before it stops, each unit only once: if all servers stop
   * together, they would otherwise hand a unit round. Call this until the result is true, which
   * says that nothing is left.
   */
  leaveAll(topology: Topology | null): boolean {
    this.#leaving ??= [...this.#options.units];
    this.#leaving = this.#leaving.filter(({ group }) => group.serving);
    return topology?.servers.length === 1 || this.#leaving.length === 0;
  }

  /**
   * When a peer's process has ended, its groups elect new leaders at once, in an order that avoids
   * split votes.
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
    this.#isSick = true;
    this.#balance.stop();
    const { units, log, health } = this.#options;
    const leads = units.filter(({ group }) => group.raft.role === 'leader').length;
    const text = `unhealthy: ${problem}; handing leadership to a healthier server`;
    log('warn', text, { leads, stoodMs: Math.round(health.stallMs) });
  }

  #recovered(): void {
    this.#isSick = false;
    this.#stepDown.end();
    this.#options.log('info', 'well again');
  }
}
