/**
 * The limits and timeouts of one server. docs/reference/limits.md lists those that users meet, and
 * refers to this file for the rest.
 */

/**
 * Maximum number of entries that a unit's leader has proposed but not yet applied. A deeper
 * pipeline would only add latency.
 */
export const IN_FLIGHT_ENTRIES_MAX = 8;
/**
 * Maximum bytes of requests that a unit's leader queues for its next entries. Beyond it, requests
 * are refused as overloaded.
 */
export const QUEUED_BYTES_MAX = 32 << 20;
/**
 * Maximum bytes that a unit has applied but not yet written back to its SQLite books. At this size
 * it stops applying entries.
 */
export const DIRTY_BYTES_MAX = 64 << 20;
/**
 * Backpressure threshold: with this many applied bytes not yet written to SQLite, a leader proposes
 * no new entry, so that it need not stop applying at DIRTY_BYTES_MAX.
 */
export const DIRTY_BYTES_SLOW = 32 << 20;
/**
 * Bytes of applied changes in memory that trigger writing them to the unit's SQLite database. Each
 * write stores a busy account only once, so large writes cost less per transfer. Larger ones than
 * this save little, and block the logic thread for longer than a full request does.
 */
export const WRITE_BACK_BYTES = 8 << 20;
/**
 * Usual interval at which a unit writes its applied changes from memory to SQLite, unless
 * WRITE_BACK_BYTES is reached first.
 */
export const WRITE_BACK_AGE_MS = 500;
/**
 * A unit that has postponed its periodic write to SQLite postpones it again, by up to
 * WRITE_BACK_AGE_MS, if this many bytes of changes were added meanwhile. Larger batches pay,
 * because a few hundred rows with scattered ids or user data already make each commit rewrite whole
 * indexes.
 */
export const WRITE_BACK_BUSY_BYTES = 64 << 10;
/**
 * Maximum number of times in a row that a busy unit postpones writing its applied changes from
 * memory to SQLite.
 */
export const WRITE_BACK_DELAYS_MAX = 3;
/**
 * A unit with at least this many bytes of unwritten changes postpones its periodic write to SQLite
 * once, to batch more. The threshold is low because a small SQLite commit costs nearly as much as a
 * large one.
 */
export const WRITE_BACK_STEADY_BYTES = 2 << 10;
/**
 * Minimum interval, per unit in the cluster, at which a standby server in a remote city polls all
 * leaders for their commit indexes. It writes to SQLite only what a poll has shown to be consistent
 * across units, so that it can take over after a disaster (promotion/hold.ts).
 */
export const HOLD_ROUND_MS_PER_UNIT = 5;
/**
 * Minimum interval between a remote-city server's polls of the leaders' commit indexes while none
 * of its writes to SQLite waits for one. The polls let it restore a consistent state of all units
 * after a disaster (promotion/hold.ts).
 */
export const HOLD_IDLE_ROUND_MS = 250;
/**
 * Extra interval between a remote-city server's polls of the leaders' commit indexes (for disaster
 * recovery) while no peer's log grows. Polling never stops, because a late ack can commit an entry
 * that was written earlier.
 */
export const HOLD_STILL_ROUND_MS = 5_000;
/**
 * For disaster recovery, a remote-city server delays its writes to SQLite until it has polled all
 * leaders' commit indexes. If no poll has completed for this long, it writes anyway once
 * DIRTY_BYTES_SLOW are unwritten.
 */
export const HOLD_STALL_MS = 5_000;
/**
 * Maximum bytes of unanswered requests in a gateway. Beyond it, the gateway stops reading from
 * clients (backpressure).
 */
export const GATEWAY_BYTES_MAX = 64 << 20;
export const GATEWAY_REQUESTS_MAX = 65_536;
/**
 * A gateway sends independent single transfers as one request. Above this backlog, in bytes, it
 * combines only transfers between the same two units. A combined request keeps all its memory until
 * its last result, so a unit that is down would otherwise tie up the memory of other units'
 * transfers.
 */
export const GATEWAY_MIXING_BYTES_MAX = GATEWAY_BYTES_MAX / 4;
/**
 * Latency target of admission control for writes: a gateway admits only as many as keep the average
 * response time below it.
 */
