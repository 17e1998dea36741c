/** The job that a message is about. Its number is never reused. */
type OfJob = { readonly job: number };

/** Messages from the main thread to the job worker. */
export type ToWorker = OfJob &
  (
    | {
        readonly type: 'run';
        readonly caller: string;
        readonly kind: string;
        readonly input: unknown;
      }
    | { readonly type: 'cancel' }
    | { readonly type: 'response'; readonly id: number; readonly response: unknown }
  );

export type FromWorker = OfJob &
  (
    | { readonly type: 'done'; readonly result: unknown }
    /** A job threw. `code` is the EvenkeelError's code, or null for an unexpected error. */
    | { readonly type: 'failed'; readonly code: string | null; readonly text: string }
    /** A job's request to the main thread. `id` is unique within the job. */
    | { readonly type: 'request'; readonly id: number; readonly request: unknown }
  );
