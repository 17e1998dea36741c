/*
 * Models the arbiter, the tie-breaker between two cities (server/core/arbiter/,
 * server/core/replication/commit-rule.ts, and `committable` in consensus/replication.ts). formal/check runs
 * this model.
 *
 * The first city waives the rule that a commit needs two cities, restores it, and may remove the arbiter.
 * Meanwhile the far server, in the second city, may be stopped and promoted at any time. Invariant: once a
 * promotion is reported as lossless, the far server has every commit, now and later. That also rules out
 * split brain.
 *
 * There are no timers: any step may come at any time. Leaders have no state of their own, and may act on
 * anything that was ever true, like a leader that was deposed long ago or whose request arrives late. Raft is
 * assumed to be correct. A dropped entry has no effect, and an entry that is committed late could as well
 * have been proposed late, so a leader appends and commits in one step.
 *
 * Sizes: GROUPS counts the Raft groups (the registry and the units), and RECORDS bounds the records in the
 * arbiter's bucket. Each BUG_* plants one bug.
 */
#define REGISTRY 0
#define BIT(n) (1 << (n))
#define MAX(a, b) ((a) > (b) -> (a) : (b))
/*
 * The waiver number that all groups commit when the arbiter is removed. It is above every record's number, so
 * it fences off all old waivers.
 */
#define FLOOR (RECORDS + 1)

/* The kinds of record in the bucket. No record follows `promoted`, so the flag `isClaimed` stands for it. */
#define BOTH 1
#define ALONE 2

/* Commit rules. */
#define ONE_CITY 0
#define TWO_CITIES 1
#define WAIVED 2

/* The registry's setting for the arbiter and for what commits must survive. */
#define WITH_ARBITER 0
#define LEAVING 1
#define SURVIVE_ZONE 2
#define SURVIVE_CITY 3

typedef Group {
  byte rule, waiver;       /* the committed membership */
  bool tookUp;             /* TWO_CITIES was committed with the newest record's number */
  byte farWaiver;          /* 1 + the waiver, if the far server's last membership has TWO_CITIES */
  bool isFarBehind         /* the far server is missing a commit */
};
#define G group[g]

Group group[GROUPS];
byte says[RECORDS + 1], newest;
/* For each commit rule, the bit set of waiver numbers with which the registry's group has committed it. */
byte offered[3];
byte layout, farLayout;
/*
 * isLossless: the far server was stopped and promoted, and its report says that nothing is lost. isClaimed:
 * it has created the record `promoted`.
 */
bool isLossless, isClaimed;
hidden byte i, holds;

#define FOR_ALL(condition) holds = true; for (i : 0 .. GROUPS - 1) { holds = holds && (condition) }; skip

/* ---- The bucket, a compare-and-swap: a create succeeds only for a writer that has read the newest record ---- */

#define MAY_CREATE (newest < RECORDS && !isClaimed)
inline create(statement) {
  newest++; says[newest] = statement;
  for (i : 0 .. GROUPS - 1) { group[i].tookUp = false };
  skip
}

/* ---- The leader of group g, whose log ends with a membership of `rule` and `waiver` ---- */

/* Chooses the commit rule and waiver number that the leader believes its group should have. */
inline learn() {
  if
  /* The registry's leader has read some record, which need not be the newest (`Arbiter.#nextRule`). */
  :: g == REGISTRY ->
     select(wantedWaiver : 0 .. newest);
     if
     :: says[wantedWaiver] == ALONE -> wantedRule = WAIVED
#ifdef BUG_WAIVER_BEFORE_RECORD
     :: wantedWaiver < RECORDS -> wantedRule = WAIVED; wantedWaiver++
#endif
     :: says[wantedWaiver] == ALONE || wantedWaiver == 0 ->
        wantedRule = TWO_CITIES; wantedWaiver = MAX(wantedWaiver, waiver)
     :: layout >= LEAVING -> wantedRule = ONE_CITY; wantedWaiver = FLOOR
     :: else -> goto done
     fi
  /* A unit's leader knows some membership that the registry's group has committed. */
  :: g != REGISTRY ->
     select(wantedRule : ONE_CITY .. WAIVED); select(wantedWaiver : waiver .. FLOOR);
     if :: offered[wantedRule] & BIT(wantedWaiver) :: else -> goto done fi
  fi
}