export const WRITES_ANSWER_MS_MAX = 100;
/**
 * Bounds and initial value of a gateway's adaptive limit on the bytes of writes in flight. A
 * transfer has about 128 bytes.
 */
export const WRITES_UNDER_WAY_BYTES = { min: 64 << 10, start: 2 << 20, max: 16 << 20 } as const;
/** Latency target of admission control for reads. */
export const READS_ANSWER_MS_MAX = 100;
/** Bounds and initial value of a gateway's adaptive limit on the number of reads in flight. */
export const READS_UNDER_WAY = { min: 2, start: 8, max: 4_096 } as const;
/**
 * Maximum time that a unary call waits in the admission queue before it is refused as overloaded.
 * Streams keep waiting, and are not read meanwhile.
 */
export const ADMISSION_WAIT_MS_MAX = 2_000;
/**
 * Interval at which the gateway checks its admission queues for calls that have waited too long.
 */
export const ADMISSION_POLL_MS = 100;
/**
 * Time after which a request in flight no longer counts against the admission limit, so that a
 * stalled unit doesn't block requests to other units.
 */
export const ADMISSION_HELD_MS_MAX = 1_000;
/**
 * Quantum of the admission queue's deficit round robin: the bytes of writes that a client may start
 * per round while other clients wait.
 */
export const WRITES_QUANTUM_BYTES = 32 << 10;
export const READS_QUANTUM = 1;
/** Time for which admission control keeps capacity for a caller after its last request. */
export const CALLER_ACTIVE_MS = 1_000;
/**
 * Admission control for small callers: one with at most `each` bytes of unanswered writes is small,
 * and all small callers share `reserve` bytes of extra capacity.
 */
export const WRITES_SMALL_BYTES = { each: 2 << 10, reserve: 16 << 10 } as const;
/**
 * Admission control for small callers: one with at most `each` unanswered reads is small, and all
 * small callers share `reserve` extra reads in flight.
 */
export const READS_SMALL = { each: 2, reserve: 4 } as const;
/**
 * While a small (low-volume) caller is active, another caller starts no write while it has this
 * many bytes in flight. Full-size requests then run one at a time, which protects the small
 * caller's latency.
 */
export const WRITES_BESIDE_SMALL_BYTES = 256 << 10;
/**
 * A write request is sent as one message per unit. While a low-volume caller is active, the next
 * message waits as long as the request has this many bytes in flight. Otherwise a server could
 * apply a whole large request in one event-loop iteration, and delay that caller.
 */
export const PARTS_BESIDE_SMALL_BYTES = 128 << 10;
/**
 * To protect low-volume callers, the gateway may send a large write request's messages to the units
 * one by one. After each response it pauses for as long as that message took, but no longer than
 * this.
 */
export const PART_PAUSE_MS_MAX = 40;
/**
 * Maximum number of cross-unit transfers in one message that asks the other unit to commit or
 * refuse them, except that linked transfers are never split. It keeps the message well under the
 * size of a full log entry.
 */
export const DECIDE_ITEMS_MAX = 4_096;
/**
 * Maximum number of unanswered messages in which a unit asks one other unit to commit or refuse
 * cross-unit transfers.
 */
export const DECIDES_IN_FLIGHT_MAX = 8;
/**
 * Maximum number of pending transfers that one log entry expires. The rest wait for the next entry.
 */
export const EXPIRE_ITEMS_MAX = 256;
/**
 * Maximum number of ledgers in a cluster. Every server keeps them all in memory, and lists them in
 * one response.
 */
export const LEDGERS_MAX = 4_096;
/**
 * A unit builds an in-memory filter of existing transfer ids if too many of its duplicate checks
 * have to query SQLite. It measures that over windows of this many ids.
 */
export const ID_FILTER_WINDOW_IDS = 65_536;
/**
 * Number of transfer ids that a unit loads from SQLite at a time, while it builds its in-memory
 * filter of existing ids.
 */
