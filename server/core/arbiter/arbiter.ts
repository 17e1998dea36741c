/**
 * With two cities, a third place has to settle only who may go on alone. The arbiter is a bucket of
 * numbered records for that (records.ts): whoever has read record n may create n + 1. The invariant
 * is that while the newest record says `both`, the far server has every commit.
 *
 * When the far server is silent or holds up commits, a leader in the first city creates `alone`. The
 * registry's group then waives the rule of two cities under that record's number, and the units follow
 * the registry's membership (replication/commit-rule.ts). A group takes a waiver only if its number is
 * above that of its last one. When the far server is well again, each group takes up the rule and
 * keeps the number. Once all have committed that, no waiver up to that number can be used any more,
 * and the registry's leader creates `both`. A later waiver needs a later record.
 *
 * The far server's promotion competes for the same number as `alone` (claim.ts), so one of them wins.
 *
 * Each setting of the arbiter is a generation, and a waiver of a later generation is above all of an
 * earlier one. Before the arbiter is dropped or changed, all groups commit such a waiver number, so
 * that no old record can be used afterwards. Until then the registry names the old arbiter, and that
 * is the one which a survivor asks. Leaving therefore does not need the bucket.
 *
 * formal/arbiter.pml models all of this but the timers.
 */
import { membersOf } from '../../../consensus/membership.ts';
import type { Membership, ServerId } from '../../../consensus/types.ts';
import {
  ARBITER_ALONE_MS,
  ARBITER_IDLE_READ_MS,
  ARBITER_READ_MS,
  ARBITER_STEADY_MS,
  MEMBERS_STEP_MS,
} from '../limits.ts';
import type { LogLine } from '../log-line.ts';
import type { Router } from '../peers/router.ts';
import { afterLeaving, farServersOf } from '../placement/decide-arbiter.ts';
import { canCommit } from '../placement/risk.ts';
import type { RegistryUnit } from '../registry/unit.ts';
import type { CommitRule } from '../replication/commit-rule.ts';
import type { Group } from '../replication/group.ts';
import { MembersQuestions } from '../replication/members-report.ts';
import {
  type ArbiterSetting,
  REGISTRY_UNIT,
  type SiteOf,
  type Topology,
  waiverOf,
} from '../topology.ts';
import {
  type ArbiterHost,
  type ArbiterRecord,
  type Found,
  Records,
  type Statement,
} from './records.ts';

const TIMES = { aloneMs: ARBITER_ALONE_MS, steadyMs: ARBITER_STEADY_MS, readMs: ARBITER_READ_MS };

export type ArbiterTimes = Partial<typeof TIMES>;

export interface ArbiterOptions {
  readonly times: ArbiterTimes | undefined;
  readonly self: ServerId;
  readonly clusterId: string;
  readonly setting: ArbiterSetting;
  readonly host: ArbiterHost;
  readonly registry: Pick<RegistryUnit, 'group' | 'revise'>;
  /** The registry's group is among these. The list changes in place. */
  readonly groups: readonly Group[];
  readonly router: Router;
  readonly siteOf: SiteOf;
  readonly silentMs: (server: ServerId) => number;
  readonly isHeard: (server: ServerId) => boolean;
  readonly isFit: (server: ServerId) => boolean;
  readonly log: LogLine;
}

/** What this server last learned from the bucket. */
export interface ArbiterView {
  readonly setting: ArbiterSetting;
  /** This is null if there is no record yet, or none was read. */
  readonly newest: ArbiterRecord | null;
  /** Says why the last request to the bucket failed; null if it did not. */
  readonly problem: string | null;
  /** This server has heard no other one for so long. */
  readonly aloneMs: number;
}

/** One server's part in one generation of the arbiter. */
export class Arbiter implements ArbiterView {
  readonly setting: ArbiterSetting;
  readonly generation: number;
  newest: ArbiterRecord | null = null;
  problem: string | null = null;
  aloneMs = 0;
  /** The registry's leader is to give its group this rule; null if the group stays as it is. */
  rule: CommitRule | null = null;
  readonly #options: ArbiterOptions;
  readonly #times: typeof TIMES;
  readonly #records: Records;
  readonly #questions: MembersQuestions;
  /** The leaders of units have said that these were committed. The map is only looked up by unit. */
  readonly #reported = new Map<number, Membership>();
  /** The far server has lacked this entry of a unit since `ms`. The map is only looked up by unit. */
  readonly #awaited = new Map<number, { readonly index: number; readonly ms: number }>();
  #isRead = false;
  /** A store may keep the loser of a race waiting for seconds, so reads go on beside a create. */
  readonly #isOpen = { read: false, create: false };
  #isEnded = false;
  #nowMs = 0;
  #dueMs = 0;
  #askedMs = Number.NEGATIVE_INFINITY;
  /** The far server has been well since then, and no `alone` has come. */
  #wellSinceMs = Number.NEGATIVE_INFINITY;

