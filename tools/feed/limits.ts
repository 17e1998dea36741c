/** A server gives out 32 event streams, and others need some too. More units take turns. */
export const STREAMS_MAX = 16;
/**
 * A unit's turn ends after so many events, if it has not caught up before. The server has sent up
 * to 4 MiB ahead by then, which is work in vain, so turns must be much longer than that.
 */
export const TURN_EVENTS_MAX = 100_000;
/** A unit counts as away if its turn begins with this much silence, in which a client tries all servers. */
export const SILENT_TURN_MS = 15_000;
/** Later in its turn a unit gives it up if it has sent nothing, or found no room, for this long. */
export const STILL_TURN_MS = 5_000;
/** A unit that has caught up rests this long for each unit of the cluster before its next turn. */
export const REST_MS_PER_UNIT = 8;

/** The word that a unit has caught up holds this long. After that its lag counts from then. */
export const CAUGHT_UP_HOLDS_MS = 5_000;

/** A target that has not finished opening, writing or closing after this time counts as lost. */
export const TARGET_MS_MAX = 120_000;
/** After a signal the last write and the close each get this long. */
export const STOP_MS_MAX = 5_000;

/** The pause after a failure begins with the first, and doubles up to the second. */
export const RETRY_MS_MIN = 100;
export const RETRY_MS_MAX = 10_000;