export const ID_FILTER_SLICE_IDS = { min: 2_048, max: 65_536 } as const;
/**
 * Number of transfer ids that a unit loads into its filter for each id that it had to look up meanwhile.
 * Loading that many costs about as much as one look-up, so the filter fills fastest when its absence costs most.
 */
export const ID_FILTER_IDS_PER_LOOK_UP = 128;
/**
 * Minimum interval between loads of transfer ids from SQLite, while a unit builds its in-memory
 * filter of existing ids. Loading in every event-loop iteration would double the latency of all
 * requests meanwhile.
 */
export const ID_FILTER_SLICE_MS = 20;
/** Maximum number of ids in one look-up request, and of rows in one page of a query. */
export const READ_ROWS_MAX = 8_190;
/** Maximum number of accounts whose statements one call reads. */
export const STATEMENTS_MAX = 256;

/**
 * Timeout of a consistent read, and of a look-up or repeat of a transfer that only some of its
 * units have booked. They then fail as unavailable. It is longer than an election, and shorter than
 * a client's timeout.
 */
export const READ_WAIT_MS_MAX = 5_000;
/** Minimum pause before a waiting read, such as a consistent read, asks a unit again. */
export const READ_PAUSE_MS_MIN = 1;
/** Maximum pause before a waiting read, such as a consistent read, asks a unit again. */
export const READ_PAUSE_MS_MAX = 50;
/**
 * Time for which units journal their cross-unit transfers on behalf of a consistent read. It
 * doubles each time that the read restarts.
 */
export const MARK_KEPT_MS = 1_000;
/**
 * Maximum size of the journal of cross-unit transfers that a unit keeps for consistent reads: about
 * 180,000 transfers.
 */
export const JOURNAL_BYTES_MAX = 32 << 20;
/**
 * Maximum size of a unit's report of its journaled cross-unit transfers, which must fit in one
 * message. If a report is larger, the consistent read restarts.
 */
export const REPORT_BYTES_MAX = 3 << 20;
/**
 * Maximum number of recent postings that a unit undoes, in a read's result, to show its accounts as
 * of a consistent snapshot of all units. With more, the read restarts with a newer snapshot.
 */
export const NEWER_ROWS_MAX = 200_000;

/** Maximum and default number of open cross-unit transfers (crossings) that one call lists. */
export const CROSSINGS_LISTED_MAX = 1_000;

/**
 * Maximum size of one response with the balances that a unit recorded at a cluster-wide snapshot
 * (seal): 256 KiB. More is fetched in chunks.
 */
export const SEAL_ANSWER_WORDS_MAX = 65_536;

/**
 * Maximum number of rows that one call of a paged read scans. The page may then be short, and its
 * token continues the scan.
 */
export const READ_SCAN_ROWS_MAX = 8_192;
/**
 * Maximum number of accounts that one call of a paged read scans. The page may then be short, and
 * its token continues the scan.
 */
export const READ_SCAN_ACCOUNTS_MAX = 16_384;
/**
 * Approximate limit on the rows read to compute past balances for one page of accounts. The page
 * ends when it is reached.
 */
export const READ_HISTORY_ROWS_MAX = 512;
/**
 * Maximum number of transfers in a page or look-up that includes their remittance information
 * (notes), which keeps the response below 4 MiB.
 */
export const NOTED_ROWS_MAX = 2_000;
/**
 * Maximum number of notes (transfers' remittance information) that are requested from a unit at a
 * time, or examined in one search by payment reference.
 */
export const NOTE_KEYS_MAX = 512;
/**
 * Maximum bytes of one request's transfers and their remittance information (notes), so that the
 * request fits in a log entry.
 */
export const NOTED_REQUEST_BYTES_MAX = 1 << 20;
/**
 * Maximum number of pages that are read to fill one page of transfers, when the caller's access
 * rights filter rows out.
 */
export const SCOPED_PAGES_MAX = 64;
/** Maximum number of transfers whose remittance information one call erases. */
export const ERASED_IDS_MAX = 256;
/**
 * Minimum number of rows requested from each unit for a page that merges many units. A unit is
 * asked for twice its even share if that is more.
 */
export const READ_UNIT_ROWS_MIN = 512;

