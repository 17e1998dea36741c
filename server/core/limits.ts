/**
 * These are the limits of one server. docs/reference/limits.md lists those that users meet, and
 * points here for the others.
 */

/**
 * A unit's leader may have proposed this many entries that are not applied yet. More would only add
 * latency.
 */
export const IN_FLIGHT_ENTRIES_MAX = 8;
/**
 * A unit's leader holds this much for its next entries; beyond that, requests are refused as
 * overloaded.
 */
export const QUEUED_BYTES_MAX = 32 << 20;
/**
 * A unit may have applied this much that the books don't hold yet; beyond that it stops applying.
 */
export const DIRTY_BYTES_MAX = 64 << 20;
/**
 * Beyond this much unfolded data a leader takes no new entry, so that it pushes back before it has
 * to stop applying.
 */
export const DIRTY_BYTES_SLOW = 32 << 20;
/**
 * The books get a commit when this much is unfolded, or after WRITE_BACK_AGE_MS, if none is under way.
 * A commit has a busy account only once, so large ones cost less a transfer. Larger ones
 * than this save little, and hold up the logic thread for longer than a full batch does.
 */
export const WRITE_BACK_BYTES = 8 << 20;
export const WRITE_BACK_AGE_MS = 500;
/**
 * A unit that applies this much while it waits is busy, and waits up to WRITE_BACK_AGE_MS more, so often
 * at the most. Some hundred rows with scattered ids or user data already make each commit rewrite whole
 * indexes.
 */
export const WRITE_BACK_BUSY_BYTES = 64 << 10;
export const WRITE_BACK_DELAYS_MAX = 3;
/** The first of these waits takes only this much, because a small commit costs nearly as much as any. */
export const WRITE_BACK_STEADY_BYTES = 2 << 10;
/**
 * A far server's folds wait for a round of questions to all leaders (promotion/hold.ts). Rounds begin
 * at least HOLD_ROUND_MS_PER_UNIT apart for each unit, and HOLD_IDLE_ROUND_MS apart while no fold waits.
 */
export const HOLD_ROUND_MS_PER_UNIT = 5;
export const HOLD_IDLE_ROUND_MS = 250;
/**
 * While no peer's log grows, rounds are this much further apart. They don't end altogether, because a
 * late ack can commit an entry that was written before.
 */
export const HOLD_STILL_ROUND_MS = 5_000;
/**
 * If no round has ended for this long, a fold goes on without one once DIRTY_BYTES_SLOW are
 * unfolded.
 */
export const HOLD_STALL_MS = 5_000;
/** A gateway holds this much of unanswered requests; beyond that it reads no more. */
export const GATEWAY_BYTES_MAX = 64 << 20;
export const GATEWAY_REQUESTS_MAX = 65_536;
/**
 * A bundle keeps all its memory until its last result. So while a gateway holds more than this, it
 * bundles by pairs of units, and a unit that is down ties up no more than its own transfers.
 */
export const GATEWAY_MIXING_BYTES_MAX = GATEWAY_BYTES_MAX / 4;
/**
 * A gateway begins requests that may change the books as long as answers take no longer than this
 * on average. Requests are weighed by their bytes (a transfer has some 128), while each read counts
 * as one.
 */
export const WRITES_ANSWER_MS_MAX = 100;
export const WRITES_UNDER_WAY_BYTES = { min: 64 << 10, start: 2 << 20, max: 16 << 20 } as const;
export const READS_ANSWER_MS_MAX = 100;
export const READS_UNDER_WAY = { min: 2, start: 8, max: 4_096 } as const;
/**
 * A single call waits this long for its turn before it is refused as overloaded. Streams wait on,
 * and are read no further.
 */
