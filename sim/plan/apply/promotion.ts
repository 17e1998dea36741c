import type { ServerId } from '../../../consensus/types.ts';
import { claimPromotion } from '../../../server/core/arbiter/claim.ts';
import { EvenkeelError } from '../../../server/core/error.ts';
import { type Cut, findCut } from '../../../server/core/promotion/cut.ts';
import { loadSurvivor, type Survivor } from '../../../server/core/promotion/survivor.ts';
import { farServerOf } from '../../drills/roles.ts';
import type { Host } from '../../world/host.ts';
import { foundSuccessor } from '../../world/successor.ts';
import { CLUSTER_ID, type World } from '../../world/world.ts';
import type { Promote } from '../faults.ts';
import type { Processes } from './processes.ts';

const LOOK_US = 10_000;
/**
 * Error codes with which a disaster promotion may legitimately be refused. Any other fails the run.
 */
const REFUSALS: readonly string[] = ['books_beyond_cut', 'not_all_units', 'log_damaged'];

/** Callbacks that report the outcome of a simulated disaster promotion to the run's checks. */
export interface PromotionEvents {
  refused(host: Host, code: string, text: string): void;
  /** Called when the promoted server's files are written, before its process starts. */
  promoted(survivor: Survivor, cut: Cut): void;
}

/**
 * Simulates a disaster promotion of the far city's server, using the core code of `evenkeel
 * promote`.
 */
export class Promotion {
  readonly #world: World;
  readonly #processes: Processes;
  events: PromotionEvents | null = null;
  #state: 'none' | 'under way' | 'ended' = 'none';

  constructor(world: World, processes: Processes) {
    this.#world = world;
    this.#processes = processes;
  }

  get state(): 'none' | 'under way' | 'ended' {
    return this.#state;
  }

  /**
   * Starts the promotion. With `whenAloneMs` it first waits until the server has been isolated for
   * that long, and gives up if `isWanted` turns false.
   */
  begin(order: Promote, isWanted: () => boolean): void {
    const host = farHost(this.#world);
    if (host === undefined) return;
    const { scheduler } = this.#world;
    const { whenAloneMs } = order;
    let heardUs = scheduler.nowUs;
    const look = () => {
      if (!isWanted()) return;
      if (host.server?.isCutOff !== true) heardUs = scheduler.nowUs;
      if (scheduler.nowUs - heardUs >= (whenAloneMs ?? 0) * 1_000) this.#stop(host, order);
      else scheduler.after(LOOK_US, 'is the far server alone?', look);
    };
    look();
  }

  #stop(host: Host, order: Promote): void {
    this.#state = 'under way';
    this.#processes.keepDown(host.id);
    if (order.crash) this.#processes.crash([host.id], 'lost');
    else this.#processes.stop([host.id], () => {});
    const look = () => {
      if (!host.isRunning && !host.isPaused) this.#promote(host, order);
      else this.#world.scheduler.after(LOOK_US, 'has the far server ended?', look);
    };
    look();
  }

  #promote(host: Host, order: Promote): void {
    let survivor: Survivor;
    let cut: Cut;
    try {
      survivor = loadSurvivor(host.id, host.readLog(), (unit) => host.books.get(unit) ?? null);
      cut = findCut(survivor);
    } catch (error) {
      if (!(error instanceof EvenkeelError) || !REFUSALS.includes(error.code)) throw error;
      this.#refuse(host, error.code, error.message);
      return;
    }
    if (survivor.topology.layout?.arbiter === undefined) this.#found(survivor, cut);
    else this.#claim(host, survivor, cut, order.acceptLoss === true);
  }

  /** Asks the arbiter for permission to promote, and retries for as long as its bucket fails. */
  #claim(host: Host, survivor: Survivor, cut: Cut, acceptsLoss: boolean): void {
    const bucket = this.#world.bucket.from(host.id);
    claimPromotion(bucket, CLUSTER_ID, survivor, acceptsLoss, (_, verdict) => {
      if (verdict === null) this.#claim(host, survivor, cut, acceptsLoss);
      else if (verdict.isClaimed) this.#found(survivor, { ...cut, isLossless: verdict.isLossless });
      else this.#refuse(host, 'city_went_on_alone', `the arbiter says ${verdict.newest?.says}`);
    });
  }

  #found(survivor: Survivor, cut: Cut): void {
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

/** Returns the host in the far city that operators would promote after a disaster, if any. */
export function farHost({ members, topology, farCity }: World): Host | undefined {
  const far = farServerOf(topology, farCity, members);
  return members.find(({ id }) => id === far);
}