/**
 * Time budget for a unit's reads in one event-loop iteration; further reads wait for the next. A
 * transfer takes several iterations, and may be delayed by this budget in each.
 */
export const READ_BUDGET_MS = 1;
/** Maximum number of events that a change feed returns at a time. */
export const FEED_EVENTS_MAX = 256;
/**
 * Maximum number of rows that a change feed reads from the books at a time to compute its events'
 * balances. That takes about 8 ms.
 */
export const FEED_ROWS_MAX = 1_024;
/**
 * Number of accounts whose running balances a change feed caches, in 4.3 MiB. The balances of other
 * accounts are looked up again.
 */
export const FEED_ACCOUNTS_MAX = 65_536;
/** Interval at which a replica that serves a change feed asks for its unit's commit index. */
export const REPLICA_CONFIRM_MS = 1_000;
/**
 * Lag behind the unit's commit index at which a replica's change feeds are ended, so that their
 * clients move to another server. It is longer than a failover takes.
 */
export const REPLICA_STALE_MS = 5_000;

/**
 * Resend timeout of an unanswered request, as a multiple of the unit's recent response time. It
 * doubles with every try. It is generous because a loss usually shows sooner (a new leader, a
 * broken connection), and resending a request that is merely queued delays it further.
 */
export const RESEND_ANSWER_TIMES = 5;
/** Lower bound of the timeout after which an unanswered request to a unit is resent. */
export const RESEND_MS_MIN = 1_000;
/** Upper bound of the timeout after which an unanswered request to a unit is resent. */
export const RESEND_MS_MAX = 20_000;
/**
 * A server that has no replica of a unit may be redirected to a leader that has just died. If the
 * target is unreachable and has not responded within this time, the request goes to the unit's
 * other servers.
 */
export const OUT_OF_TOUCH_ANSWER_MS = 200;
/**
 * Number of unanswered requests from which a gateway delays requests briefly to batch them per
 * leader. It applies only in clusters of more than 3 servers.
 */
export const GATHER_UNANSWERED_MIN = 256;
/** A busy gateway's batching delay, as a fraction of the current response time. */
export const GATHER_ANSWER_SHARE = 1 / 8;
/** Upper bound of a busy gateway's batching delay. */
export const GATHER_MS_MAX = 10;
/** Initial estimate of a unit's response time, until responses have been measured. */
export const ANSWER_MS_AT_FIRST = 500;
/**
 * Initial exponential backoff of a request that a unit's server has refused. A new leader ends the
 * wait early.
 */
export const REFUSED_MS_MIN = 5;
/** Maximum backoff of a request that a unit's server has refused. */
export const REFUSED_MS_MAX = 100;
/**
 * Initial backoff before the gateway retries a transfer whose result depends on whether an
 * in-flight cross-unit transfer commits or aborts.
 */
export const IN_FLIGHT_MS_MIN = 5;
/**
 * Maximum backoff before the gateway retries a transfer whose result depends on whether an
 * in-flight cross-unit transfer commits or aborts.
 */
export const IN_FLIGHT_MS_MAX = 100;
/**
 * Minimum pause before the gateway retries a transfer that is blocked by an in-flight cross-unit
 * transfer, as a fraction of the time that its request has already waited. Each retry costs a log
 * entry.
 */
export const IN_FLIGHT_WAITED_SHARE = 0.1;
/**
 * Time without progress after which a request fails as unavailable, if it waits for in-flight
 * cross-unit transfers to commit or abort.
 */
export const UNDECIDED_MS_MAX = 10_000;
/**
 * Number of ids that a unit's leader remembers of the chains that other units have forwarded to it
 * (about 1 MiB). Beyond it, the leader keeps only those that are still open.
 */
export const FORWARDED_IDS_MAX = 65_536;
/**
 * Maximum number of consecutive rounds in which the gateway resends a chain of linked transfers
 * without backoff, because the last response showed what to try next, such as a corrected amount.
 */
export const PROMPT_ROUNDS_MAX = 32;
/**
 * A balancing transfer moves only as much as a balance allows. If it is linked with transfers in
 * other units, the gateway must guess its amount, and retry with a corrected one. Up to this many
 * corrections per balancing transfer count as progress, and so cause no backoff or timeout.
 */