export const ADMISSION_WAIT_MS_MAX = 2_000;
/** The gateway looks for calls that have waited too long at this interval. */
export const LATE_LOOK_MS = 100;
/** A request that has been under way for this long no longer keeps others from beginning. */
export const ADMISSION_HELD_MS_MAX = 1_000;
/** While others wait, a client may begin this much in its turn. */
export const WRITES_QUANTUM_BYTES = 32 << 10;
export const READS_QUANTUM = 1;
/** Others leave room for a caller for this long after it has asked. */
export const CALLER_PRESENT_MS = 1_000;
/** A small caller has at most `each` unanswered. All of them share a `reserve` of room. */
export const WRITES_SMALL_BYTES = { each: 2 << 10, reserve: 16 << 10 } as const;
export const READS_SMALL = { each: 2, reserve: 4 } as const;
/**
 * Beside a small caller, another begins no write while it has this much under way. So full
 * requests go one at a time.
 */
export const WRITES_BESIDE_SMALL_BYTES = 256 << 10;
/**
 * Beside a small caller a request begins its part in a further unit only while it has less than
 * this under way. So no server applies a whole full request in one turn.
 */
export const PARTS_BESIDE_SMALL_BYTES = 128 << 10;
/** A part that has waited begins after a pause as long as the one before it took, up to this. */
export const PART_PAUSE_MS_MAX = 40;
/**
 * One sub-batch sends at most this many open crossings to a far unit, except for chains, which go
 * whole. Its bytes stay well under ENTRY_BYTES_FULL.
 */
export const DECIDE_ITEMS_MAX = 4_096;
/** This many decide sub-batches may be on their way to one far unit. */
export const DECIDES_IN_FLIGHT_MAX = 8;
/** One expire entry lists at most this many pending transfers; more wait for the next entry. */
export const EXPIRE_ITEMS_MAX = 256;
/**
 * The registry holds at most this many ledgers, because every server keeps them all in memory, and
 * lists them in one answer.
 */
export const LEDGERS_MAX = 4_096;
/**
 * A unit's filter for ids that don't ascend with time may take this much memory. It is made when
 * the first such ids come.
 */
export const ID_FILTER_BYTES_MAX = 64 << 20;
export const ID_FILTER_WINDOW_IDS = 65_536;
/**
 * The filter gets this many ids of the books at a time, and at most this often. A slice in each turn
 * would double the time of every request meanwhile.
 */
export const ID_FILTER_SLICE_IDS = 2_048;
export const ID_FILTER_SLICE_MS = 20;
/**
 * One look-up request carries at most this many ids, and an account-transfers page has at most this
 * many rows.
 */
export const READ_ROWS_MAX = 8_190;
/** One call reads the statements of at most this many accounts. */
export const STATEMENTS_MAX = 256;

/**
 * A consistent read, and a look-up of a transfer that only one of its units has booked, end as
 * unavailable after this time. That outlasts an election, and is less than a client waits.
 */
export const READ_WAIT_MS_MAX = 5_000;
/** Such a read asks a unit again after a pause between these bounds. */
export const READ_PAUSE_MS_MIN = 1;
export const READ_PAUSE_MS_MAX = 50;
/** Units note their crossings for a consistent read this long, and twice as long in each repeat. */
export const MARK_KEPT_MS = 1_000;
/** A unit keeps at most this much of these notes, which is about 180,000 crossings. */
export const JOURNAL_BYTES_MAX = 32 << 20;
/** A report of the notes must fit into a message. After a longer one the read begins again. */
export const REPORT_BYTES_MAX = 3 << 20;
/**
 * A unit answers as of a cut by undoing the newer rows of the accounts that are read. If they are
 * more than this, the read begins again with a newer cut.
 */
export const NEWER_ROWS_MAX = 200_000;

/**
 * One call lists at most this many open crossings, and a home unit's leader looks at as many for
 * each far unit.
 */
export const CROSSINGS_LISTED_MAX = 1_000;

/** One answer holds 256 KiB of a unit's seal; a longer seal is asked for in parts. */
export const SEAL_ANSWER_WORDS_MAX = 65_536;