  constructor(options: ArbiterOptions) {
    this.setting = options.setting;
    this.generation = options.setting.generation;
    this.#options = options;
    this.#times = { ...TIMES, ...options.times };
    this.#records = new Records(options.host, options.clusterId, options.setting);
    this.#questions = new MembersQuestions(options.router);
  }

  /** Call this every step, with a topology whose arbiter is of this generation. */
  step(nowMs: number, topology: Topology): void {
    this.#nowMs = nowMs;
    if (nowMs < this.#dueMs || this.#isEnded) return;
    this.#dueMs = nowMs + MEMBERS_STEP_MS;
    const { self, registry, isFit, silentMs } = this.#options;
    const silences = topology.servers.filter(({ id }) => id !== self).map(({ id }) => silentMs(id));
    this.aloneMs = silences.length === 0 ? 0 : Math.min(...silences);
    const setting = topology.layout!.arbiter!;
    const far = farServersOf(topology, setting.city)[0] ?? 0;
    if (far === 0 || !isFit(far)) this.#wellSinceMs = nowMs;
    const isLeaving = setting.next !== undefined;
    this.rule = this.#nextRule(far, isLeaving);
    if (!registry.group.serving) this.#questions.cancelAll();
    if (this.#isHeldUp(far)) this.#append({ says: 'alone', far });
    else if (registry.group.serving && isLeaving) this.#leave(topology, far);
    else if (registry.group.serving && this.#isBothDue(topology, far))
      this.#append({ says: 'both', far });
    this.#read();
  }

  /** Answers that are still to come are ignored. */
  end(): void {
    this.#isEnded = true;
    this.rule = null;
    this.#questions.cancelAll();
  }

  /** The waiver that the newest record allows, or that it ends. */
  get #waiver(): number {
    return waiverOf(this.generation, this.newest?.number ?? 0);
  }

  get #floor(): number {
    return waiverOf(this.generation + 1, 0);
  }

  #nextRule(far: ServerId, isLeaving: boolean): CommitRule | null {
    const { registry, isHeard } = this.#options;
    const { waiver = 0, isWaived } = registry.group.raft.membership;
    const isAlone = this.newest?.says === 'alone';
    // Without a record the groups have never gone on alone, unless the bucket can't be read.
    const isFirst = this.#isRead && this.newest === null;
    const isSteady = isFirst || this.#nowMs - this.#wellSinceMs >= this.#times.steadyMs;
    if (isAlone && !isSteady && this.#waiver > waiver)
      return { isWaived: true, waiver: this.#waiver };
    if (isLeaving) return isWaived || isHeard(far) ? { waiver: this.#floor } : null;
    if (!isSteady || this.newest?.says === 'both') return null;
    return { inTwoCities: true, waiver: Math.max(waiver, this.#waiver) };
  }

  /** True if a group that this server leads needs a new waiver, and could commit with one. */
  #isHeldUp(far: ServerId): boolean {
    const { self, setting, groups, registry, siteOf, silentMs, isHeard } = this.#options;
    const isNear = (id: ServerId) => siteOf(id)?.city === setting.city && isHeard(id);
    if (!isNear(self)) return false;
    const isSilent = far === 0 || silentMs(far) >= this.#times.aloneMs;
    const held = groups.filter((group) => {
      const { role, membership } = group.raft;
      if (role !== 'leader' || !membership.inTwoCities) {
        this.#awaited.delete(group.unit);
        return false;
      }
      const waits = this.#hasWaited(group, far) || (isSilent && group === registry.group);
      return waits && canCommit(membership.voters, isNear, siteOf, 'zone');
    });
    const { waiver: shared = 0, isWaived } = registry.group.membership;
    // Units get a waiver only through the registry's group, which may have passed the newest one over.
    const isOnOffer = this.newest?.says === 'alone' && (isWaived || shared < this.#waiver);
    return held.some(({ raft }) => {
      const { waiver = 0 } = raft.membership;
      return Math.max(waiver, shared) <= this.#waiver && !(isOnOffer && waiver < this.#waiver);
    });
  }

  #hasWaited({ unit, raft }: Group, far: ServerId): boolean {
    const { peers, lastIndex } = raft.status();
    const reached = Math.max(raft.commit, peers.find(({ id }) => id === far)?.match ?? 0);
    const awaited = this.#awaited.get(unit);
    // If the far server is silent, the registry's leader comes first, and has no race to win.
    const waitMs = this.#times.aloneMs * (unit === REGISTRY_UNIT ? 1 : 1.5);
    if (awaited !== undefined && reached < awaited.index) return this.#nowMs - awaited.ms >= waitMs;
    this.#awaited.set(unit, { index: lastIndex, ms: this.#nowMs });
    return false;
  }

  #isBothDue(topology: Topology, far: ServerId): boolean {
    if (this.newest?.says === 'both' || this.rule?.inTwoCities !== true) return false;
    const { setting, siteOf } = this.#options;
    const isExpected = (id: ServerId) => id === far || siteOf(id)?.city === setting.city;
    return this.#haveAllCommitted(
      topology,
      (membership) =>
        membership.inTwoCities === true &&
        membership.waiver === this.#waiver &&
        membersOf(membership).every(isExpected),
    );
  }

  /** The last record is not to say `both` for ever. Nothing rests on that, so the bucket may be away. */
  #leave(topology: Topology, far: ServerId): void {
    if (!this.#haveAllCommitted(topology, ({ waiver }) => waiver === this.#floor)) return;
    const isClosed = this.#isRead && this.newest?.says !== 'both';
    if (!isClosed && this.problem === null) this.#append({ says: 'alone', far });
    else this.#options.registry.revise(afterLeaving(topology.layout!.arbiter!));
  }

  #haveAllCommitted({ units }: Topology, fits: (membership: Membership) => boolean): boolean {
    if (!fits(this.#options.registry.group.membership)) return false;
    let haveAll = true;
    for (let unit = 1; unit <= units; unit += 1) {
      const reported = this.#reported.get(unit);
      if (reported !== undefined && fits(reported)) continue;
      haveAll = false;
      this.#questions.ask(unit, ({ membership }) => this.#reported.set(unit, membership));
    }
    return haveAll;
  }

  #read(): void {
    const { raft } = this.#options.registry.group;
    const isCalm = this.newest?.says === 'both' && this.problem === null;
    const isIdle = isCalm && raft.role !== 'leader' && raft.hearsLeader;
    const pauseMs =
      isIdle && raft.membership.inTwoCities ? ARBITER_IDLE_READ_MS : this.#times.readMs;
    if (this.#isOpen.read || this.#nowMs - this.#askedMs < pauseMs) return;
    if (this.#isRead) this.#records.findAfter(this.newest, this.#ask('read'));
    else this.#records.findFromWaiver(raft.membership.waiver ?? 0, this.#ask('read'));
  }

  /** After a failure the next create waits for a read that succeeds, which tells how it ended. */
  #append(statement: Statement): void {
    if (this.#isOpen.create || !this.#isRead || this.problem !== null) return;
    this.#records.append(this.newest, statement, this.#ask('create'));
  }

  #ask(kind: 'read' | 'create'): Found {
    const known = this.newest?.number;
    this.#isOpen[kind] = true;
    this.#askedMs = this.#nowMs;
    return (error, newest) => {
      this.#isOpen[kind] = false;
      if (this.#isEnded) return;
      const isRefused = kind === 'create' && newest?.number === known;
      if (error !== null) this.#fail(error.message);
      else if (isRefused) this.#fail('it refuses to create a record that it does not have');
      else this.#learn(newest);
    };
  }

  #fail(problem: string): void {
    const { log, setting } = this.#options;
    if (this.problem === null)
      log('warn', `arbiter_silent: the loss of a city would stop the cluster: ${problem}`, {
        arbiter: setting.url,
      });
    this.problem = problem;
  }

  #learn(newest: ArbiterRecord | null): void {
    const { host, log, setting } = this.#options;
    if (this.problem !== null) log('info', 'the arbiter answers again', { arbiter: setting.url });
    this.problem = null;
    this.#isRead = true;
    if (newest === null || newest.number <= (this.newest?.number ?? 0)) return;
    this.newest = newest;
    this.#dueMs = 0;
    log('info', `the arbiter's newest record says ${newest.says}`, { record: newest.number });
    if (newest.says === 'alone') this.#wellSinceMs = this.#nowMs;
    if (newest.says !== 'promoted') return;
    this.end();
    host.promoted(newest);
  }
}