export const ATTEMPTS_PER_GUESS = 4;
/**
 * Minimum number of a request's unfinished transfers, or chains of linked transfers, that the
 * gateway sends in one retry round, even when the request has used up its retry budget.
 */
export const ROUND_SIZE_MIN = 64;
/**
 * Bounds how much the gateway resends of a write request whose transfers keep conflicting. The
 * request starts with a budget of this many sends per transfer (linked transfers count as one), and
 * earns as many again for each one that gets its result.
 */
export const ROUND_SENDS_PER_RESULT = 4;
/**
 * Maximum number of contended accounts that a unit's leader reserves at one time, each for its
 * oldest waiting request, to prevent starvation.
 */
export const PRIORITIES_MAX = 256;
/**
 * Maximum retry pause of a transfer that waits for a contended account, which the leader may
 * reserve for it meanwhile. It applies until the request has waited PRIORITY_STALLED_MS.
 */
export const PRIORITY_PAUSE_MS_MAX = 10;
/**
 * Minimum time for which a contended account is reserved for its oldest waiting request. Within the
 * bounds, the reservation lasts as long as the request has already waited.
 */
export const PRIORITY_MS_MIN = 250;
/** Maximum time for which a contended account is reserved for its oldest waiting request. */
export const PRIORITY_MS_MAX = 5_000;
/**
 * A contended account is not reserved for its oldest waiting request if a cross-unit transfer on it
 * has been in flight for this long. A unit is probably down, and requests that wait for it must not
 * block others.
 */
export const PRIORITY_STALLED_MS = 2_000;

/**
 * Time that a peer must be unreachable, beyond PEER_FRESH_MS, before requests and replies to it are
 * relayed through a third server.
 */
export const RELAY_AFTER_MS = 500;
/**
 * Time without a known leader of a unit after which a peer is asked, because it may hear a leader
 * that this server doesn't. It is longer than most elections take.
 */
export const LEADERLESS_ASK_MS = 500;

/** Maximum number of servers in a cluster. */
export const SERVERS_MAX = 32;
/** Maximum number of zones in a cluster. */
export const ZONES_MAX = 32;
/** Maximum length of a city's name, in UTF-16 code units. */
export const CITY_CHARS_MAX = 64;
export const LEADER_WEIGHT_MAX = 100;
/**
 * Maximum number of voters in the cluster's metadata Raft group (registry). More would make each
 * change wait for more servers.
 */
export const REGISTRY_VOTERS_MAX = 5;
/**
 * Number of recent requests to change replica placement or the commit rule that the cluster's
 * metadata remembers, so that a retry is idempotent.
 */
export const LAYOUT_REQUESTS_KEPT = 1_024;
/**
 * Time for which a leader that is losing its replica of a unit tries to transfer leadership. It
 * then leaves anyway, and the requests in flight are retried.
 */
export const HAND_OVER_MS_MAX = 2_000;
/**
 * Interval at which a server whose replica has been reassigned to another server asks the unit's
 * leader for its Raft membership, to learn when it may delete the replica.
 */
export const DEPARTURE_ASK_MS = 250;
/**
 * Maximum number of consecutive leader hints (redirects) that a request follows, before it falls
 * back to the unit's servers as listed in the cluster's metadata.
 */
export const HINTS_IN_A_ROW_MAX = 2;
/**
 * Maximum lag, in entries, of a learner that becomes a voter, or of a voter that takes over
 * leadership.
 */
export const CAUGHT_UP_ENTRIES = 64;
/**
 * Interval at which a leader compares its Raft membership with the members that the cluster's
 * metadata assigns to its unit.
 */
export const MEMBERS_STEP_MS = 100;
/**
 * Time for which a leader may leave a feasible membership change undone, before a follower assumes
 * that the leader's copy of the cluster's metadata is stale, and takes over. Each further follower
 * waits one such period longer.
 */
export const LEADER_UNAWARE_MS = 5_000;
/** A server counts as responsive if it was heard from within this time. */
export const HEARD_MS = 1_000;

/**
 * With an arbiter (tie-breaker bucket): how long the primary city waits for the remote server
 * before it commits without it.
 */