/**
 * One call of a paging read looks at no more rows or accounts than this. Its page may then end
 * short, and its token leads on.
 */
export const READ_SCAN_ROWS_MAX = 8_192;
export const READ_SCAN_ACCOUNTS_MAX = 16_384;
/** A page of accounts with past balances ends once about this many rows were read for them. */
export const READ_HISTORY_ROWS_MAX = 512;
/** A page or look-up with notes has at most this many rows, so that its answer stays below 4 MiB. */
export const NOTED_ROWS_MAX = 2_000;
/** A unit is asked for this many notes at a time, and one search by reference examines as many. */
export const NOTE_KEYS_MAX = 512;
/** The records and packed notes of one request have at most this many bytes, and so fit an entry. */
export const NOTED_REQUEST_BYTES_MAX = 1 << 20;
/** A page of transfers from which a caller's rights have removed rows is filled from this many pages. */
export const SCOPED_PAGES_MAX = 64;
/** One call erases the notes of at most this many transfers. */
export const ERASED_IDS_MAX = 256;
/** For a page over many units each unit gives at least this many rows, or twice its even share. */
export const READ_UNIT_ROWS_MIN = 512;

/**
 * Reads of a unit are answered for this long in each turn; the others wait for the next turn. A
 * transfer takes several turns, and may wait for this long in each.
 */
export const READ_TURN_MS = 1;
/**
 * A feed gives at most this many events at once, and reads at most this many rows of the books for
 * their balances, which takes some 8 ms.
 */
export const FEED_EVENTS_MAX = 256;
export const FEED_ROWS_MAX = 1_024;
/**
 * A feed carries on the balances of this many accounts, in 4.3 MiB, and looks up those of others
 * again.
 */
export const FEED_ACCOUNTS_MAX = 65_536;

/**
 * A request without an answer is sent again after this many times the unit's recent answer time,
 * within these bounds, and twice as late with every try. A loss mostly shows in another way (a new
 * leader, a broken connection), and repeating a request that only waits makes it wait longer.
 */
export const RESEND_ANSWER_TIMES = 5;
export const RESEND_MS_MIN = 1_000;
export const RESEND_MS_MAX = 20_000;
/**
 * A server without a copy of the unit waits only this long for a leader that is out of touch, and
 * then asks the unit's other servers.
 */
export const OUT_OF_TOUCH_ANSWER_MS = 200;
/**
 * In a cluster of more than three servers, a gateway with this many unanswered requests gathers those
 * for one leader for this share of the time that answers take, and for this long at most.
 */
export const GATHER_UNANSWERED_MIN = 256;
export const GATHER_ANSWER_SHARE = 1 / 8;
export const GATHER_MS_MAX = 10;
/** Answers are assumed to take this long before the first has come. */
export const ANSWER_MS_AT_FIRST = 500;
/**
 * A refused request waits this long, doubling up to the maximum, unless a new leader is known
 * before.
 */
export const REFUSED_MS_MIN = 5;
export const REFUSED_MS_MAX = 100;
/**
 * An event that must wait for an open crossing is asked again after this time, doubling up to the
 * maximum.
 */
export const IN_FLIGHT_MS_MIN = 5;
export const IN_FLIGHT_MS_MAX = 100;
/**
 * Such an event waits at least this share of the time that its request has waited, because each
 * question costs an entry.
 */
export const IN_FLIGHT_WAITED_SHARE = 0.1;
/** A request whose events wait for undecided money ends as unavailable after so long without a result. */
export const UNDECIDED_MS_MAX = 10_000;
/**
 * A chain that has learnt what to try next is sent again at once, for so many rounds in a row. After
 * that it pauses like all others.
 */
export const PROMPT_ROUNDS_MAX = 32;
/** For each balancing member of a chain so many such attempts count as progress, and need no pause. */
export const ATTEMPTS_PER_GUESS = 4;
/**
 * A round sends at least so many of a request's unfinished transfers and chains. More go while the
 * request has sent no more than so many times its own size and its results.
 */
