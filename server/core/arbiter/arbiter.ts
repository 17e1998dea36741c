/**
 * With only two cities, a tie-breaker in a third place must decide which one may go on alone. This
 * arbiter is a bucket of numbered records (records.ts), used as a compare-and-swap: a server that
 * has read record n may create n + 1. Invariant: while the newest record says `both`, the far
 * server (the only one in the second city) has every commit.
 *
 * 1. When the far server is silent or delays commits, a leader in the first city creates `alone`.
 * 2. The registry's Raft group then waives the rule that commits need two cities. Its membership
 *    records this *waiver* under the record's number, and the units follow that membership
 *    (replication/commit-rule.ts). The number is a fencing token: a group accepts a waiver only if
 *    its number is above that of the group's last waiver.
 * 3. When the far server is healthy again, each group restores the rule and keeps the number.
 * 4. Once all groups have committed that, no waiver up to that number can be used, and the
 *    registry's leader creates `both`. A later waiver needs a later record.
 *
 * The far server's promotion competes for the same record number as `alone` (claim.ts), so only one
 * of them wins.
 *
 * Each setting of the arbiter is a *generation*, and a later generation's waivers are above all
 * those of an earlier one. Before the arbiter is removed or changed, all groups commit a waiver
 * number of the next generation, so that no old record can be used afterwards. Until then the
 * registry names the old arbiter, which is the one that a surviving server consults. Leaving an
 * arbiter therefore does not need its bucket.
 *
 * formal/arbiter.pml models all of this except the timers.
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
import type { RaftGroup } from '../replication/group.ts';
import { MembersRequests } from '../replication/members-report.ts';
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
  ArbiterRecords,
  type ArbiterStatement,
  type RecordCallback,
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
  /**
   * This server's Raft groups, including the cluster's metadata group. The list is mutated in
   * place.
   */
  readonly groups: readonly RaftGroup[];
  readonly router: Router;
  readonly siteOf: SiteOf;
  readonly silentMs: (server: ServerId) => number;
  readonly isHeard: (server: ServerId) => boolean;
  readonly isFit: (server: ServerId) => boolean;
  readonly log: LogLine;
}

/**
 * What this server last read from the arbiter: the S3 bucket that decides which of two cities may
 * continue when they lose contact.
 */
export interface ArbiterView {
  readonly setting: ArbiterSetting;
  /** The newest record read from the bucket, or null if there is none or nothing was read yet. */
  readonly newest: ArbiterRecord | null;
  /** The error message of the last request to the bucket, or null if it succeeded. */
  readonly problem: string | null;
  /** Time since this server last heard from any other server. */
  readonly aloneMs: number;
}

/**
 * One server's side of the arbiter protocol, which decides by numbered records in a bucket whether
 * the first of two cities may commit without the other. An instance serves one setting (generation)
 * of the arbiter.
 */
export class Arbiter implements ArbiterView {
  readonly setting: ArbiterSetting;
  readonly generation: number;
  newest: ArbiterRecord | null = null;
  problem: string | null = null;
  aloneMs = 0;
  /**
   * Whether commits should need both cities now, according to the tie-breaker protocol, or null for
   * no change. The leader of the cluster's metadata group writes it into that group's Raft
   * membership, and the other groups follow.
   */
  rule: CommitRule | null = null;
  readonly #options: ArbiterOptions;
  readonly #times: typeof TIMES;
  readonly #records: ArbiterRecords;
  readonly #requests: MembersRequests;
  /**
   * The committed Raft membership that each unit's leader last reported, by unit. Never iterated.
   */
  readonly #reported = new Map<number, Membership>();
  /**
   * Measures how long the second city's server delays commits. By unit: the last log index at the
   * time `ms`, which stays here until it is committed or that server has it. Never iterated.
   */
  readonly #awaited = new Map<number, { readonly index: number; readonly ms: number }>();
  #isRead = false;
  /**
   * Whether a read, or a create, is in flight. They are tracked separately because a store may keep
   * the loser of a create race waiting for seconds, and reads must continue meanwhile.
   */
  readonly #inFlight = { read: false, create: false };
  #isEnded = false;
  #nowMs = 0;
  #dueMs = 0;
  #sentMs = Number.NEGATIVE_INFINITY;
  /**
   * Time since which the server in the second city has been healthy, with no new permission to
   * commit without it. After a steady period, commits wait for that server again.
   */
  #fitSinceMs = Number.NEGATIVE_INFINITY;

  constructor(options: ArbiterOptions) {
    this.setting = options.setting;
    this.generation = options.setting.generation;
    this.#options = options;
    this.#times = { ...TIMES, ...options.times };
    this.#records = new ArbiterRecords(options.host, options.clusterId, options.setting);
    this.#requests = new MembersRequests(options.router);
  }