export const ARBITER_ALONE_MS = 2_000;
/**
 * With an arbiter (tie-breaker bucket): how long the remote server must be healthy after an outage
 * before commits wait for it again.
 */
export const ARBITER_STEADY_MS = 30_000;
/**
 * Interval at which the leader of the cluster's metadata group reads the arbiter (the tie-breaker
 * bucket between two cities), as does every server while something is amiss.
 */
export const ARBITER_READ_MS = 1_000;
/**
 * Interval at which followers read the arbiter (tie-breaker bucket) while all is well, to check
 * that they can still reach it.
 */
export const ARBITER_IDLE_READ_MS = 10_000;
export const ARBITER_URL_CHARS_MAX = 512;

/**
 * Time for which a unit's preferred server must have been healthy and caught up before leadership
 * moves to it.
 */
export const LEADER_BALANCE_STEADY_MS = 3_000;
/** Interval at which a server checks whether the units that it leads should have another leader. */
export const LEADER_BALANCE_SCAN_MS = 50;
/**
 * Longest time that a preferred leader may be unreachable or lagging without restarting its
 * LEADER_BALANCE_STEADY_MS wait.
 */
export const LEADER_BALANCE_SILENCE_MS = 200;
/** Pause between two planned leadership transfers of one server. */
export const LEADER_BALANCE_PAUSE_MS = 500;
/**
 * Pause between two leadership transfers of a server that is drained, stopping or giving up a
 * replica.
 */
export const DRAIN_PAUSE_MS = 20;
/**
 * Maximum pause between planned leadership transfers. The pause doubles with each failed transfer.
 */
export const LEADER_BALANCE_PAUSE_MS_MAX = 8_000;
/** Timeout of a planned leadership transfer. */
export const LEADER_BALANCE_GIVE_UP_MS = 500;

/**
 * Delay between the staggered campaigns of a unit's voters after their leader's process has died.
 * It avoids split votes.
 */
export const CAMPAIGN_STEP_MS = 50;
/** Extra delay before servers in a remote city campaign after their leader's process has died. */
export const CAMPAIGN_REMOTE_MS = 100;

/**
 * Silence of all other zones after which a server considers itself cut off. It equals 6 heartbeats
 * at the default interval.
 */
export const ISOLATED_MS = 300;
/**
 * Time without an answer to its heartbeats after which a server considers itself cut off, although it
 * hears other zones. That happens if it can't dial them, for example without DNS.
 */
export const UNANSWERED_MS = 1_500;

/**
 * Maximum number of snapshots that a server sends at a time, and also of those that it receives.
 * Each uses a thread.
 */
export const SNAPSHOTS_AT_ONCE_MAX = 4;
/**
 * Default rate limit for sending, and for receiving, Raft snapshots
 * (`limits.snapshotBytesPerSecond`).
 */
export const SNAPSHOT_BYTES_PER_SECOND = 128 << 20;
/**
 * Burst allowance of the snapshot rate limit: how far a transfer may run ahead of it. A throttled
 * transfer resumes only with the next heartbeat.
 */
export const SNAPSHOT_BURST_MS = 100;
/**
 * Upper bound of the exponential backoff between failed attempts to replace a corrupt SQLite
 * database with a peer's snapshot. Jitter makes a pause up to twice as long.
 */
export const REPAIR_AGAIN_MS_MAX = 1_800_000;
/**
 * Once the backoff between fruitless attempts to replace a corrupt database with a peer's snapshot
 * reaches this value, the partly received snapshot is deleted.
 */
export const REPAIR_STUCK_MS = 40_000;
/**
 * Send window shared by a server's outgoing snapshots: about 8 chunks of 256 KiB in flight, or 2
 * MiB.
 */
export const SNAPSHOT_WINDOW_CHUNKS = 8;
/** Interval at which the receiver of a snapshot repeats its last request while nothing arrives. */
export const SNAPSHOT_RETRY_MS = 1_000;
/**
 * Silence after which a snapshot transfer is aborted. It is long because scanning a large table
 * takes several seconds.
 */
