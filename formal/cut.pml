/*
 * Models the consistent cut of a disaster promotion (ledger/promotion/, server/core/promotion/cut.ts), and
 * the hold on write-backs that keeps the remote server's SQLite books behind that cut
 * (server/core/promotion/hold.ts). formal/check runs this model.
 *
 * The units form a ring, and each opens cross-unit transfers (crossings) to the next. The surviving server
 * has a prefix of each unit's committed log, which may be followed by entries of a deposed leader. In every
 * reachable state the model promotes the survivor, and lets the successor cluster finish its open crossings.
 * Invariant: each transfer is then booked in all units of its route or in none. The units' epoch seals
 * (snapshots) must meet the same condition.
 *
 * Balances are left out: each entry carries the outcome of the balance checks. A refusal has the same effect
 * on the protocol's state as GIVES_WAY. Amounts, and parts of spread accounts, are left to the simulator.
 *
 * Sizes: UNITS is 2 or 3. ENTRIES bounds the entries of all logs, DEPOSED the entries of deposed leaders, and
 * BATCHES the write batches. To keep the search small, a run has either write batches or seals. Each BUG_*
 * plants one bug.
 */
#define NEXT(u) (((u) + 1) % UNITS)
#define PREVIOUS(u) (((u) + UNITS - 1) % UNITS)
#define BIT(n) (1 << (n))

/*
 * Transfer 1 visits all units, so with 3 units it is a chain. Transfers 2 and 3 go from their originating
 * (home) unit to the next.
 */
#define TRANSFERS 3
#define HOME(t) ((t) == 3 -> 1 : 0)
#define LAST(t) ((t) == 1 -> UNITS - 1 : NEXT(HOME(t)))
#define VISITS(t, u) ((t) == 1 || (u) == HOME(t) || (u) == LAST(t))

/* Kinds of entries. */
#define PREPARE 0
#define DECIDE 1
#define COMPLETE 2
#define SEAL 3

/*
 * The outcomes of a Decide. UNDECIDED (`in_flight`) records no decision, and the request is sent again.
 * GIVES_WAY aborts the crossing, whose transfer may be retried under a new sequence number.
 */
#define UNDECIDED 0
#define CREATED 1
#define GIVES_WAY 2
#define OPENED 3 /* The chain has gone on to the next unit. */
#define IS_FINAL(status) (status == CREATED || status == GIVES_WAY)

typedef Entry {
  unsigned kind : 2;
  unsigned sequence : 2;
  unsigned transfer : 2; /* stands for the whole record */
  unsigned finished : 2; /* `finishedThrough` of a Decide */
  unsigned status : 2;
  unsigned epoch : 1
};

/* One unit's crossings and bookings. Arrays are indexed by a crossing's sequence number, which is 1 or 2. */
typedef Ledger {
  byte last;       /* as originating unit: the last sequence number assigned */
  byte open[3];    /* the transfer of each open crossing */
  byte asked[3];   /* for each open crossing of a chain, the previous unit's crossing that waits for it */
  byte forgotten;  /* as deciding unit: decisions up to this sequence number are discarded */
  byte decided[3];
  byte booked      /* a set of transfers */
};
#define FINISHED(s) (s.open[1] -> 0 : (s.open[2] -> 1 : s.last))

/*
 * A unit's state machine. The model has a single seal, which ends epoch 0. `untraced` is set once an entry
 * depends on another unit in a way that sequence numbers don't show.
 */
typedef Machine { Ledger current; Ledger sealed; byte epoch; byte untraced };

typedef Unit {
  Machine leader;  /* has applied all committed entries */
  byte commits;

  /* A message stays once it is sent, so it may arrive late, twice or never. */
  byte asks;       /* a set of ASK */
  byte askedFor[3];
  byte answers;    /* a set of ANSWER */
  byte answered[3];

  /* The survivor's log: `got` committed entries, and then those of a deposed leader. */
  Entry log[ENTRIES];
  byte got, length;
  Machine deposed; /* has applied that log */
  byte lastGot;    /* the last sequence among the committed entries */

  /* The log index of the survivor's SQLite books, and the index of a held write batch, or 0. */
  byte books, batch;
  bool isInRound   /* the round began after the batch was taken */
};
#define ASK(sequence, finished, epoch) BIT(((sequence) - 1) * 4 + (finished) * 2 + (epoch))
#define ANSWER(sequence, epoch) BIT(((sequence) - 1) * 2 + (epoch))

Unit unit[UNITS];
Entry entry;
byte entries, deposedEntries, batches;
bool hasRound;

/*
 * Scratch variables, which live within one step and are not part of the model's state. Spin turns
 * them into C globals, so none may have the name of a local of its do_transit(), such as `t`.
 */