export const ROUND_SIZE_MIN = 64;
export const ROUND_SENDS_PER_RESULT = 4;
/** A unit's leader gives turns on so many accounts at once. */
export const TURNS_MAX = 256;
/** An event that waits for undecided money pauses no longer than this, until TURNS_STALLED_MS. */
export const TURN_PAUSE_MS_MAX = 10;
/** A turn lasts for as long as its request has waited so far, within these bounds. */
export const TURN_MS_MIN = 250;
export const TURN_MS_MAX = 5_000;
/**
 * No turn is given on an account with a crossing that has been open for so long: a unit is away,
 * and those who wait for it must not hold up others.
 */
export const TURNS_STALLED_MS = 2_000;

/**
 * Messages to a peer go by way of another server once it was out of touch for this long beyond
 * PEER_FRESH_MS.
 */
export const RELAY_AFTER_MS = 500;
/**
 * When no leader of a unit was known for this long, which is longer than most elections take, a
 * peer is asked: it may hear a leader that this server doesn't.
 */
export const LEADERLESS_ASK_MS = 500;

/** A cluster has at most this many servers. */
export const SERVERS_MAX = 32;
/** A cluster has at most this many zones, and a city's name at most this many UTF-16 units. */
export const ZONES_MAX = 32;
export const CITY_CHARS_MAX = 64;
export const LEADER_WEIGHT_MAX = 100;
/** More voters would make each change of the registry wait for more servers. */
export const REGISTRY_VOTERS_MAX = 5;
/** The registry recognises a repeat of this many of the newest requests about the layout. */
export const LAYOUT_REQUESTS_KEPT = 1_024;
/**
 * A leader that gives up its copy tries for this long to hand the lead over. After that it leaves
 * anyway, and the requests under way are asked again.
 */
export const HAND_OVER_MS_MAX = 2_000;
/** A server asks at this interval whether a unit still needs a copy that the registry took away. */
export const DEPARTURE_ASK_MS = 250;
/** After this many refusals that each name another leader, the registry's list is followed again. */
export const HINTS_IN_A_ROW_MAX = 2;
/**
 * A learner may lag by this many entries when it becomes a voter, and a voter when it takes over
 * leadership.
 */
export const CAUGHT_UP_ENTRIES = 64;
/** A leader compares its group with the members that the registry names at this interval. */
export const MEMBERS_STEP_MS = 100;
/**
 * If a leader leaves undone for this long what the registry asks of its group, although nothing
 * hinders it, it doesn't know of it. The next server then takes over, and another one after as long
 * again.
 */
export const LEADER_UNAWARE_MS = 5_000;
/** A server that was heard from within this time counts as answering. */
export const HEARD_MS = 1_000;

/** With an arbiter, the first city goes on alone once the far server has kept it waiting so long. */
export const ARBITER_ALONE_MS = 2_000;
/** The far server must then be well for this long before commits wait for it again. */
export const ARBITER_STEADY_MS = 30_000;
/**
 * The registry's leader reads the arbiter at the first interval, and so does every server while
 * something is amiss. Otherwise the second one shows whether a server can still reach the bucket.
 */
export const ARBITER_READ_MS = 1_000;
export const ARBITER_IDLE_READ_MS = 10_000;
export const ARBITER_URL_CHARS_MAX = 512;

/**
 * A unit's preferred server must have been in touch for this long before leadership moves to it.
 */
export const LEADER_BALANCE_STEADY_MS = 3_000;
/** A server looks for better leaders of its units at this interval. */
export const LEADER_BALANCE_SCAN_MS = 50;
/**
 * If a preferred server was out of touch, or too far behind, for longer than this,
 * LEADER_BALANCE_STEADY_MS begins again.
 */
