/** A change in the client's connections, for logs and metrics. The client fails over by itself. */
export type ClientEvent =
  /** A server has answered: the first one, or one that had failed. */
  | { readonly kind: 'connected'; readonly address: string }
  /**
   * A server has given no answer, for `reason`. This comes once until it answers again, however
   * many tries fail.
   */
  | { readonly kind: 'failed'; readonly address: string; readonly reason: string }
  /**
   * The server at `address` has answered after the one at `from` had not, for `reason`. A change
   * within a group is no move.
   */
  | {
      readonly kind: 'moved';
      readonly address: string;
      readonly from: string;
      readonly reason: string;
    }
  /**
   * The client's cluster was succeeded by a promotion, and the client uses only the successor from
   * now on. Send again, with the same ids, all that was answered with a timestamp from `resendFrom` on.
   */
  | {
      readonly kind: 'succeeded';
      readonly address: string;
      readonly clusterId: string;
      readonly formerClusterId: string;
      readonly resendFrom: bigint;
    };

/**
 * Tells a listener of an event once the client is done with its own work, for the listener may do
 * anything, such as close the client. An error of the listener becomes a warning of the process.
 */
export function tell(listener: (event: ClientEvent) => unknown, event: ClientEvent): void {
  Promise.resolve(event)
    .then(listener)
    .catch((error: unknown) => process.emitWarning(error instanceof Error ? error : String(error)));
}
