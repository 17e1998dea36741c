import type {
  BooksChunk,
  BooksOffer,
  BooksState,
  SnapshotForm,
} from '../../core/books/snapshot.ts';

/** Tells a thread which copy to make or to read. `file` is the one file that the thread opens. */
export type SnapshotTask =
  | {
      readonly kind: 'read';
      readonly file: string;
      readonly have: BooksState | null;
      readonly partRows: number | null;
      readonly form: SnapshotForm;
    }
  /** Gives an empty chunk after some steps of `checkBooks`. */
  | { readonly kind: 'check'; readonly file: string }
  /** Gives the chunks of `newBase`. */
  | { readonly kind: 'base'; readonly file: string; readonly saltKey: Uint8Array }
  | {
      readonly kind: 'build';
      /** The thread creates this generation, or continues with what is there of it. */
      readonly file: string;
      readonly unit: number;
      readonly clusterId: string;
      /** A new generation starts with the rows of these books, or empty if this is null. */
      readonly own: string | null;
    };

/** The chunk of a check has this table number if no transaction is open. */
export const MAY_PAUSE = 1;

/** The thread answers each message once, and in order. */
export type ToSnapshot =
  | { readonly kind: 'open' }
  | { readonly kind: 'next' }
  | { readonly kind: 'add'; readonly chunk: BooksChunk }
  | { readonly kind: 'keep'; readonly state: BooksState }
  | { readonly kind: 'finish'; readonly state: BooksState };

export type FromSnapshot =
  | {
      readonly error: null;
      readonly offer?: BooksOffer;
      readonly has?: BooksState;
      readonly chunk?: BooksChunk | null;
    }
  | { readonly error: { readonly code: string; readonly message: string } };
