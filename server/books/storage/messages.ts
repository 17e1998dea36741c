import type { WriteBatch } from '../../../ledger/write-batch.ts';
import type { BooksChunk } from '../../core/books/snapshot.ts';
import type { FeedEnd } from './commit-feed.ts';
import type { Throttle } from './throttle.ts';

/** The `workerData` with which the main thread starts the storage thread. */
export interface StorageTask {
  readonly throttle: Throttle | null;
  readonly feed: FeedEnd | null;
}

/**
 * Messages from the main thread to the storage thread, which handles each unit's messages in order.
 */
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
  /**
   * One archiving step: stores `chunk` of the summary that will replace the archived rows, or
   * deletes some of those rows if `chunk` is null.
   */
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
 * Messages from the storage thread to the main thread.
 * - `postponed`: a reader kept the WAL from being emptied, or more archived rows remain to be
 *   deleted. If archiving failed, it carries the error, and commits continue.
 * - `failed`: the unit's file can't be opened, written or synced, so all its later commits fail.
 * - `corrupt`: the thread found corruption. The reply to the current request follows.
 * - `locked`: another program has locked the unit's file, and its commits wait until `unlocked`.
 * - `full`: the disk is full, and the unit's commits wait until `unlocked`.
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
  | { readonly kind: 'locked' | 'full' | 'unlocked' | 'closed'; readonly unit: number };