hidden Machine replay[UNITS];
hidden byte at[UNITS], certain[UNITS];
hidden byte v, q, peer, transferId, sweep, pass, isMoving, isSafe, isFitting, hasAllCommits;

/* ---- The ledger (ledger/crossings/) ---- */

inline copy(from, to) {
  to.last = from.last; to.forgotten = from.forgotten; to.booked = from.booked;
  to.open[1] = from.open[1]; to.asked[1] = from.asked[1]; to.decided[1] = from.decided[1];
  to.open[2] = from.open[2]; to.asked[2] = from.asked[2]; to.decided[2] = from.decided[2]
}

inline book(s, bookedTransfer) {
  assert(!(s.booked & BIT(bookedTransfer)));
  s.booked = s.booked | BIT(bookedTransfer)
}

inline complete(s, own, outcome) {
  if :: outcome == CREATED -> book(s, s.open[own]) :: else fi;
  if :: s.asked[own] -> s.decided[s.asked[own]] = outcome :: else fi;
  s.open[own] = 0; s.asked[own] = 0
}

inline apply(m, u, e) {
  if :: e.epoch > m.epoch -> copy(m.current, m.sealed); m.epoch = 1 :: else fi;
  if
  :: e.kind == PREPARE -> m.current.last++; m.current.open[m.current.last] = e.transfer
  :: e.kind == DECIDE ->
     if :: e.finished > m.current.forgotten -> m.current.forgotten = 1; m.current.decided[1] = 0 :: else fi;
     if
     :: e.sequence <= m.current.forgotten || m.current.decided[e.sequence]
     :: else ->
        m.current.decided[e.sequence] = e.status;
        if
        :: e.status == CREATED -> book(m.current, e.transfer)
        :: e.status == OPENED ->
           m.current.last++; m.current.open[m.current.last] = e.transfer; m.current.asked[m.current.last] = e.sequence
        :: e.status == UNDECIDED -> m.untraced = 1
        :: else
        fi
     fi
  :: e.kind == COMPLETE && m.current.open[e.sequence] -> complete(m.current, e.sequence, e.status)
  :: else
  fi
}

/* ---- The running cluster ---- */

/*
 * Chooses an entry that a leader with state machine m may propose. A Complete names only sequence numbers up
 * to lastCommitted.
 */
inline propose(m, u, lastCommitted) {
  if
  :: m.current.last < 2 ->
     entry.kind = PREPARE;
     select(n : 1 .. TRANSFERS); entry.transfer = n;
     /* A transfer whose crossing was aborted is retried under a new sequence number. */
     isValid = HOME(n) == u && !(m.current.booked & BIT(n)) && m.current.open[1] != n
  :: unit[PREVIOUS(u)].asks ->
     entry.kind = DECIDE;
     select(n : 0 .. 7);
     entry.sequence = n / 4 + 1; entry.finished = n / 2 % 2; entry.epoch = n % 2;
     entry.transfer = unit[PREVIOUS(u)].askedFor[entry.sequence];
     isValid = (unit[PREVIOUS(u)].asks & BIT(n)) != 0;
     if
     :: isValid && entry.sequence > m.current.forgotten && !m.current.decided[entry.sequence] ->
        if
        :: LAST(entry.transfer) == u && !(m.current.booked & BIT(entry.transfer)) -> entry.status = CREATED
        :: LAST(entry.transfer) != u && m.current.last < 2 -> entry.status = OPENED
        :: entry.status = GIVES_WAY
        :: BATCHES > 0 -> entry.status = UNDECIDED
        fi
     :: else
     fi
  :: unit[NEXT(u)].answers ->
     entry.kind = COMPLETE;
     select(n : 0 .. 3);
     entry.sequence = n / 2 + 1; entry.epoch = n % 2;
     entry.status = unit[NEXT(u)].answered[entry.sequence];
     isValid = (unit[NEXT(u)].answers & BIT(n)) && entry.sequence <= lastCommitted
  :: !m.epoch && BATCHES == 0 -> entry.kind = SEAL; entry.epoch = 1; isValid = true
  :: else
  fi
}

inline send(u) {
  for (q : 1 .. 2) {
    if
    :: unit[u].leader.current.open[q] ->
       unit[u].asks = unit[u].asks | ASK(q, FINISHED(unit[u].leader.current), unit[u].leader.epoch);
       unit[u].askedFor[q] = unit[u].leader.current.open[q]
    :: else
    fi;
    if
    :: IS_FINAL(unit[u].leader.current.decided[q]) ->
       unit[u].answers = unit[u].answers | ANSWER(q, unit[u].leader.epoch);
       unit[u].answered[q] = unit[u].leader.current.decided[q]
    :: else
    fi
  }
}

