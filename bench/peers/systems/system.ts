import type { ThreadUsage } from '../../threads.ts';
import type { AccountSums, Draw, Workload } from '../workload.ts';

/** A running ledger that `bench peers` measures: Evenkeel, TigerBeetle, PostgreSQL or SQLite. */
export interface PeerSystem {
  readonly name: string;
  readonly version: string;
  /** Text for the report: how durable a transfer is when it is acknowledged. */
  readonly durable: string;
  /**
   * Text for the report: which work the system defers until after its responses, and how `settle`
   * waits for it.
   */
  readonly deferred: string;
  /**
   * Cap on requests in flight for each workload, beyond which they would only queue. 0 skips the
   * workload for this system.
   */
  readonly inFlightMax?: Partial<Record<Workload, number>>;
  /** Process ids of the servers, without their children. Empty for an embedded library. */
  readonly pids: readonly number[];
  /** Takes an epoch seal (balance snapshot). Only Evenkeel has this. */
  seal?(): Promise<void>;
  threadUsage?(): ThreadUsage;
  /** Returns the bytes on disk of all replicas. Only the growth is reported. */
  diskBytes(): number;
  /**
   * Connects new clients. They last for one round, so that their timers and threads don't slow the
   * other systems.
   */
  connect(): Promise<PeerSession>;
}

export interface PeerSession {
  /** Creates accounts. With `hasLimit`, their debits must not exceed their credits. */
  createAccounts(ids: readonly bigint[], hasLimit: boolean): Promise<void>;
  /** Books `count` generated transfers in one request, and returns how many were accepted. */
  bookBatch(draw: Draw, count: number, caller: number): Promise<number>;
  /** Books one generated transfer, and returns 1 if it was accepted, or else 0. */
  bookOne(draw: Draw, caller: number): Promise<number>;
  /** Resolves when the work that the system deferred until after its responses is done. */
  settle(): Promise<void>;
  sums(ids: readonly bigint[]): Promise<AccountSums[]>;
  /** Returns the number of stored transfers of an account. */
  statementLength(id: bigint): Promise<number>;
  close(): void | Promise<void>;
}

/** The folder, settings and lifecycle hooks with which one compared system starts its servers. */
export interface Site {
  /** An empty folder for this system alone. */
  readonly folder: string;
  readonly replicas: 1 | 3;
  /**
   * Overrides the number of clients that drive Evenkeel and TigerBeetle. Undefined uses each
   * system's default.
   */
  readonly clients: number | undefined;
  /** Registers a cleanup function, such as one that stops a server. They run in reverse order. */
  readonly defer: (stop: () => unknown) => void;
  /**
   * Aborts the benchmark with `error`. Call it when a server dies, because clients would wait for
   * ever.
   */
  readonly fail: (error: Error) => void;
  /** Aborted when the benchmark ends. No server may be started after that. */
  readonly signal: AbortSignal;
}

export type StartPeer = (site: Site) => Promise<PeerSystem>;

/** Timeout for a compared system to start, or to finish its deferred work. */
export const WAIT_MS_MAX = 180_000;
