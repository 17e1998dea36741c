export type FeedErrorCode =
  /** The target's address names no kind of target that the feed knows. */
  | 'unknown_target'
  /** A topic, table or folder exists, and is not as the feed would have made it. */
  | 'other_form'
  /** The stored cursor belongs to another cluster. */
  | 'other_cluster'
  /** The target has events that a promotion has lost. */
  | 'events_lost'
  /** The next events are behind the horizon. */
  | 'archived'
  /** The target was written in a format that this release doesn't know. */
  | 'other_release'
  /** The target does not let the feed in, or does not let it write. */
  | 'access_denied'
  /** A later feed of the same name has taken over. */
  | 'superseded';

/** Trying again would not help. The message says what was wrong, and what to do. */
export class FeedError extends Error {
  override readonly name = 'FeedError';
  readonly code: FeedErrorCode;

  constructor(code: FeedErrorCode, message: string, options?: ErrorOptions) {
    super(message, options);
    this.code = code;
  }
}