  /**
   * Advances the tie-breaker protocol. Call it in every event-loop iteration, with a topology that
   * still has the arbiter configuration for which this instance was made.
   */
  step(nowMs: number, topology: Topology): void {
    this.#nowMs = nowMs;
    if (nowMs < this.#dueMs || this.#isEnded) return;
    this.#dueMs = nowMs + MEMBERS_STEP_MS;
    const { self, registry, isFit, silentMs } = this.#options;
    const silences = topology.servers.filter(({ id }) => id !== self).map(({ id }) => silentMs(id));
    this.aloneMs = silences.length === 0 ? 0 : Math.min(...silences);
    const setting = topology.layout!.arbiter!;
    const far = farServersOf(topology, setting.city)[0] ?? 0;
    if (far === 0 || !isFit(far)) this.#fitSinceMs = nowMs;
    const isLeaving = setting.next !== undefined;
    this.rule = this.#nextRule(far, isLeaving);
    if (!registry.group.serving) this.#requests.cancelAll();
    if (this.#isBlocked(far)) this.#append({ says: 'alone', far });
    else if (registry.group.serving && isLeaving) this.#leave(topology, far);
    else if (registry.group.serving && this.#isBothDue(topology, far))
      this.#append({ says: 'both', far });
    this.#read();
  }

  /** Stops the protocol. Responses that are still outstanding are ignored. */
  end(): void {
    this.#isEnded = true;
    this.rule = null;
    this.#requests.cancelAll();
  }

  /**
   * The fencing token that corresponds to the newest record in the tie-breaker bucket. A Raft group
   * stores it when it starts or stops committing in one city alone, so that it can't act on the
   * same record, or an older one, again.
   */
  get #waiver(): number {
    return waiverOf(this.generation, this.newest?.number ?? 0);
  }

  /**
   * A fencing token above all that this tie-breaker configuration can issue. Before the tie-breaker
   * is removed or replaced, every Raft group commits this token, which voids all earlier
   * permissions to commit in one city alone.
   */
  get #floor(): number {
    return waiverOf(this.generation + 1, 0);
  }

  #nextRule(far: ServerId, isLeaving: boolean): CommitRule | null {
    const { registry, isHeard } = this.#options;
    const { waiver = 0, isWaived } = registry.group.raft.membership;
    const isAlone = this.newest?.says === 'alone';
    // Without a record the groups have never gone on alone. An unreadable bucket proves nothing.
    const isFirst = this.#isRead && this.newest === null;
    const isSteady = isFirst || this.#nowMs - this.#fitSinceMs >= this.#times.steadyMs;
    if (isAlone && !isSteady && this.#waiver > waiver)
      return { isWaived: true, waiver: this.#waiver };
    if (isLeaving) return isWaived || isHeard(far) ? { waiver: this.#floor } : null;
    if (!isSteady || this.newest?.says === 'both') return null;
    return { inTwoCities: true, waiver: Math.max(waiver, this.#waiver) };
  }

  /**
   * Whether this server should ask the tie-breaker for permission to commit in the primary city
   * alone. It should if a Raft group that it leads is held up by `far`, the second city's server,
   * and has a quorum without it, unless a usable permission exists already.
   */
  #isBlocked(far: ServerId): boolean {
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
    // Units get a waiver only through the registry's group, which may have skipped the newest one.
    const isOnOffer = this.newest?.says === 'alone' && (isWaived || shared < this.#waiver);
    return held.some(({ raft }) => {
      const { waiver = 0 } = raft.membership;
      return Math.max(waiver, shared) <= this.#waiver && !(isOnOffer && waiver < this.#waiver);
    });
  }

  #hasWaited({ unit, raft }: RaftGroup, far: ServerId): boolean {
    const { peers, lastIndex } = raft.status();
    const reached = Math.max(raft.commit, peers.find(({ id }) => id === far)?.match ?? 0);
    const awaited = this.#awaited.get(unit);
    // If the far server is silent, the registry's leader acts first, so that leaders don't race.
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

  /**
   * Completes an operator's removal or replacement of the tie-breaker bucket, once all Raft groups
   * have fenced it off. If the bucket's last record says that the second city has every commit, it
   * first appends one that withdraws this (`alone`), because nobody will update the bucket again.
   * Safety doesn't depend on that record, so it is skipped if the bucket is failing.
   */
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
      this.#requests.ask(unit, ({ membership }) => this.#reported.set(unit, membership));
    }
    return haveAll;
  }

  #read(): void {
    const { raft } = this.#options.registry.group;
    const isCalm = this.newest?.says === 'both' && this.problem === null;
    const isIdle = isCalm && raft.role !== 'leader' && raft.hearsLeader;
    const pauseMs =
      isIdle && raft.membership.inTwoCities ? ARBITER_IDLE_READ_MS : this.#times.readMs;
    if (this.#inFlight.read || this.#nowMs - this.#sentMs < pauseMs) return;
    if (this.#isRead) this.#records.findAfter(this.newest, this.#track('read'));
    else this.#records.findFromWaiver(raft.membership.waiver ?? 0, this.#track('read'));
  }

  /**
   * Tries to create the next record in the bucket. After a failure it does nothing until a read has
   * succeeded, which shows whether the failed create took effect.
   */
  #append(statement: ArbiterStatement): void {
    if (this.#inFlight.create || !this.#isRead || this.problem !== null) return;
    this.#records.append(this.newest, statement, this.#track('create'));
  }

  /** Marks a bucket request as in flight, and returns the callback that handles its result. */
  #track(kind: 'read' | 'create'): RecordCallback {
    const known = this.newest?.number;
    this.#inFlight[kind] = true;
    this.#sentMs = this.#nowMs;
    return (error, newest) => {
      this.#inFlight[kind] = false;
      if (this.#isEnded) return;
      const isRefused = kind === 'create' && newest?.number === known;
      if (error !== null) this.#fail(error.message);
      else if (isRefused)
        this.#fail('it refuses to create a record, although that record does not exist');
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
    if (newest.says === 'alone') this.#fitSinceMs = this.#nowMs;
    if (newest.says !== 'promoted') return;
    this.end();
    host.promoted(newest);
  }
}