export const LEADER_BALANCE_SILENCE_MS = 200;
/**
 * A server moves one unit's leadership in this time, or in DRAIN_PAUSE_MS out of a drained zone.
 */
export const LEADER_BALANCE_PAUSE_MS = 500;
export const DRAIN_PAUSE_MS = 20;
/** The pause doubles with each leadership transfer that was given up, up to this maximum. */
export const LEADER_BALANCE_PAUSE_MS_MAX = 8_000;
/** A leadership transfer that has not happened by then is given up. */
export const LEADER_BALANCE_GIVE_UP_MS = 500;

/**
 * After a leader's death the servers of its city campaign this far apart, and the remote ones start
 * only after CAMPAIGN_REMOTE_MS.
 */
export const CAMPAIGN_STEP_MS = 50;
export const CAMPAIGN_REMOTE_MS = 100;

/**
 * If all other zones are silent for this long, which is six of their envelopes, this server is
 * surely cut off.
 */
export const ISOLATED_MS = 300;

/** A server sends at most so many copies of books at a time, and receives as many, each in a thread. */
export const SNAPSHOTS_AT_ONCE_MAX = 4;
/** The default of `limits.snapshotBytesPerSecond`. */
export const SNAPSHOT_BYTES_PER_SECOND = 128 << 20;
/** A copy that waits for its limit goes on with the next heartbeat, so it may be this far ahead. */
export const SNAPSHOT_BURST_MS = 100;
/** The pause after a repair that has come to nothing doubles up to this, and is drawn up to twice as long. */
export const REPAIR_AGAIN_MS_MAX = 1_800_000;
/** Once that pause is this long, a repair that gets no further deletes what it has. */
export const REPAIR_STUCK_MS = 40_000;
/** The copies that a server sends have about this many chunks of 256 KiB under way, which makes 2 MiB. */
export const SNAPSHOT_WINDOW_CHUNKS = 8;
/** If nothing came of a copy for this long, the leader is asked again. */
export const SNAPSHOT_RETRY_MS = 1_000;
/**
 * A copy that was silent for this long is given up. Reading through a large table takes some
 * seconds.
 */
export const SNAPSHOT_SILENCE_MS_MAX = 20_000;
/**
 * A leader that refuses a copy is asked again after this time. Mostly another server has a copy
 * under way, perhaps for hours. A source that is out of touch is waited for no longer than this.
 */
export const SNAPSHOT_REFUSED_MS = 5_000;
/**
 * Rows that never change are copied in parts of this many, and each part stays whatever happens. At
 * most this many rows come with the last cut, which holds the WAL of the source's books and its log
 * as long as it takes.
 */
export const SNAPSHOT_PART_ROWS = 1_048_576;
/**
 * A receiver whose parts don't gain on the sender asks for all that is left in one cut. That is given
 * up after this time, because log and WAL grow meanwhile.
 */
export const SNAPSHOT_WHOLE_MS_MAX = 900_000;
/**
 * The leader keeps its log for this long after a copy, so that the copying server can install the
 * books and get the entries that follow.
 */
export const SNAPSHOT_PIN_MS = 30_000;

/**
 * The default of `consensus.stallMs`: a server whose disk or event loop stands still for this long
 * gives its groups away. The time is longer than the stalls of a machine that is merely overloaded,
 * since the next leader would stall there too.
 */
export const STALL_MS = 300;
/**
 * Servers report their longest stall within this time. Under load each has its longest stall at
 * another moment.
 */
export const STALL_LOOK_BACK_MS = 30_000;
/**
 * A sick server gives its groups only to a peer whose longest stall was at most this share of its
 * own. If one machine or disk is slow for all, wandering leadership makes it slower.
 */
export const BETTER_STALL_SHARE = 1 / 3;
/**
 * A leader whose clock is this far off the median of all servers' clocks gives its groups to peers
 * that are well, if there are any.
 */
