import type { ServerId } from '../../consensus/types.ts';
import type { PromotionCut } from '../../server/core/promotion/cut.ts';
import type { Survivor } from '../../server/core/promotion/survivor.ts';
import type { RunningLoad } from '../load/load.ts';
import type { PromotionEvents } from '../plan/apply/promotion.ts';
import type { RunPlan } from '../plan/plan.ts';
import type { PromotionSummary } from '../run/record.ts';
import type { Host } from '../world/host.ts';
import type { World } from '../world/world.ts';
import { type Checker, checkResult } from './checker.ts';
import { measureLoss, type PromotionLoss } from './promotion-loss.ts';
import { wrongEpochs } from './trial-balances.ts';
import type { SafetyWatch } from './watch.ts';

/**
 * Each server reports how much data would be lost if it had to found a new cluster alone. This is
 * the longest that the estimate may take to reflect a change of its network links.
 * SHOWN_LAG_MS_PER_UNIT is added for each unit.
 */
const SHOWN_LAG_MS = 550;
const SHOWN_LAG_MS_PER_UNIT = 5;

interface Promoted {
  readonly server: ServerId;
  readonly cut: PromotionCut;
  readonly atMs: number;
}

/**
 * Checks a disaster promotion (one surviving server founds a new cluster) against what operators
 * and clients were promised, such as the predicted data loss. The consistency of the new cluster's
 * data is left to the ordinary checks.
 */
export class PromotionWatch implements PromotionEvents {
  readonly #plan: RunPlan;
  readonly #world: World;
  readonly #load: RunningLoad;
  readonly #watch: SafetyWatch;
  /**
   * For each server, the time before which all acknowledged writes would, by its own reports,
   * survive if it had to found a new cluster alone. In ms from the start of the load.
   */
  readonly #keepsUntilMs = new Map<ServerId, number>();
  readonly #epochs = new Set<number>();
  readonly #wrongEpochs: string[] = [];
  readonly #wrongRefusals: string[] = [];
  readonly #paths: string[] = [];
  #promoted: Promoted | null = null;
  #refusal: string | null = null;
  #loss: PromotionLoss | null = null;

  constructor(plan: RunPlan, world: World, load: RunningLoad, watch: SafetyWatch) {
    this.#plan = plan;
    this.#world = world;
    this.#load = load;
    this.#watch = watch;
  }

