/** A further connection takes the place of the one that has asked nothing for longest. */
export const CONNECTIONS_MAX = 256;
/** A connection is closed when nothing has passed over it for this long. */
export const SILENCE_MS_MAX = 10_000;
/** A connection that asks more while this many answers are not sent yet is closed. */
export const UNANSWERED_MAX = 4;
/** Scrapes have the institutions' days read at most this often, and a read may take this long. */
export const BACKLOG_READ_MS = 60_000;
