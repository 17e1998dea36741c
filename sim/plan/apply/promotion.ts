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
/** Any other error of a promotion is a finding. */
const REFUSALS: readonly string[] = ['books_beyond_cut', 'not_all_units', 'log_damaged'];

/** Whoever checks a run is told how its promotion ends. */
export interface PromotionEvents {
  refused(host: Host, code: string, text: string): void;
  /** The successor's files are written, and its process has yet to start. */
  promoted(survivor: Survivor, cut: Cut): void;
}

/** Carries out a plan's `promote`, with the core code of the command. */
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

  /** A promotion that waits until the server is alone gives up once it is not wanted any more. */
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

  /** Operators repeat the command for as long as the bucket fails. */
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

export function farHost({ members, topology, farCity }: World): Host | undefined {
  const far = farServerOf(topology, farCity, members);
  return members.find(({ id }) => id === far);
}
