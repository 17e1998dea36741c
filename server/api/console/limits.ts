/** A further connection takes the place of the one that has asked nothing for longest. */
export const CONNECTIONS_MAX = 256;
/** A connection is closed when nothing has passed over it for this long, and its call is ended. */
export const SILENCE_MS_MAX = 30_000;
/** A connection that asks more while this many answers are not sent yet is closed. */
export const UNANSWERED_MAX = 2;
/** The longest request of the page is a page token with a few conditions. */
export const REQUEST_BYTES_MAX = 16 << 10;
/** The access log gets a viewer's poll once in this time, while it is among so many newest ones. */
export const POLL_LOGGED_MS = 3_600_000;
export const LOGGED_POLLS_KEPT = 4_096;

/** However many pages are open, a server takes its figures at most once in this time. */
export const FIGURES_KEPT_MS = 200;
/** However many pages are open, a server reads its checkpoints at most once in this time. */
export const CHECKPOINTS_KEPT_MS = 1_000;
/** The figures name so many troubles of a server, and count the others. */
export const TROUBLES_MAX = 12;

/** The history keeps so many bytes of changes, and drops the oldest beyond that. */
export const CHANGES_BYTES_MAX = 512 << 10;
/** If two samples lie further apart, the server was stalled and its view of that time is void. */
export const STALLED_MS = 3_000;

/** A server asks another for the address of its console this often until it is told. */
export const ASK_UNKNOWN_MS = 1_000;
/** A server that has told is asked again after this time, for it may have been given another. */
export const ASK_AGAIN_MS = 60_000;
/** The page waits at most this long for servers that have not told yet. */
export const PAGE_WAIT_MS_MAX = 1_000;
