import type {
  BooksChunk,
  BooksState,
  SnapshotForm,
  SnapshotOffer,
} from '../../core/books/snapshot.ts';

/**
 * The job of a snapshot worker thread: read a snapshot, build a file from one, check for
 * corruption, or compute the summary that replaces archived rows (base). `file` is the SQLite file
 * that it works on.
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
  /** Computes the summary that replaces archived rows (base), and returns it in chunks. */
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
 * Value of the field `table` in a progress reply of the background corruption check, meaning that
 * no SQLite transaction is open, so the caller may pause the check.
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