export const SNAPSHOT_SILENCE_MS_MAX = 20_000;
/**
 * Pause before a leader that has refused a snapshot is asked again, usually because it is sending
 * one to another server, perhaps for hours. Also the timeout for a source that is unreachable.
 */
export const SNAPSHOT_REFUSED_MS = 5_000;
/**
 * A snapshot is sent in parts, each stored durably, so that an interrupted transfer can resume.
 * This is the number of append-only rows, such as transfers, per part. It also limits those in the
 * last part, during which the sender can't truncate its SQLite WAL and Raft log.
 */
export const SNAPSHOT_PART_ROWS = 1_048_576;
/**
 * A snapshot is normally sent in resumable parts. If new transfers are booked as fast as the parts
 * arrive, the receiver requests all the rest at once, which has this timeout. The source's Raft log
 * and SQLite WAL grow meanwhile.
 */
export const SNAPSHOT_WHOLE_MS_MAX = 900_000;
/**
 * Time for which a leader keeps its log entries after sending a snapshot, so that the receiver can
 * install it and fetch the entries that follow.
 */
export const SNAPSHOT_PIN_MS = 30_000;

/**
 * The default of `consensus.stallMs`: a server whose disk or event loop stalls for this long gives
 * up leadership. It exceeds the stalls of a merely overloaded machine, because the next leader
 * would stall there too.
 */
export const STALL_MS = 300;
/**
 * Window over which a server reports its longest disk or event-loop stall to its peers. It is long
 * enough to compare servers, which under load stall at different moments.
 */
export const STALL_LOOK_BACK_MS = 30_000;
/**
 * A stalling server transfers leadership only to a peer whose longest stall is at most this
 * fraction of its own. If all servers share a slow machine or disk, moving leadership only makes
 * things slower.
 */
export const BETTER_STALL_SHARE = 1 / 3;
/**
 * Maximum offset of a server's clock from the median of all servers' clocks. Beyond it, the server
 * transfers leadership to healthy peers, if there are any.
 */
export const CLOCK_OFF_MS_MAX = 500;
/** Time without a health problem after which an unhealthy server may lead again. */
export const UNHEALTHY_STEADY_MS = 3_000;
/**
 * Time without a leader after which even an unhealthy server campaigns. It may be the only one with
 * all entries, for example if the other survivor is remote. The time exceeds CAMPAIGN_REMOTE_MS, so
 * that a remote server tries first.
 */
export const UNHEALTHY_LEADERLESS_MS_MAX = 400;
/** Timeout of an unhealthy server's leadership transfer, after which it simply resigns. */
export const STEP_DOWN_GIVE_UP_MS = 100;
/**
 * Silence after which a peer counts as out of touch: it gets no leadership, and its clock is left
 * out of the median.
 */
export const PEER_FRESH_MS = 300;
/** Maximum round trip of a heartbeat that is used to estimate a peer's clock offset. */
export const CLOCK_RTT_MS_MAX = 200;
/**
 * Difference up to which two servers' clocks count as showing the same time, in addition to the
 * round trip between them. It is well above the error of NTP.
 */
export const CLOCK_AGREE_MS = 100;
/**
 * Age, including the round trip, up to which a reading of a peer's clock counts as current. It
 * bounds how far a timestamp can be ahead of a majority's clocks on a slow network.
 */
export const CLOCK_READING_AGE_MS_MAX = 5_000;

/** Number of its latest starts that a server remembers, and presents to its peers. */
export const INCARNATIONS_MAX = 48;
/** Number of a third server's latest starts that a server passes on to its peers. */
export const SIGHTED_EPOCHS_MAX = 8;
/**
 * Maximum number of Raft groups whose histories two servers compare while a peer may run release
 * 0.5.0: the registry, and the units with the newest transfers. More would not fit its 16 KiB.
 */
export const LOG_TIPS_MAX = 32;

/** Interval at which the disk's free space is checked. */
export const DISK_CHECK_MS = 1_000;
/**
 * Time for which a request is retried while its leader's disk is full, because another server may
 * take over. The request then fails.
 */
export const DISK_FULL_MS_MAX = 1_000;

