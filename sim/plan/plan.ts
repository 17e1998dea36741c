import type { TopologyName, TopologySpec, WeightsName } from '../world/topologies.ts';
import type { DrillBounds } from './bounds.ts';
import type { Fault } from './faults.ts';

/**
 * The complete description of a simulated or live run: cluster, load, faults and seed. It is plain
 * data, so it can be saved, shrunk and replayed. Times are in ms from the start of the load, when
 * all units have leaders and all accounts exist.
 */
export interface RunPlan {
  /** Name of the scripted failure scenario (drill), or `swarm` for a randomly generated plan. */
  readonly drill: string;
  /** One sentence that says what should hold, and that a run can refute. */
  readonly hypothesis?: string;
  /** Pass criteria, such as availability and recovery time. Without them only safety is checked. */
  readonly bounds?: DrillBounds;
  readonly seed: number;
  readonly topology: TopologyName | TopologySpec;
  /**
   * The relative share of Raft leaders that each of a built-in topology's 3 zones gets, in the
   * order hz1:hz2:sh1.
   */
  readonly weights?: WeightsName;
  /** Replicas per unit, in topologies that spread units over the servers. Defaults to 3. */
  readonly copies?: 3 | 5;
  /** If set, each commit must be stored in two cities, from before the load starts. */
  readonly survives?: 'city';
  /**
   * If set, an object-store bucket decides which of two cities may go on alone. Needs `survives`.
   */
  readonly arbiter?: true;
  /** Number of units (shards), from 1 to 256. */
  readonly units: number;
  /**
   * How many of the units are spare: nearly empty, and reserved for growth. The load picks account
   * ids that map to them (sim/load/accounts.ts).
   */
  readonly spareUnits?: number;
  readonly durationMs: number;
  /**
   * Number of CPU cores of one machine that all servers share, along with its disk. May be a
   * fraction. If unset, each thread has its own core and each server its own disk.
   */
  readonly cores?: number;
  readonly load: LoadPlan;
  readonly faults: readonly TimedFault[];
}

/**
 * Whether the plan has a disaster failover to the remote city (promotion), or an external
 * tie-breaker between two cities (arbiter).
 */
export function isAboutCities({ arbiter, faults }: Pick<RunPlan, 'arbiter' | 'faults'>): boolean {
  return arbiter === true || faults.some(({ what }) => what.kind === 'promote');
}

/** Whether the plan upgrades or downgrades a server, so that the older release runs for a time. */
export function hasOlderRelease({ faults }: Pick<RunPlan, 'faults'>): boolean {
  return faults.some(({ what }) => what.kind === 'upgrade' || what.kind === 'downgrade');
}