#define END unit[u].log[unit[u].length]
inline appendAtSurvivor(u) {
  END.kind = entry.kind; END.sequence = entry.sequence; END.transfer = entry.transfer;
  END.finished = entry.finished; END.status = entry.status; END.epoch = entry.epoch;
  unit[u].length++;
  apply(unit[u].deposed, u, entry)
}

/* ---- The promotion ---- */

#define ENTRY unit[v].log[at[v]]
hidden Machine blank;

/* Loads each unit's machine as of an index of the survivor's log. */
inline load(index) {
  for (v : 0 .. UNITS - 1) {
    copy(blank.current, replay[v].current); replay[v].epoch = 0; replay[v].untraced = 0;
    at[v] = 0;
    do :: at[v] < index -> apply(replay[v], v, ENTRY); at[v]++ :: else -> break od
  }
}

/*
 * Sets isSafe if the other unit has all that ENTRY depends on (rests-on.ts). `other` is the state in which
 * that unit could have sent the message.
 */
inline restsOn(other) {
  if
  :: ENTRY.kind == DECIDE ->
     isSafe = ENTRY.sequence <= other.last;
#ifndef BUG_FINISHED_NOT_TESTED
     isSafe = isSafe && ENTRY.finished <= FINISHED(other);
#endif
#ifndef BUG_RECORDS_NOT_COMPARED
     isSafe = isSafe && (!other.open[ENTRY.sequence] || other.open[ENTRY.sequence] == ENTRY.transfer);
#endif
#ifndef BUG_COMPLETE_NOT_TESTED
  :: ENTRY.kind == COMPLETE && replay[v].current.open[ENTRY.sequence] ->
#ifdef BUG_STATUSES_NOT_COMPARED
     isSafe = ENTRY.sequence <= other.forgotten || IS_FINAL(other.decided[ENTRY.sequence])
#else
     isSafe = ENTRY.sequence <= other.forgotten || other.decided[ENTRY.sequence] == ENTRY.status
#endif
#endif
  :: else -> isSafe = true
  fi
}

inline mayApply() {
  peer = (ENTRY.kind == DECIDE -> PREVIOUS(v) : NEXT(v));
  if
#ifndef BUG_EPOCHS_NOT_COMPARED
  :: replay[peer].epoch > ENTRY.epoch -> restsOn(replay[peer].sealed)
#endif
  :: else -> restsOn(replay[peer].current)
  fi;
#ifdef BUG_NO_CUT
  isSafe = true
#endif
}

/*
 * The model's `resendFrom`, with an originating unit's sequence numbers in place of timestamps: the outcomes
 * up to this number are certain to be kept.
 */
#ifdef BUG_RESEND_FORGETS_OPEN
#define CERTAIN replay[v].current.last
#else
#define CERTAIN FINISHED(replay[v].current)
#endif

inline findCut() {
  load(unit[v].books);
  for (v : 0 .. UNITS - 1) { certain[v] = CERTAIN };
  isMoving = true;
  do
  :: isMoving ->
     isMoving = false;
     for (v : 0 .. UNITS - 1) {
       do
       :: at[v] < unit[v].length ->
          mayApply();
          if :: !isSafe -> break :: else fi;
          apply(replay[v], v, ENTRY); at[v]++;
          if :: at[v] <= unit[v].got -> certain[v] = CERTAIN :: else fi;
          isMoving = true
       :: else -> break
       od
     }
  :: else -> break
  od;
  skip
}

/* Checks that no unit shows a step of a crossing whose preceding step is missing in the other (halves.ts). */
#define HOMES replay[v].current
#define FARS replay[NEXT(v)].current
inline testChannels() {
  isFitting = true;
  for (v : 0 .. UNITS - 1) {
    isFitting = isFitting && FARS.forgotten <= FINISHED(HOMES);
    for (q : FARS.forgotten + 1 .. 2) {
      isFitting = isFitting &&
        (q > HOMES.last -> !FARS.decided[q] : (HOMES.open[q] || IS_FINAL(FARS.decided[q])))
    }
  };
  skip
}

/*
 * Lets the successor finish all open crossings, and asserts that each transfer is atomic. A crossing that no
 * unit has decided yet is aborted.
 */