export const CLOCK_OFF_MS_MAX = 500;
/** A sick server may lead again when nothing was wrong for this long. */
export const UNHEALTHY_STEADY_MS = 3_000;
/**
 * A group without a leader for this long accepts even a sick one. That server may be the only one
 * with all entries, for example if the other survivor is remote. The time is longer than a remote
 * server's own turn takes (CAMPAIGN_REMOTE_MS).
 */
export const UNHEALTHY_LEADERLESS_MS_MAX = 400;
/** A sick server resigns if its leadership transfer has not happened by then. */
export const STEP_DOWN_GIVE_UP_MS = 100;
/** A peer that was silent for longer neither counts as fit, nor as a witness of the time. */
export const PEER_FRESH_MS = 300;
/** An answer that took longer says nothing of a peer's clock. */
export const CLOCK_RTT_MS_MAX = 200;

/** The free space of the disk is checked at this interval. */
export const DISK_ROOM_MS = 1_000;
/**
 * While its leader's disk is full, a request is repeated for this long, since another server may
 * take over; then it is refused.
 */
export const DISK_FULL_MS_MAX = 1_000;

/**
 * At this interval the log looks whether to copy entries out of its oldest segment, and then copies
 * up to LOG_CLEAN_BYTES. A log that outgrows that does so in every step.
 */
export const LOG_CLEAN_MS = 25;
export const LOG_CLEAN_BYTES = 256 << 10;

/**
 * A server removes erased notes from its files in rounds, which are at least ERASURE_ROUND_MS apart.
 * A round waits ERASURE_WAIT_MS for the other units and replicas to apply the same request, and its
 * progress is checked every ERASURE_STEP_MS.
 */
export const ERASURE_ROUND_MS = 20_000;
export const ERASURE_WAIT_MS = 3_000;
export const ERASURE_STEP_MS = 500;
/** A purge rewrites all entries that the log keeps, so the units together keep only this much then. */
export const LOG_PURGE_KEEP_BYTES = 16 << 20;

/** A unit looks for log entries that may go at this interval. */
export const COMPACT_MS = 2_000;
/**
 * A unit's log may grow to this many times what it should keep, and at least to this many bytes,
 * while a peer in touch lags or copies the books. With less the copy would always be too old to be
 * installed.
 */
export const LOG_KEEP_TIMES_MAX = 4;
export const LOG_NEEDED_BYTES_MIN = 64 << 20;

/** A server that lacks entries because of rot says so at this interval. */
export const RECOVERIES_LOG_MS = 10_000;

/** A caller's name, with its prefix, has at most this many UTF-16 units. */
export const NAME_CHARS_MAX = 261;
/**
 * These limits decide what an entry of the registry does. They must never change without a new kind
 * of entry, or two releases would come to different rights.
 */
export const GRANTS_MAX = 8_192;
export const GRANTS_PER_NAME_MAX = 256;
export const CODE_RANGES_MAX = 32;
/** One name may have this many requests that wait for a second person, each for a day. */
export const APPROVALS_MAX = 32;
export const APPROVAL_WAIT_MS = 86_400_000;
/** The registry recognises a repeat of this many of the newest requests about rights. */
export const ACCESS_OUTCOMES_KEPT = 1_024;

/** By default a horizon lies at least so many days back, so that last month's statements work. */
export const HORIZON_DAYS_MIN = 35;

/** The registry knows so many feeds, and so many of one caller. Names have at most so many characters. */
export const FEEDS_MAX = 1_024;
export const FEEDS_PER_CALLER_MAX = 32;
export const FEED_NAME_CHARS_MAX = 256;

/** A replica compares itself with the others this often, as long as it applies entries. */
export const COMPARE_MS = 1_000;
/** Those that have not answered are asked again after this time. */
export const COMPARE_AGAIN_MS = 100;
/** A replica can answer for so many of its newest entries, which take 8 bytes each. */
export const COMPARE_ENTRIES = 4_096;
