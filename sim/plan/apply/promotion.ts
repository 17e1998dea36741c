import type { ServerId } from '../../../consensus/types.ts';
import { claimPromotion } from '../../../server/core/arbiter/claim.ts';
import { EvenkeelError } from '../../../server/core/error.ts';
import { findCut, type PromotionCut } from '../../../server/core/promotion/cut.ts';
import { loadSurvivor, type Survivor } from '../../../server/core/promotion/survivor.ts';
import { farServerOf } from '../../drills/roles.ts';
import type { Host } from '../../world/host.ts';
import { foundSuccessor } from '../../world/successor.ts';
import { CLUSTER_ID, type World } from '../../world/world.ts';
import type { PromoteFault } from '../faults.ts';
import type { Supervisor } from './supervisor.ts';

const POLL_US = 10_000;
/**
 * Error codes with which the promotion of a surviving server to a new cluster may legitimately be
 * refused. Any other fails the run.
 */
const REFUSALS: readonly string[] = ['books_beyond_cut', 'not_all_units', 'log_damaged'];

/**
 * Callbacks that tell the run's checks whether a surviving server was promoted to a new cluster, or
 * refused.
 */
export interface PromotionEvents {
  refused(host: Host, code: string, text: string): void;
  /**
   * Called when the surviving server's files have been rewritten for the new cluster, before its
   * process starts. `cut` says how much of each unit's log is kept.
   */
  promoted(survivor: Survivor, cut: PromotionCut): void;
}

/**
 * Simulates a disaster failover, in which the remote city's server founds a new cluster alone. It
 * uses the core code of `evenkeel promote`.
 */
export class SimPromotion {
  readonly #world: World;
  readonly #processes: Supervisor;
  events: PromotionEvents | null = null;
  #state: 'none' | 'under way' | 'ended' = 'none';

  constructor(world: World, processes: Supervisor) {
    this.#world = world;
    this.#processes = processes;
  }

  get state(): 'none' | 'under way' | 'ended' {
    return this.#state;
  }

  /**
   * Starts the failover to the remote city's server. With `whenAloneMs` it first waits until that
   * server has been isolated for that long, and gives up if `isWanted` turns false.
   */
  begin(fault: PromoteFault, isWanted: () => boolean): void {
    const host = farHost(this.#world);
    if (host === undefined) return;
    const { scheduler } = this.#world;
    const { whenAloneMs } = fault;
    let heardUs = scheduler.nowUs;
    const poll = () => {
      if (!isWanted()) return;
      if (host.server?.isCutOff !== true) heardUs = scheduler.nowUs;
      if (scheduler.nowUs - heardUs >= (whenAloneMs ?? 0) * 1_000) this.#stop(host, fault);
      else scheduler.after(POLL_US, 'is the far server alone?', poll);
    };
    poll();
  }

  #stop(host: Host, fault: PromoteFault): void {
    this.#state = 'under way';
    this.#processes.keepDown(host.id);
    if (fault.crash) this.#processes.crash([host.id], 'lost');
    else this.#processes.stop([host.id], () => {});
    const poll = () => {
      if (!host.isRunning && !host.isPaused) this.#promote(host, fault);
      else this.#world.scheduler.after(POLL_US, 'has the far server ended?', poll);
    };
    poll();
  }

  #promote(host: Host, fault: PromoteFault): void {
    let survivor: Survivor;
    let cut: PromotionCut;
    try {
      survivor = loadSurvivor(host.id, host.readLog(), (unit) => host.books.get(unit) ?? null);
      cut = findCut(survivor);
    } catch (error) {
      if (!(error instanceof EvenkeelError) || !REFUSALS.includes(error.code)) throw error;
      this.#refuse(host, error.code, error.message);
      return;
    }
    if (survivor.topology.layout?.arbiter === undefined) this.#found(survivor, cut);
    else this.#claim(host, survivor, cut, fault.acceptLoss === true);
  }

  /**
   * Asks the tie-breaker in the object store (arbiter) whether this server may found a new cluster,
   * and retries for as long as the store fails.
   */
  #claim(host: Host, survivor: Survivor, cut: PromotionCut, acceptsLoss: boolean): void {
    const bucket = this.#world.bucket.clientOf(host.id);
    claimPromotion(bucket, CLUSTER_ID, survivor, acceptsLoss, (_, verdict) => {
      if (verdict === null) this.#claim(host, survivor, cut, acceptsLoss);
      else if (verdict.isClaimed) this.#found(survivor, { ...cut, isLossless: verdict.isLossless });
      else this.#refuse(host, 'city_went_on_alone', `the arbiter says ${verdict.newest?.says}`);
    });
  }

  #found(survivor: Survivor, cut: PromotionCut): void {
    foundSuccessor(this.#world, survivor, cut, () => {
      this.events?.promoted(survivor, cut);
      this.#end(survivor.self);
    });
  }

  #refuse(host: Host, code: string, text: string): void {
    this.events?.refused(host, code, text);
    this.#end(host.id);
  }

  #end(server: ServerId): void {
    this.#state = 'ended';
    this.#processes.letStart(server);
  }
}

/**
 * Returns the host in the remote city from which operators would found a new cluster after a
 * disaster, if any.
 */
export function farHost({ members, topology, farCity }: World): Host | undefined {
  const far = farServerOf(topology, farCity, members);
  return members.find(({ id }) => id === far);
}