  /**
   * Samples the data loss that each server predicts if it had to found a new cluster alone
   * (promotion). After a promotion, checks the trial balance of each new cluster-wide snapshot
   * instead. Call it every 100 ms.
   */
  poll(): void {
    const world = this.#world;
    if (this.#promoted !== null) {
      // State machines keep only their newest balance snapshots, so those around the promotion must
      // be checked now.
      if (world.host(this.#promoted.server).server !== null)
        this.#wrongEpochs.push(...wrongEpochs(world, this.#epochs));
      return;
    }
    const lagMs = SHOWN_LAG_MS + SHOWN_LAG_MS_PER_UNIT * this.#plan.units;
    const isDrifting = this.#plan.faults.some(({ what }) => what.kind === 'clock drift');
    for (const { id, server, isPaused } of world.hosts) {
      const shown = isPaused ? undefined : server?.promotability;
      if (shown?.state !== 'promotable' || shown.lossMs === null) continue;
      // Skip estimates that promise nothing: those of a drifting clock, and a loss of 0 with an
      // arbiter. Only the arbiter's bucket knows whether the first city has just continued alone,
      // and a promotion reads it.
      if (shown.lossMs > 0 ? isDrifting : this.#plan.arbiter) continue;
      const untilMs = this.#nowMs - (shown.lossMs === 0 ? 0 : shown.lossMs + lagMs);
      this.#keepsUntilMs.set(id, Math.max(untilMs, this.#keepsUntilMs.get(id) ?? -Infinity));
    }
  }

  refused({ id, lastPromotability }: Host, code: string, text: string): void {
    this.#refusal = code;
    this.#paths.push(`promotion refused with ${code}`);
    if (lastPromotability?.state === 'promotable' && code !== 'city_went_on_alone')
      this.#wrongRefusals.push(`server ${id} called itself promotable until it ended: ${text}`);
  }

  promoted(survivor: Survivor, cut: PromotionCut): void {
    this.#promoted = { server: survivor.self, cut, atMs: this.#nowMs };
    const lostUs = this.#firstLostUs(survivor, cut);
    this.#paths.push(...this.#pathsOf(survivor, cut));
    this.#watch.promoted(survivor, this.#world.scheduler.nowUs);
    this.#load.promoted(survivor.self, cut, (lostUs - this.#load.startUs) / 1_000);
  }

  get checkers(): Checker<unknown>[] {
    const checker = (name: string, wrong: () => readonly string[]): Checker<unknown> => ({
      name,
      check: () => checkResult(name, 1, wrong()),
    });
    const promoted = this.#promoted;
    if (promoted === null && this.#refusal === null) return [];
    const refusals = checker('promotable is never refused', () => this.#wrongRefusals);
    if (promoted === null) return [refusals];
    return [
      refusals,
      checker('loss as shown', () => this.#wrongLoss(promoted)),
      checker('epochs across the cut', () => this.#wrongEpochs),
      checker('one bank', () => this.#splitBrain(promoted)),
    ];
  }

  /**
   * What the disaster failover (promotion) has cost, such as lost transfers, for the run's report.
   * Read it only after the cluster has recovered.
   */
  get summary(): PromotionSummary {
    const { fromMs: _, ...loss } = this.#lost;
    return {
      promotedMs: this.#promoted && Math.ceil(this.#promoted.atMs),
      refusal: this.#refusal,
      ...loss,
      sentAgain: this.#load.sentAgain,
      unfenced: this.#world.former.filter(({ isRunning }) => isRunning).length,
    };
  }

  get coverage(): Record<string, number> {
    const { lost, twoBanksMs } = this.#lost;
    const states = this.#world.bucket.records.slice(1).map(({ says }) => says);
    return {
      ...Object.fromEntries(this.#paths.map((path) => [path, 1])),
      'first city alone': states.filter((says) => says === 'alone').length,
      'both cities again': states.filter((says) => says === 'both').length,
      'transfer lost by a promotion': lost,
      'two banks': Number(twoBanksMs > 0),
    };
  }

  get #lost(): PromotionLoss {
    this.#loss ??= measureLoss({ world: this.#world, load: this.#load }, this.#promoted?.atMs ?? 0);
    return this.#loss;
  }

  get #nowMs(): number {
    return (this.#world.scheduler.nowUs - this.#load.startUs) / 1_000;
  }

  /**
   * Returns the simulated time at which any server first applied a log entry that the failover to
   * the surviving server loses, or the current time if there is none. Later reads may have shown
   * lost data.
   */
  #firstLostUs({ units }: Survivor, cut: PromotionCut): number {
    const times = units.map(({ unit, log, commit }) => {
      const [committed, end] = [this.#watch.logs.get(unit)!, cut.units[unit - 1]!.index];
      let index = Math.min(commit, end) + 1;
      while (index <= end && committed.at(index)?.term === log.term(index)) index += 1;
      return committed.at(index)?.appliedUs ?? Infinity;
    });
    return Math.min(this.#world.scheduler.nowUs, ...times);
  }

  #pathsOf({ self, units }: Survivor, cut: PromotionCut): string[] {
    const isDeposed = units.some(({ unit, log }) => {
      const committed = this.#watch.logs.get(unit)!.at(log.lastIndex());
      return committed !== undefined && committed.term !== log.term(log.lastIndex());
    });
    const paths = {
      promoted: true,
      'promoted without loss': cut.isLossless,
      [`promoted while it showed ${this.#world.host(self).lastPromotability?.state}`]: true,
      'promoted with entries cut off': cut.units.some(({ entriesCutOff }) => entriesCutOff > 0),
      'promoted with open crossings': cut.units.some(({ openCrossings }) => openCrossings > 0),
      'promoted with entries of a deposed leader': isDeposed,
    };
    return Object.entries(paths).flatMap(([path, isTaken]) => (isTaken ? [path] : []));
  }

  #wrongLoss({ server }: Promoted): string[] {
    const [{ fromMs }, untilMs] = [this.#lost, this.#keepsUntilMs.get(server) ?? -Infinity];
    if (fromMs >= untilMs) return [];
    return [
      `a transfer that was acknowledged at ${fromMs.toFixed(1)} ms is lost, and server ${server} had shown that it would keep all before ${untilMs.toFixed(1)} ms`,
    ];
  }

  /**
   * Checks for split brain after a failover to one surviving server, and returns the violations. If
   * the failover was reported as lossless, or the external tie-breaker (arbiter) allowed it without
   * loss, the old cluster must have committed nothing beyond what the new one keeps.
   */
  #splitBrain({ cut }: Promoted): string[] {
    const mayLose = this.#plan.faults.some(
      ({ what }) => 'acceptLoss' in what || what.kind === 'survive',
    );
    if (!cut.isLossless && (!this.#plan.arbiter || mayLose)) return [];
    return cut.units.flatMap(({ unit, index }) => {
      const { lastIndex } = this.#watch.logs.get(unit)!;
      if (lastIndex <= index) return [];
      return [
        `unit ${unit}: the former cluster committed up to ${lastIndex}, and ${index} is kept`,
      ];
    });
  }
}
