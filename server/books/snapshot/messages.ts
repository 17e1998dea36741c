import type {
  BooksChunk,
  BooksState,
  SnapshotForm,
  SnapshotOffer,
} from '../../core/books/snapshot.ts';

/**
 * The job of a snapshot worker thread: read a snapshot, build a file from one, check for
 * corruption, or compute an archive base. `file` is the SQLite file that it works on.
 */
export type SnapshotTask =
  | {
      readonly kind: 'read';
      readonly file: string;
      readonly have: BooksState | null;
      readonly partRows: number | null;
      readonly form: SnapshotForm;
    }
  /**
   * Runs the background corruption check (`checkBooks`), and returns an empty chunk after each time
   * slice.
   */
  | { readonly kind: 'check'; readonly file: string }
  /**
   * Computes the archive base (the unit's state at the archive horizon), and returns it in chunks
   * (`newBase`).
   */
  | { readonly kind: 'base'; readonly file: string; readonly saltKey: Uint8Array }
  | {
      readonly kind: 'build';
      /**
       * Path of the SQLite file to build. The thread creates it, or resumes an interrupted build.
       */
      readonly file: string;
      readonly unit: number;
      readonly clusterId: string;
      /**
       * Path of the replica's current SQLite file, which a new build copies as its starting point.
       * Null to start empty.
       */
      readonly own: string | null;
    };

/**
 * The `table` of a corruption check's empty chunk when no transaction is open, so that the caller
 * may pause the check.
 */
export const MAY_PAUSE = 1;

/** Requests to a snapshot worker thread, which replies to each once, in order. */
export type ToSnapshot =
  | { readonly kind: 'open' }
  | { readonly kind: 'next' }
  | { readonly kind: 'add'; readonly chunk: BooksChunk }
  | { readonly kind: 'keep'; readonly state: BooksState }
  | { readonly kind: 'finish'; readonly state: BooksState };

/** The reply to a request: its error, or the result that this kind of request has. */
export interface FromSnapshot {
  readonly error?: { readonly code: string; readonly message: string };
  readonly offer?: SnapshotOffer;
  readonly has?: BooksState;
  readonly chunk?: BooksChunk | null;
}
