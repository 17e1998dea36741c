import type { Cluster, TopologyName, WeightsName } from '../world/topologies.ts';
import type { Bounds } from './bounds.ts';
import type { Fault } from './faults.ts';

/**
 * A plan decides all of a run, and is data: it can be printed, kept in a file, cut down and run
 * again. Times are milliseconds from the start of the load, when all units are led and all accounts
 * exist.
 */
export interface Plan {
  /** The swarm's plans have its name here. */
  readonly drill: string;
  /** The run can refute this one sentence. */
  readonly hypothesis?: string;
  /** Without bounds only safety is judged. */
  readonly bounds?: Bounds;
  readonly seed: number;
  readonly topology: TopologyName | Cluster;
  /** A built-in topology shares its leaders out by zone, hz1:hz2:sh1. */
  readonly weights?: WeightsName;
  /** Units that are spread over the servers have so many copies, or three if nothing is said. */
  readonly copies?: 3 | 5;
  /** Commits need two cities before the load begins. */
  readonly survives?: 'city';
  /** With `survives`, a bucket settles which city may go on alone. */
  readonly arbiter?: true;
  /** There are 1 to 256 units. */
  readonly units: number;
  /** So many of them are spare. The load chooses ids for them (load/accounts.ts). */
  readonly spareUnits?: number;
  readonly durationMs: number;
  /**
   * All servers share one machine with so many cores, or such a part of one, and its disk. Without
   * it each thread and disk is alone.
   */
  readonly cores?: number;
  readonly load: LoadPlan;
  readonly faults: readonly TimedFault[];
}

/** True if the plan has a promotion or an arbiter. */
export function isAboutCities({ arbiter, faults }: Pick<Plan, 'arbiter' | 'faults'>): boolean {
  return arbiter === true || faults.some(({ what }) => what.kind === 'promote');
}

/** True if some server runs the older release for a time. */
export function hasOlderRelease({ faults }: Pick<Plan, 'faults'>): boolean {
  return faults.some(({ what }) => what.kind === 'upgrade' || what.kind === 'downgrade');
}

export interface LoadPlan {
  /**
   * This many requests fall due a second over all zones, whether or not earlier ones are answered.
   */
  readonly perSecond: number;
  readonly accounts: number;
  /**
   * The accounts are near their limits, and the requests depend on each other (load/contended.ts).
   * The shares then are independent chances.
   */
  readonly contended?: true;
  /** In a contended load this share of writes has several transfers or chains. */
  readonly batches?: number;
  /** In a contended load this share of reads is consistent. */
  readonly consistent?: number;
  /** Half of all transfers debit one account if that is hot. */
  readonly popularity: 'uniform' | 'zipf' | 'one hot';
  /** This share of transfers has accounts in different units. */
  readonly crossings: number;
  /** These are shares of requests; the rest are plain transfers. */
  readonly twoPhase: number;
  readonly chains: number;
  readonly reads: number;
  /** This share of requests takes what is left on an account, or closes it for a second. */
  readonly special?: number;
  /** This share of chains has accounts in two or three units. */
  readonly wideChains?: number;
  /** This share of requests opens chains of new accounts, in any units. */
  readonly newAccounts?: number;
  /** This share of posts and voids names no account. */
  readonly unnamed?: number;
  /** This share of pending transfers is posted or voided before it is answered. */
  readonly earlyEnds?: number;
  /** This share of transfers has the id of another one by mistake. */
  readonly idClashes?: number;
  /** This share of single transfers asks for balances. */
  readonly balances?: number;
  /** This share of transfers has a spread account on one side. */
  readonly spread?: number;
  /** This share of transfers names an account that was never created. */
  readonly nobodys?: number;
  /** This share of booked requests is read at once through the servers of the two other zones. */
  readonly readBacks?: number;
  /**
   * Clients send their single transfers each so many ms, together in one request. Without it each
   * goes alone, at once.
   */
  readonly batchMs?: number;
  /** Such a request is a bundle, whose transfers are booked and answered apart. */
  readonly bundles?: boolean;
  /** Transfers of the past are brought in during this share of the run, before all others. */
  readonly imports?: number;
  /** The accounts that were chosen for spare units rest during this share of the run. */
  readonly spareRests?: number;
  /** This share of transfers has a note, and some requests read notes (load/compliance.ts). */
  readonly notes?: number;
  /** With `notes`, these shares of requests erase notes, and set or lift a block. */
  readonly erasures?: number;
  readonly blocks?: number;
  /** In a contended load this share of transfers is overdrawing, and half of all blocks are of an amount. */
  readonly overdrawing?: number;
  /** This share of requests is about transfers of any age (load/old.ts). Some ids then have no time. */
  readonly old?: number;
  /** This share of answered transfers is sent again with the same id. */
  readonly repeats: number;
  /**
   * The rate of a bank's day follows its salary peak and end-of-day batch, with `perSecond` as the
   * mean.
   */
  readonly shape: 'steady' | 'bank day';
  /** More requests than usual come for a while, from all clients but the small ones. */
  readonly surge?: Surge;
  /**
   * A client tries a request for so long before it gives up, or for a minute if nothing is said.
   */
  readonly patienceMs?: number;
}

export interface Surge {
  /** The surge comes on top of the usual rate. */
  readonly perSecond: number;
  /** The surge begins and ends at these shares of the run. */
  readonly from: number;
  readonly to: number;
}

/** A fault begins at `atMs` and ends `forMs` later, or with the load if that is null. */
export interface TimedFault {
  readonly atMs: number;
  readonly forMs: number | null;
  readonly what: Fault;
}

export interface FaultSeen {
  readonly atMs: number;
  /**
   * What still goes on when the load ends is ended then. Null means that the run broke off before.
   */
  readonly endedMs: number | null;
  /** The words name the servers that the fault met. */
  readonly text: string;
  /**
   * A fault that bit did what it was meant to do: a process ended, a message was dropped, a sync
   * failed.
   */
  readonly bit: boolean;
  /** These units were led by a server that the fault met. */
  readonly unitsHit: readonly number[];
}
