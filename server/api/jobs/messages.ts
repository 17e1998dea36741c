/** Messages from the main thread to the job worker. `job` is a number that is never reused. */
export type ToWorker =
  | {
      readonly type: 'run';
      readonly job: number;
      readonly caller: string;
      readonly kind: string;
      readonly input: unknown;
    }
  | { readonly type: 'cancel'; readonly job: number }
  | {
      readonly type: 'answer';
      readonly job: number;
      readonly question: number;
      readonly answer: unknown;
    };

export type FromWorker =
  | { readonly type: 'done'; readonly job: number; readonly result: unknown }
  /** A job threw. `code` is the EvenkeelError's code, or null for an unexpected error. */
  | {
      readonly type: 'failed';
      readonly job: number;
      readonly code: string | null;
      readonly text: string;
    }
  | {
      readonly type: 'ask';
      readonly job: number;
      readonly question: number;
      readonly asked: unknown;
    };
