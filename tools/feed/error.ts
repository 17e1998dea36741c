export type FeedErrorCode =
  /** The target's address, or a file that it names, can't be used. */
  | 'unknown_target'
  /** A topic, table or folder exists, but not in the form that the feed would create. */
  | 'other_form'
  /**
   * The target's stored cursor belongs to another cluster, or to an event that this cluster doesn't
   * have.
   */
  | 'other_cluster'
  /**
   * The target contains events that the cluster lost in a forced failover after a disaster
   * (promotion).
   */
  | 'events_lost'
  /**
   * The events that the target needs next have been archived, so the servers no longer have them.
   */
  | 'archived'
  /** The target or the servers' cursors have a format that this release doesn't know. */
  | 'other_release'
  /** The target refuses the feed's login or its writes. */
  | 'access_denied'
  /** A later feed process with the same name has taken over the target. */
  | 'superseded';

/**
 * A permanent failure of a feed, which a retry would not fix. The message says what is wrong and
 * what to do.
 */
export class FeedError extends Error {
  override readonly name = 'FeedError';
  readonly code: FeedErrorCode;

  constructor(code: FeedErrorCode, message: string, options?: ErrorOptions) {
    super(message, options);
    this.code = code;
  }
}

/** Throws `other_form`: the target exists, but not in the form that the feed would create. */
export function refuseForm(message: string): never {
  throw new FeedError('other_form', message);
}