/**
 * Interval at which the log checks whether to copy live entries out of its oldest segment (segment
 * cleaning). If cleaning falls behind, it runs in every maintenance step.
 */
export const LOG_CLEAN_MS = 25;
/** Maximum bytes of live entries that one step of segment cleaning copies. */
export const LOG_CLEAN_BYTES = 256 << 10;

/**
 * Minimum interval between the rounds in which a server physically removes erased remittance
 * information from its files.
 */
export const ERASURE_ROUND_MS = 20_000;
/**
 * Delay before a server physically removes erased remittance information from its files, so that
 * the other units and replicas can apply the same erasure first.
 */
export const ERASURE_WAIT_MS = 3_000;
/**
 * Interval at which a server checks its progress in physically removing erased remittance
 * information from its files.
 */
export const ERASURE_STEP_MS = 500;
/**
 * Total bytes of entries that the units keep in the write-ahead log while it is purged of erased
 * remittance information. It is small because a purge rewrites every entry that is kept.
 */
export const LOG_PURGE_KEEP_BYTES = 16 << 20;

/** Interval at which a unit checks whether to compact its log. */
export const COMPACT_MS = 2_000;
/**
 * Factor by which a unit's log may exceed its usual size while a reachable peer lags or receives a
 * snapshot. With less, a snapshot would be outdated before it is installed.
 */
export const LOG_KEEP_TIMES_MAX = 4;
/**
 * Size to which a unit's log may always grow while a reachable peer lags or receives a snapshot.
 */
export const LOG_NEEDED_BYTES_MIN = 64 << 20;

/**
 * Interval at which a server logs a warning while it is missing entries because its log was
 * corrupt.
 */
export const RECOVERIES_LOG_MS = 10_000;

/** Maximum length of a caller's name, with its prefix, in UTF-16 code units. */
export const NAME_CHARS_MAX = 261;
/**
 * Maximum number of access grants in a cluster. Replicas enforce it when they apply a log entry, so
 * changing it needs a new kind of entry, or two releases would compute different rights.
 */
export const GRANTS_MAX = 8_192;
/**
 * Maximum number of access grants of one caller name. Changing it needs a new kind of log entry, or
 * two releases would compute different rights.
 */
export const GRANTS_PER_NAME_MAX = 256;
/**
 * Maximum number of revoked caller names in a cluster. Changing it needs a new kind of log entry, or two
 * releases would compute different rights.
 */
export const REVOKED_NAMES_MAX = 8_192;
/**
 * Maximum number of code ranges to which one access grant can be restricted. Changing it needs a
 * new kind of log entry, or two releases would compute different rights.
 */
export const CODE_RANGES_MAX = 32;
/** Maximum number of one caller's requests that wait for a second person's approval (four eyes). */
export const APPROVALS_MAX = 32;
/** Time after which a request that waits for a second person's approval expires: 1 day. */
export const APPROVAL_WAIT_MS = 86_400_000;
/**
 * Number of recent requests to change access rights that the cluster registry remembers, so that a
 * retry is idempotent.
 */
export const ACCESS_OUTCOMES_KEPT = 1_024;

/**
 * Default minimum age, in days, of transfers that may be archived and deleted, so that last month's
 * statements can still be read.
 */
export const HORIZON_DAYS_MIN = 35;

/** Maximum number of change feeds that the cluster registry tracks. */
export const FEEDS_MAX = 1_024;
export const FEEDS_PER_CALLER_MAX = 32;
export const FEED_NAME_CHARS_MAX = 256;

/**
 * Interval at which a replica that is applying entries compares a hash of their results with the
 * other replicas, to detect diverging state machines.
 */
export const COMPARE_MS = 1_000;
/**
 * Interval at which a replica resends a hash of its results, which detects diverging state
 * machines, to replicas that have not responded.
 */
export const COMPARE_AGAIN_MS = 100;
/**
 * Number of recent entries for which a replica keeps the fingerprint of its results, at 8 bytes
 * each, to answer other replicas' comparisons.
 */
export const COMPARE_ENTRIES = 4_096;

/**
 * Maximum number of servers that may be designated to hold a replica of every unit, for disaster
 * recovery.
 */
export const KEEPERS_MAX = 2;
