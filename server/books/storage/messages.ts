import type { WriteBatch } from '../../../ledger/write-batch.ts';
import type { BooksChunk } from '../../core/books/snapshot.ts';
import type { FeedEnd } from './commit-feed.ts';
import type { Throttle } from './throttle.ts';

/** The main thread starts the storage thread with this task. */
export interface StorageTask {
  readonly throttle: Throttle | null;
  readonly feed: FeedEnd | null;
}

/** The main thread sends these to the storage thread, which handles them in order. */
export type ToStorage =
  | { readonly kind: 'open'; readonly unit: number; readonly file: string }
  | {
      readonly kind: 'commit';
      readonly id: number;
      readonly unit: number;
      readonly batch: WriteBatch;
    }
  | { readonly kind: 'sync'; readonly id: number; readonly unit: number; readonly file: string }
  | { readonly kind: 'scrub'; readonly id: number; readonly unit: number }
  | { readonly kind: 'hold'; readonly id: number; readonly unit: number; readonly below: number }
  /** Adds the chunk to the next base, or prunes one step if it is null. */
  | {
      readonly kind: 'archive';
      readonly id: number;
      readonly unit: number;
      readonly chunk: BooksChunk | null;
    }
  | {
      readonly kind: 'install';
      readonly id: number;
      readonly unit: number;
      readonly file: string;
      readonly generation: string;
    }
  | { readonly kind: 'close'; readonly unit: number };

/**
 * The storage thread sends these to the main thread.
 * - `postponed`: a reader has kept a `scrub` from being done, or there is more to prune. If pruning
 *   has failed, this has the error, and commits go on.
 * - `failed`: the unit's file can't be opened, written or synced, and its commits fail from now on.
 * - `corrupt`: the thread has met damage. The answer to what it was doing follows.
 * - `locked`: another program has locked the unit's file, and its commits wait until `unlocked`.
 */
export type FromStorage =
  | {
      readonly kind: 'done';
      readonly id: number;
      readonly error: string | null;
      readonly isCorrupt?: boolean;
    }
  | { readonly kind: 'postponed'; readonly id: number; readonly error?: string }
  | { readonly kind: 'failed' | 'corrupt'; readonly unit: number; readonly error: string }
  | { readonly kind: 'locked' | 'unlocked' | 'closed'; readonly unit: number };