/** The clients' workload. Unless noted otherwise, a number is a fraction from 0 to 1. */
export interface LoadPlan {
  /**
   * Requests per second over all zones. The load is open-loop: it doesn't wait for earlier answers.
   */
  readonly perSecond: number;
  readonly accounts: number;
  /**
   * If set, a few accounts are near their limits, and requests depend on each other
   * (sim/load/contended.ts). The load's fractions are then independent probabilities.
   */
  readonly contended?: true;
  /** Fraction of writes that contain several transfers or linked chains. Contended loads only. */
  readonly batches?: number;
  /** Fraction of reads that are consistent across units. Contended loads only. */
  readonly consistent?: number;
  /**
   * Distribution of the debit accounts. With `one hot`, half of all transfers debit one account.
   */
  readonly popularity: 'uniform' | 'zipf' | 'one hot';
  /** Fraction of transfers whose accounts are in different units. */
  readonly crossings: number;
  /** Fraction of requests that create, post or void a pending transfer. */
  readonly twoPhase: number;
  /** Fraction of requests that are chains of linked transfers. */
  readonly chains: number;
  /** Fraction of requests that are reads. */
  readonly reads: number;
  /** Fraction of requests that sweep an account's remaining balance, or close it for a second. */
  readonly special?: number;
  /** Fraction of linked chains whose accounts are in 2 or 3 units. */
  readonly wideChains?: number;
  /** Fraction of requests that create a linked chain of new accounts, in any units. */
  readonly newAccounts?: number;
  /** Fraction of posts and voids that leave out the pending transfer's account ids. */
  readonly unnamed?: number;
  /**
   * Fraction of pending transfers that are posted or voided before their own answer has arrived.
   */
  readonly earlyEnds?: number;
  /** Fraction of transfers that wrongly reuse the id of another transfer. */
  readonly idClashes?: number;
  /** Fraction of single transfers that ask for the accounts' balances in the response. */
  readonly balances?: number;
  /** Fraction of transfers that have, on one side, the account that is sharded over all units. */
  readonly spread?: number;
  /** Fraction of transfers that name an account that doesn't exist. */
  readonly nobodys?: number;
  /**
   * Fraction of booked requests that are read back at once through servers in the two other zones.
   */
  readonly readBacks?: number;
  /**
   * Interval at which clients send their accumulated single transfers in one request. If unset,
   * each transfer is sent at once, on its own.
   */
  readonly batchMs?: number;
  /**
   * Whether the single transfers that a client sends together are merged into requests in which
   * each is still booked and answered independently.
   */
  readonly bundles?: boolean;
  /** Fraction of the run, at its start, in which historical transfers are imported. */
  readonly imports?: number;
  /**
   * Fraction of the run, at its start, in which the accounts of spare (nearly empty) units get no
   * transfers.
   */
  readonly spareRests?: number;
  /**
   * Fraction of transfers that carry a note (remittance data). Above 0, some requests also read
   * notes (sim/load/compliance.ts).
   */
  readonly notes?: number;
  /**
   * Fraction of requests that erase the remittance information of transfers. Needs `notes` above 0.
   */
  readonly erasures?: number;
  /**
   * Fraction of requests that freeze or unfreeze an account. Needs `notes` above 0, because every
   * freeze carries a remittance text.
   */
  readonly blocks?: number;
  /**
   * Fraction of transfers that may overdraw their debit account. Above 0, half of all account
   * blocks (freezes) are for an amount. Contended loads only.
   */
  readonly overdrawing?: number;
  /**
   * Fraction of requests that repeat, resolve or read transfers of any age, to test archiving
   * (sim/load/any-age.ts). Above 0, some ids contain no timestamp.
   */
  readonly old?: number;
  /**
   * Fraction of requests that resend an answered transfer with the same id, to test idempotency.
   */
  readonly repeats: number;
  /**
   * Fraction of requests that resend parts of a recent request, which may be unanswered, in another
   * order (sim/load/resends.ts). Not for plans with a promotion, which may lose the original.
   */
  readonly resends?: number;
  /**
   * How the rate varies over time. A `bank day` has a salary peak and an end-of-day batch, with
   * `perSecond` as its mean.
   */
  readonly shape: 'steady' | 'bank day';
  /** A temporary overload, from all clients except a few small ones. */
  readonly surge?: LoadSurge;
  /** Time for which a client retries a request before it gives up. Defaults to 1 minute. */
  readonly patienceMs?: number;
}

export interface LoadSurge {
  /** Extra requests per second, on top of the normal rate. */
  readonly perSecond: number;
  /** Start of the surge, as a fraction of the run. */
  readonly from: number;
  /** End of the surge, as a fraction of the run. */
  readonly to: number;
}

/** A fault that starts at `atMs` and lasts for `forMs`, or until the load ends if that is null. */
export interface TimedFault {
  readonly atMs: number;
  readonly forMs: number | null;
  readonly what: Fault;
}

/** The record of a fault as it actually happened in a run. */
export interface FaultRecord {
  readonly atMs: number;
  /** When the fault ended, at the latest with the load. Null if the run was aborted before that. */
  readonly endedMs: number | null;
  /** Description of the fault, which names the servers that it affected. */
  readonly text: string;
  /**
   * Whether the fault took effect ("bit"): a process ended, a message was dropped, a sync failed.
   */
  readonly bit: boolean;
  /** The units that an affected server led when the fault started. */
  readonly unitsHit: readonly number[];
}