inline finishAndCheck() {
  testChannels();
  assert(isFitting);
  for (sweep : 1 .. 2) {
    for (v : 0 .. UNITS - 1) {
      for (q : 1 .. 2) {
        if
        :: HOMES.open[q] && FARS.decided[q] != OPENED ->
           complete(HOMES, q, (FARS.decided[q] == CREATED -> CREATED : GIVES_WAY))
        :: else
        fi
      }
    }
  };
  for (v : 0 .. UNITS - 1) {
    assert(!HOMES.open[1] && !HOMES.open[2]);
    for (transferId : 1 .. TRANSFERS) {
      assert((HOMES.booked & BIT(transferId)) ==
             (VISITS(transferId, v) -> (replay[HOME(transferId)].current.booked & BIT(transferId)) : 0))
    }
  };
  skip
}

inline testAllCommits() {
  hasAllCommits = true;
  for (v : 0 .. UNITS - 1) { hasAllCommits = hasAllCommits && unit[v].got == unit[v].commits };
  skip
}

inline promote() {
  findCut();
  /* A survivor that has every commit, as under `survive city`, keeps them all. */
  testAllCommits();
  for (v : 0 .. UNITS - 1) {
    assert(!hasAllCommits || at[v] >= unit[v].got);
    if :: !replay[v].epoch -> copy(replay[v].current, replay[v].sealed) :: else fi
  };
  for (pass : 0 .. 1) {
    finishAndCheck();
    for (v : 0 .. UNITS - 1) {
      /* What was created before `resendFrom` is kept. */
      for (q : 1 .. certain[v]) {
        assert(pass == 1 || unit[NEXT(v)].answered[q] != CREATED ||
          (HOMES.booked & BIT(unit[v].askedFor[q])))
      };
      /* The second pass checks the seals, as a trial balance or a restore would. */
      copy(replay[v].sealed, replay[v].current)
    }
  };
  skip
}

/* ---- The hold on write-backs ---- */

inline release(u) { unit[u].books = unit[u].batch; unit[u].batch = 0; unit[u].isInRound = false }

/*
 * Begins a round, which waits until the survivor's logs hold all that was committed when it began. In the
 * model an entry arrives at once or never, so only rounds that will end are begun.
 */
inline beginRound() {
  testAllCommits();
  hasRound = hasAllCommits;
  for (v : 0 .. UNITS - 1) { unit[v].isInRound = hasRound && unit[v].batch > 0 };
  skip
}

inline endRound() {
  for (v : 0 .. UNITS - 1) {
    if
#ifdef BUG_ROUND_BEFORE_BATCH
    :: unit[v].batch -> release(v)
#else
    :: unit[v].isInRound -> release(v)
#endif
    :: else
    fi
  };
  hasRound = false
}

inline releaseIfFitting() {
  load(unit[v].got);
  testChannels();
#ifndef BUG_UNTRACED_FITS
  for (v : 0 .. UNITS - 1) { isFitting = isFitting && !replay[v].untraced };
#endif
  for (v : 0 .. UNITS - 1) { if :: isFitting && unit[v].batch -> release(v) :: else fi };
  skip
}

active proctype cluster() {
  byte u, n;
  bool isValid, arrives;
end:
  do
  :: d_step { promote() }
  :: d_step { !hasRound && BATCHES > 0 -> beginRound() }
  :: d_step { hasRound -> endRound() }
  :: d_step { batches > 0 -> releaseIfFitting() }
  :: atomic {
       select(u : 0 .. UNITS - 1);
       if
       /* The leader commits an entry. Once the survivor has missed one, it misses all later ones. */
       :: entries < ENTRIES ->
          propose(unit[u].leader, u, 2);
          if
          :: isValid && unit[u].got == unit[u].commits && unit[u].got == unit[u].length -> arrives = true
          :: skip
          fi;
          d_step {
            if :: isValid -> apply(unit[u].leader, u, entry); send(u); unit[u].commits++; entries++ :: else fi;
            if
            :: arrives -> appendAtSurvivor(u); unit[u].got++; unit[u].lastGot = unit[u].leader.current.last
            :: else
            fi
          }
       /* A deposed leader still reaches the survivor. Its entry is never committed or answered. */
       :: entries < ENTRIES && deposedEntries < DEPOSED ->
          propose(unit[u].deposed, u, unit[u].lastGot);
          d_step { if :: isValid -> appendAtSurvivor(u); entries++; deposedEntries++ :: else fi }
       :: batches < BATCHES && !unit[u].batch && unit[u].got > unit[u].books -> unit[u].batch = unit[u].got; batches++
#ifdef BUG_BATCH_PASSES_HOLD
       :: unit[u].batch -> release(u)
#endif
       :: else
       fi;
       d_step {
         u = 0; n = 0; isValid = false; arrives = false;
         entry.kind = 0; entry.sequence = 0; entry.transfer = 0; entry.finished = 0; entry.status = 0; entry.epoch = 0
       }
     }
  od
}
