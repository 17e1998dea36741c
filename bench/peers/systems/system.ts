import type { ThreadUsage } from '../../threads.ts';
import type { Draw, Sums, Workload } from '../workload.ts';

/** Describes a ledger whose servers run. */
export interface System {
  readonly name: string;
  readonly version: string;
  /** Says what has happened to a transfer by the time it is answered. */
  readonly durable: string;
  /** Says what work is left after the answers, and what `settle` does about it. */
  readonly deferred: string;
  /** More requests in flight would only wait. A workload with 0 is not for this system. */
  readonly inFlightMax?: Partial<Record<Workload, number>>;
  /** The servers' processes without their children. A library has none. */
  readonly pids: readonly number[];
  /** Takes a seal, which Evenkeel alone has. */
  seal?(): Promise<void>;
  threadUsage?(): ThreadUsage;
  /** Gives the bytes of all replicas. Only their growth counts. */
  diskBytes(): number;
  /** Clients live for one turn, so that their timers and threads cost the others nothing. */
  connect(): Promise<Session>;
}

export interface Session {
  /** The debits of an account with a limit must not exceed its credits. */
  createAccounts(ids: readonly bigint[], hasLimit: boolean): Promise<void>;
  /** Books so many transfers in one request, and tells how many were accepted. */
  bookBatch(draw: Draw, count: number, caller: number): Promise<number>;
  /** Books one transfer, and gives 1 if it was accepted, or else 0. */
  bookOne(draw: Draw, caller: number): Promise<number>;
  /** Comes back when the work that was put off until after the answers is done. */
  settle(): Promise<void>;
  sums(ids: readonly bigint[]): Promise<Sums[]>;
  /** Counts the stored transfers of an account. */
  statementLength(id: bigint): Promise<number>;
  close(): void | Promise<void>;
}

/** A system gets this to start its servers. */
export interface Site {
  /** The folder is empty and the system's own. */
  readonly folder: string;
  readonly replicas: 1 | 3;
  /** This replaces the number of clients that Evenkeel and TigerBeetle are driven with. */
  readonly clients: number | undefined;
  /** Registers what ends a server. The last one registered runs first. */
  readonly defer: (stop: () => unknown) => void;
  /** Ends the bench, for clients would wait for a dead server without end. */
  readonly fail: (error: Error) => void;
  /** No server may be started once this is aborted. */
  readonly signal: AbortSignal;
}

export type Start = (site: Site) => Promise<System>;

/** No start, and no work that was put off, may take longer. */
export const WAIT_MS_MAX = 180_000;
