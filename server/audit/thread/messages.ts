import type { PageUsage } from '../../books/file/pages.ts';
import type { FeedEnd } from '../../books/storage/commit-feed.ts';
import type { CorruptionReport } from '../log/corruption.ts';
import type { HeardEntries } from '../log/epochs-tailer.ts';
import type { LogProgress } from '../log/progress.ts';
import type { Cosignature, CosignedHead, LogHead } from '../signing/cosignature.ts';
import type { ServerKeys, Signer } from '../signing/signatures.ts';

/** The configuration with which the main thread starts the audit thread. */
export interface AuditTask extends Signer {
  readonly dataDir: string;
  readonly feed: FeedEnd;
  /**
   * Backpressure limit: a leader accepts no more transfers while its audit log is behind by more
   * than this number of them.
   */
  readonly lagMax: number;
  /**
   * Period within which each audit log's file is checked for corruption. 0 disables periodic
   * checks.
   */
  readonly checkMs: number;
}

export interface BooksStatus {
  readonly unit: number;
  /** A number that changes whenever the file of the unit's database is replaced. */
  readonly generation: number;
  /**
   * False while the unit's database is corrupt, and waits to be replaced by a snapshot from another
   * replica.
   */
  readonly isUsable: boolean;
}

export interface NextKeys {
  readonly generation: number;
  /** The body (KEYS_WORDS) of the key rotation record for each unit that needs one. */
  readonly changes: readonly { readonly unit: number; readonly body: Uint32Array }[];
}

/**
 * What a server reports so that another can extend its cluster-wide audit log: the entries (each
 * unit's log size and root) for the requested snapshots, and how many generations of signing keys
 * each unit has used (0 if unknown).
 */
export interface KnownHeads {
  readonly entries: readonly Uint8Array[];
  readonly generations: readonly number[];
}

/**
 * The requests that the main thread sends to the audit thread. Each method's parameter is the
 * request, and its return type the result.
 */
export interface AuditRpc {
  /**
   * Sets the logs to maintain, which must ascend. The files of all other logs are closed before the
   * response.
   */
  hold(logs: readonly number[]): void;
  booksChanged(books: BooksStatus): void;
  /** Reports corruption that an export has found in an audit log's file. */
  found(finding: CorruptionReport): void;
  /** Reports that 2 other servers have a different root for this log, which is then rebuilt. */
  outvoted(log: number): void;
  /**
   * Returns the size and root of those of these logs that have grown since their newest checkpoint.
   */
  heads(logs: readonly number[]): readonly LogHead[];
  cosign(heads: readonly LogHead[]): readonly Cosignature[];
  /** Signs, stores and returns checkpoints that include the other servers' cosignatures. */
  sign(items: readonly CosignedHead[]): readonly string[];
  keep(notes: readonly string[]): void;
  /** Returns a log's newest signed checkpoint, or null if there is none. */
  checkpoint(log: number): string | null;
  /**
   * Whether signed checkpoints cover the snapshot number `epoch`, in the cluster-wide audit log and
   * in these units' logs.
   */
  covers(request: { readonly epoch: number; readonly units: readonly number[] }): boolean;
  /**
   * Returns the numbers of the cluster-wide snapshots (epochs) for which the size and root of
   * units' audit logs must be requested from other servers.
   */
  missingEpochs(isBehind: boolean): readonly number[];
  knownHeads(epochs: readonly number[]): KnownHeads;
  takeHeads(heard: HeardEntries & KnownHeads): void;
  pages(nothing: null): ReadonlyMap<number, PageUsage>;
  keys(nothing: null): ServerKeys;
  /** Rereads the secret file, and returns the fingerprint of its keys. */
  rereadKeys(nothing: null): string;
  /**
   * Returns the key rotation records for the units that have not reached the next key generation.
   * Fails with `no_secret` if the secret file has no line for it.
   */
  nextKeys(nothing: null): NextKeys;
}

export interface AuditRequest {
  readonly id: number;
  readonly name: keyof AuditRpc;
  readonly input: unknown;
  /** The cluster's time when the request was sent, in ms since 1970. */
  readonly clusterTimeMs: number;
}

export type ToAudit =
  /** Reports that the databases of these units have new commits. */
  | { readonly kind: 'commits'; readonly units: readonly number[] }
  | ({ readonly kind: 'request' } & AuditRequest)
  | { readonly kind: 'close' };

export type FromAudit =
  /**
   * Reports corruption. `generation` identifies the file of the unit's database as the thread last
   * knew it, so that a report about a file that has since been replaced can be ignored.
   */
  | { readonly kind: 'found'; readonly finding: CorruptionReport; readonly generation: number }
  | { readonly kind: 'progress'; readonly logs: readonly LogProgress[] }
  | { readonly kind: 'result'; readonly id: number; readonly result: unknown }
  | { readonly kind: 'failed'; readonly id: number; readonly code: string; readonly text: string }
  | { readonly kind: 'log'; readonly level: 'info' | 'warn' | 'error'; readonly text: string };