#ifdef BUG_OLD_WAIVER
#define MAY_WAIVE (wantedRule == WAIVED && wantedWaiver >= waiver)
#else
#define MAY_WAIVE (wantedRule == WAIVED && wantedWaiver > waiver)
#endif

/* Whether `nextRule` may make a change other than a waiver. */
#define MAY_CHANGE (wantedWaiver == waiver || (wantedWaiver > waiver && (wantedRule != WAIVED || layout >= LEAVING)))
inline change() {
  waiver = wantedWaiver;
  if
  :: wantedRule == TWO_CITIES || layout == SURVIVE_CITY -> rule = TWO_CITIES
  :: rule == TWO_CITIES && layout == SURVIVE_ZONE -> rule = ONE_CITY
  :: skip
  fi;
  takesUp = rule == TWO_CITIES && waiver == newest
}

/* Commits all that the leader has appended, including transfers, if the commit rule allows that. */
inline commit() {
  if
  :: withFar || rule == WAIVED || (rule != TWO_CITIES && G.rule != TWO_CITIES) ->
     G.rule = rule; G.waiver = waiver; G.tookUp = G.tookUp || takesUp;
     if
     :: g == REGISTRY -> layout = MAX(layout, revision); offered[rule] = offered[rule] | BIT(waiver)
     :: else
     fi;
     /* A promoted server receives no commit that comes after its promotion. */
     G.isFarBehind = !withFar || isLossless;
     if :: withFar -> G.farWaiver = (rule == TWO_CITIES -> waiver + 1 : 0) :: else fi;
     if :: withFar && g == REGISTRY -> farLayout = layout :: else fi
  :: else
  fi
}

active proctype cities() {
  byte g, rule, waiver, wantedRule, wantedWaiver, revision;
  bool takesUp, withFar;
end:
  do
  :: atomic {
       if
       :: d_step { MAY_CREATE -> create(ALONE) }
       :: d_step {
            MAY_CREATE && says[newest] != BOTH ->
#ifdef BUG_EARLY_BOTH
            FOR_ALL(group[i].tookUp || i == GROUPS - 1);
#else
            FOR_ALL(group[i].tookUp);
#endif
            if :: holds -> create(BOTH) :: else fi
          }

       :: select(g : 0 .. GROUPS - 1);
          rule = G.rule; waiver = G.waiver;
          if
          :: skip /* only transfers */
          :: learn();
             if
             :: MAY_WAIVE ->
                /* A waiver may follow an uncommitted change, and then commits that in one city. */
                if :: waiver == newest -> takesUp = true :: skip fi;
                rule = WAIVED; waiver = wantedWaiver
             :: MAY_CHANGE -> change()
             :: else -> goto done
             fi
          /* An operator removes the arbiter, which takes effect once no old waiver can be used. */
          :: g == REGISTRY && layout == WITH_ARBITER -> revision = LEAVING
          :: g == REGISTRY && layout == LEAVING ->
             select(revision : SURVIVE_ZONE .. SURVIVE_CITY);
#ifndef BUG_LEAVE_WITHOUT_FLOOR
             d_step { FOR_ALL(group[i].waiver == FLOOR); revision = (holds -> revision : LEAVING) }
#endif
          fi;
          if
#ifdef BUG_SURVIVOR_ACKNOWLEDGES
          :: withFar = true
#else
          :: !isLossless -> withFar = true
#endif
          :: skip
          fi;
          d_step { commit() }

       /* The far server is promoted by creating the record that follows `both` (claim.ts). */
       :: farLayout <= LEAVING && says[newest] == BOTH -> isClaimed = true; isLossless = true
#ifdef BUG_BUCKET_CREATES_TWICE
       :: farLayout <= LEAVING && newest > 0 && says[newest - 1] == BOTH -> isLossless = true
#endif
       /* A survivor that knows of no arbiter decides from its memberships (`hasEveryCommit`). */
       :: d_step {
            farLayout > LEAVING ->
#ifdef BUG_WAIVERS_NOT_COMPARED
            FOR_ALL(group[i].farWaiver);
#else
            FOR_ALL(group[i].farWaiver && group[i].farWaiver == group[REGISTRY].farWaiver);
#endif
            isLossless = isLossless || holds
          }
       fi;
done:  skip;
       d_step {
         FOR_ALL(!group[i].isFarBehind);
         assert(!isLossless || holds);
         g = 0; rule = 0; waiver = 0; wantedRule = 0; wantedWaiver = 0; revision = 0;
         takesUp = false; withFar = false
       }
     }
  od
}
