import type { Pages } from '../../books/file/pages.ts';
import type { FeedEnd } from '../../books/storage/commit-feed.ts';
import type { Finding } from '../log/damage.ts';
import type { HeardEntries } from '../log/epochs-follower.ts';
import type { LogProgress } from '../log/progress.ts';
import type { Cosignature, CosignedHead, LogHead } from '../signing/cosignature.ts';
import type { ServerKeys, Signer } from '../signing/signatures.ts';

/** The main thread starts the audit thread with this task. */
export interface AuditTask extends Signer {
  readonly dataDir: string;
  readonly feed: FeedEnd;
  /** A leader takes no more transfers while its log is behind by more than this. */
  readonly lagMax: number;
  /** Each store is checked within this time, or never with 0. */
  readonly checkMs: number;
}

export interface BooksState {
  readonly unit: number;
  /** This is `SqliteBooks.generation`. */
  readonly generation: number;
  /** False while the books wait for a copy from another replica. */
  readonly isUsable: boolean;
}

export interface NextKeys {
  readonly generation: number;
  /** Each `body` has KEYS_WORDS. */
  readonly changes: readonly { readonly unit: number; readonly body: Uint32Array }[];
}

/** The fields are those of GetSealHeadsResponse. */
export interface KnownHeads {
  readonly entries: readonly Uint8Array[];
  readonly generations: readonly number[];
}

/** The main thread asks these questions. Each method maps a question to its answer. */
export interface Questions {
  /** Keeps these logs from now on, which ascend. The files of all others are closed by the answer. */
  hold(logs: readonly number[]): null;
  booksChanged(books: BooksState): null;
  /** Takes what an export has found in a store. */
  found(finding: Finding): null;
  /** Two other servers have another root for this log. */
  outvoted(log: number): null;
  /** Gives the heads of those of these logs that have grown since their newest checkpoint. */
  heads(logs: readonly number[]): readonly LogHead[];
  cosign(heads: readonly LogHead[]): readonly Cosignature[];
  /** Signs, keeps and returns checkpoints that include the signatures of others. */
  sign(items: readonly CosignedHead[]): readonly string[];
  keep(notes: readonly string[]): null;
  /** Gives the newest checkpoint, or null if there is none. */
  checkpoint(log: number): string | null;
  /** Tells whether checkpoints of the log of epochs and of these units cover an epoch. */
  covers(asked: { readonly epoch: number; readonly units: readonly number[] }): boolean;
  /** Gives the epochs for whose heads other servers must be asked. */
  lackingEpochs(isBehind: boolean): readonly number[];
  knownHeads(epochs: readonly number[]): KnownHeads;
  takeHeads(heard: HeardEntries & KnownHeads): null;
  pages(nothing: null): ReadonlyMap<number, Pages>;
  keys(nothing: null): ServerKeys;
  /**
   * Gives the new keys for units that lack the next generation. Fails with `no_secret` if the
   * secret file has no line for it.
   */
  nextKeys(nothing: null): NextKeys;
}

export type ToAudit =
  /** `news` tells that the books of these units have new commits. */
  | { readonly kind: 'news'; readonly units: readonly number[] }
  | {
      readonly kind: 'ask';
      readonly id: number;
      readonly name: keyof Questions;
      readonly about: unknown;
    }
  | { readonly kind: 'close' };

export type FromAudit =
  /** `generation` is that of the unit's books, as the thread was last told. */
  | { readonly kind: 'found'; readonly finding: Finding; readonly generation: number }
  | { readonly kind: 'progress'; readonly logs: readonly LogProgress[] }
  | { readonly kind: 'answer'; readonly id: number; readonly answer: unknown }
  | {
      readonly kind: 'failed';
      readonly id: number;
      readonly code: string;
      readonly message: string;
    }
  | { readonly kind: 'log'; readonly level: 'info' | 'warn' | 'error'; readonly text: string };
