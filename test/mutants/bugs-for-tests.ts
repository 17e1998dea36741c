import { allOf, type TestBug } from './bug.ts';
import { CITY_TEST_BUGS } from './bugs-of-cities.ts';

/** Others met these faults in the field, and a line of ours could bring each of them about. */
export const TEST_BUGS = allOf<TestBug>({
  'election and votes': [
    {
      name: 'term-and-index-each',
      fault:
        'Term and index are compared each by itself: of two logs neither is up to date, and nobody wins.',
      in: 'isUpToDate',
      find: 'term > ownTerm ||',
      replace: 'term >= ownTerm &&',
      test: 'being up to date is a total order, by term first',
    },
    {
      name: 'own-leader-refused',
      fault:
        'A voter refuses the very leader that it follows, when that one lost office and asks again.',
      in: 'refusesCampaigns',
      find: 'if (core.leader === message.from)',
      test: 'C43 the leader that a voter follows is not refused',
    },
    {
      name: 'grant-of-own-term',
      fault: 'The grant of a pre-vote names the own term, and who asked takes it for stale.',
      in: 'handleVoteRequest',
      find: 'granted ? message.term : core.term',
      replace: 'core.term',
      test: 'C33 a grant echoes the term asked about, a refusal tells the own',
    },
    {
      name: 'refused-one-tick-longer',
      fault: 'Survivors whose clocks stand at exactly the threshold refuse each other for ever.',
      in: 'hearsLeader',
      find: 'core.leaderElapsed <',
      replace: 'core.leaderElapsed <=',
      test: 'C44 silence of exactly the threshold counts as expired',
    },
    {
      name: 'campaigns-unasked',
      fault: 'Who was cut off comes back with a higher term and brings a healthy leader down.',
      in: 'Raft.tick',
      find: 'preCampaign(core)',
      replace: 'campaign(core, false)',
      test: 'C34 C35 who was cut off, and is behind, disturbs nobody on return',
    },
    {
      name: 'leads-without-quorum',
      fault:
        'A leader that hears no majority stays, and under partial connectivity nobody can serve.',
      in: 'checkQuorum',
      find: '(active)',
      replace: '(true)',
      test: 'C42 without a quorum it steps down in the same term, within two intervals',
    },
    {
      name: 'grants-once',
      fault: 'A candidate whose grant got lost asks again in the same term and is refused.',
      in: 'handleVoteRequest',
      find: 'core.vote === message.from ||',
      replace: '',
      test: 'C18 one vote a term, and again for the same candidate',
    },
    {
      name: 'vote-before-sync',
      fault:
        'The reply to a vote leaves before the vote is on disk: after a crash a second one, two leaders.',
      in: 'handleVoteRequest',
      find: "core.sendAfterDurable.push({ type: 'voteReply'",
      replace: "core.sendNow.push({ type: 'voteReply'",
      test: 'C21 vote and term are durable before the vote reply leaves',
    },
    {
      name: 'leader-grants',
      fault:
        'A live leader gives its vote to whoever asks, and ends its own leadership for nothing.',
      in: 'hearsLeader',
      find: "core.role === 'leader' ||",
      replace: "core.role !== 'leader' &&",
      test: 'C43 a live leader ignores campaigns',
    },
  ],
  members: [
    {
      name: 'changes-too-early',
      fault:
        'A leader starts a change before it has committed in its term: two disjoint majorities.',
      in: 'changeMembership',
      find: 'ownTermCommitted(core) && ',
      replace: '',
      test: 'C105 C106 C107 no change before the own term is committed, nor beside another',
    },
    {
      name: 'two-voters-in-one-step',
      fault: 'Two voters come in one step: the old majority and the new one need not meet.',
      in: 'simpleChange',
      find: 'changed > 1',
      replace: 'changed > 2',
      test: 'C108 a simple change is refused if majorities could miss each other, or nobody would vote',
    },
    {
      name: 'removed-untold',
      fault:
        'Who is removed gets no more entries, not even the one that says so, and campaigns for ever.',
      in: 'progressFor',
      find: '...core.progress.map(({ id }) => id)',
      replace: '',
      test: 'one that is removed gets its removal, and is then left alone',
    },
    {
      name: 'removed-leader-goes-early',
      fault:
        'A leader that is removed goes before its removal is committed, and the others cannot finish it.',
      in: 'appendMembership',
      find: 'return index;',
      replace: 'if (!isVoter(core, core.self)) becomeFollower(core, core.term, 0); return index;',
      test: 'C57 C113 a leader on its way out refuses proposals and does not count itself',
    },
    {
      name: 'joint-commits-by-one-half',
      fault: 'While two sets of voters must agree only one is counted: for commits.',
      in: 'quorumReached',
      find: 'Math.min(lowest,',
      replace: 'Number(',
      test: 'C53 C110 the index reached is the best that any quorum has in common',
    },
    {
      name: 'joint-votes-by-one-half',
      fault: 'While two sets of voters must agree only one is counted: for votes.',
      in: 'voteOutcome',
      find: "if (granted < needed) outcome = 'pending'",
      replace: "outcome = granted < needed ? 'pending' : 'won'",
      test: 'C17 C110 votes are won, lost or open as no future answer can change',
    },
    {
      name: 'outgoing-voter-forgets-itself',
      fault:
        'Who votes in the outgoing half alone does not vote for itself there: nobody wins any more.',
      in: 'campaign',
      find: 'granted: true',
      replace: 'granted: log.membership.voters.includes(self)',
      test: 'a voter of the outgoing half alone counts its own vote there',
    },
    {
      name: 'one-membership-taken-back',
      fault: 'Of two memberships that are truncated only the last one is taken back.',
      in: 'RaftLog.#truncateFrom',
      find: 'while (this.membershipIndex',
      replace: 'if (this.membershipIndex',
      test: 'C117 one and two entries are taken back when they are truncated',
    },
    {
      name: 'learners-count',
      fault: 'Learners count like voters: an entry is committed that no majority of voters holds.',
      in: 'switchMembership',
      find: 'voterSetsOf(membership)',
      replace: '[membersOf(membership)]',
      test: 'two learners and one voter of three make no majority',
    },
  ],
  reads: [
    {
      name: 'reads-too-early',
      fault:
        'A new leader answers before it has committed in its term, from a commit that is behind.',
      in: 'readRoundDue',
      find: '&& ownTermCommitted(core)',
      replace: '',
      test: 'C84 a new leader postpones reads until it has committed in its term',
    },
    {
      name: 'reads-unasked',
      fault: 'A leader answers reads from what it holds, and asks nobody whether it still leads.',
      in: 'requestRead',
      find: 'core.readsQueued.push({ from: core.self, context })',
      replace: 'core.reads.push({ context, index: core.log.commit })',
      test: 'C89 an isolated old leader never answers',
    },
  ],
  replication: [
    {
      name: 'commits-older-terms',
      fault: 'Entries of an older term are committed by counting copies, and then overwritten.',
      in: 'advanceCommit',
      find: 'reached < core.termStart ||',
      replace: '',
      test: 'C79 C80 an old entry on a majority is committed only with one of the own term',
    },
    {
      name: 'acks-own-tail',
      fault:
        "A follower acks its own longer tail, and the leader commits what nobody else's log holds.",
      in: 'handleAppend',
      find: 'message.from, covered',
      replace: 'message.from, log.lastIndex()',
      test: 'C72 the ack names the end of the message, not of the own log',
    },
    {
      name: 'rejection-acks',
      fault: 'The index in a rejection counts as an ack, and the commit moves on it.',
      in: 'handleAppendReply',
      find: 'if (message.rejected) {',
      replace: 'if (message.rejected) { progress.match = message.hintIndex; advanceCommit(core);',
      test: 'a rejection acknowledges nothing, whatever index its hint names',
    },
    {
      name: 'hint-of-what-was-asked',
      fault:
        'The hint of a rejection is the index asked about: the leader asks the same again for ever.',
      in: 'handleAppend',
      find: 'hintIndex: hint.index',
      replace: 'hintIndex: message.prevIndex',
      test: 'C74 leader',
    },
    {
      name: 'late-append-cuts',
      fault: 'An append cuts off all that follows it, so a delayed one takes back what was acked.',
      in: 'RaftLog.merge',
      find: 'this.matches(entry.index, entry.term)',
      replace: 'entry.index <= this.#commit',
      test: 'C68 after',
    },
    {
      name: 'no-entry-of-own-term',
      fault:
        'A new leader adds no entry of its own: what it holds is not committed, and reads are stale.',
      in: 'becomeLeader',
      find: 'appendOwn(',
      test: 'C58 a new leader appends an empty entry of its term at once',
    },
    {
      name: 'campaigns-while-repaired',
      fault: 'A follower that is being repaired, and rejects appends, campaigns all the while.',
      in: 'Raft.step',
      find: "case 'append': hearLeader(core, message.from)",
      replace:
        "case 'append': if (core.log.matches(message.prevIndex, message.prevTerm)) hearLeader(core, message.from)",
      test: 'C138 a rejected append, too, puts off the campaign',
    },
    {
      name: 'proposals-unbounded',
      fault:
        'Nothing bounds what is proposed and not committed: a leader without a majority runs full.',
      in: 'Raft.propose',
      find: 'core.uncommittedBytes + bytes >',
      replace: 'bytes >',
      test: 'C135 proposals above the quota are refused, but one always fits, and empty ones do',
    },
    {
      name: 'applying-unbounded',
      fault: 'Nothing bounds what is committed and not applied.',
      in: 'RaftLog.hasCommitted',
      find: 'if (this.#applyingBytes > 0',
      test: 'C62 C136 what is committed comes in pages, in order, each entry once',
    },
    {
      name: 'entries-not-synced',
      fault: 'Entries are not synced: a majority that crashes forgets what was acknowledged.',
      in: 'takeOutput',
      find: 'entries.length > 0 || core.term',
      replace: 'core.term',
      test: 'C65 only a changed term or vote, or entries, need a sync',
    },
    {
      name: 'idle-leader-silent',
      fault:
        'The leader of a group that has nothing to do falls silent, and its followers take it for dead.',
      in: 'Raft.#tickLeader',
      find: 'broadcastHeartbeat(core)',
      test: 'C7 a leader sends heartbeats without entries at each interval',
    },
  ],
  snapshots: [
    {
      name: 'older-snapshot-installed',
      fault: 'An older snapshot replaces a newer state, and the replicas differ without a word.',
      in: 'handleSnapshot',
      find: 'if (index <= log.commit)',
      test: 'C122 one that is not beyond the commit is ignored and acknowledged with the commit',
    },
    {
      name: 'applied-before-snapshot',
      fault: 'What was committed before a snapshot is applied after it: the two race.',
      in: 'RaftLog.restore',
      find: 'this.#applying = mark.index',
      test: 'C125 installed, the log starts after it; term and vote stay',
    },
    {
      name: 'votes-by-what-is-left',
      fault:
        'A replica that lost its newest entries votes by what is left, for one that lacks them.',
      in: 'handleVoteRequest',
      find: 'reachesWhatWasHeld(core, message)',
      replace: 'true',
      test: 'C141 neither campaigns nor votes before: an entry that it helped to commit is never lost',
    },
    {
      name: 'candidate-takes-no-snapshot',
      fault: 'A candidate takes no snapshot from the leader of its term, and so never finds back.',
      in: 'Raft.step',
      find: "case 'snapshot':",
      replace: "case 'snapshot': if (core.role !== 'follower') return;",
      test: 'a candidate that is sent a snapshot by the leader of its term follows it and takes it',
    },
  ],
  'units that move': [
    {
      name: 'former-copy-asked',
      fault: 'A gateway asks its own copy who leads, though the unit has let that copy go.',
      in: 'Directions.#takesPart',
      find: '&& votes(group.raft.membership, this.#self) && this.#isWanted(unit)',
      replace: '',
      test: 'a server whose copy was let go finds the next leader when the last one that it knew falls silent',
    },
    {
      name: 'older-entry-followed',
      fault:
        'A leader that lags behind the registry takes back what a better informed one has done.',
      in: 'consensus/follow',
      find: 'if (follows < current.follows)',
      test: 'a leader that has not heard of a move does not take it back',
    },
  ],
  'disks and servers that stand still': [
    {
      name: 'disk-stall-unseen',
      fault: "A leader's disk hangs and its heartbeats go on: nobody else is elected.",
      in: 'Watchdog.flushStarted',
      find: 'this.#flushSinceMs = nowMs',
      test: 'C140 whose disk stalls gives its groups to the other city server, and takes them back later',
    },
    {
      name: 'standstill-unseen',
      fault: 'A process that stood still leads on as if no time had passed.',
      in: 'Watchdog.tick',
      find: 'nowMs - this.#lastTickMs - this.#tickMs',
      replace: '0',
      test: 'whose process stands still gives its groups away as soon as it goes on',
    },
    {
      name: 'answers-without-log',
      fault: 'A server whose log cannot be written goes on answering as if it could.',
      in: 'Server.#fail',
      find: "this.#state = 'stopped'",
      test: 'a server whose sync failed says nothing more, and asks for its end once',
    },
    {
      name: 'goes-on-without-books',
      fault: 'A server goes on though its books could not be written.',
      in: 'AppliedState.#commit',
      find: 'this.#env.fatal(error)',
      test: 'a server whose books cannot be written asks for its end',
    },
    {
      name: 'commit-before-entries',
      fault:
        'The commit is written before the entries it commits: after a crash the log cannot be read.',
      in: 'Group.collect',
      find: 'if (output.entries.length > 0)',
      replace:
        'if (output.hardState !== null) this.#log.setHardState(this.unit, output.hardState); if (output.entries.length > 0)',
      test: 'entries reach the log before a hard state that commits them',
    },
    {
      name: 'commit-beyond-log',
      fault: 'A replica starts with a commit that its log does not reach.',
      in: 'RaftLog.constructor',
      find: '|| commit > last',
      replace: '',
      test: 'C64 refuses to start with commit',
    },
    {
      name: 'compaction-not-written',
      fault:
        'Where the log starts after a compaction is not written down, and no restart finds it.',
      in: 'Log.compact',
      find: 'this.#addMark(',
      test: 'starts after what was compacted and still knows its term and membership (C128)',
    },
    {
      name: 'wiped-disk-welcome',
      fault:
        'A server whose disk was wiped comes back under its old id, and has forgotten its votes.',
      in: 'KnownDisks.refusalOf',
      find: 'known === disk',
      replace: 'known !== undefined',
      test: 'C142 a peer that comes back with another disk under its old id is refused, for good',
    },
  ],
  'books and their copies': [
    {
      name: 'half-a-commit',
      fault: 'The applied index is not written together with the state that it describes.',
      in: 'BooksWriter.#transaction',
      find: "'ROLLBACK'",
      replace: "'COMMIT'",
      test: 'for an id it has already leaves nothing behind',
      testFile: 'books.test.ts',
    },
    {
      name: 'log-let-go-too-early',
      fault:
        'The log lets entries go that the books hold, but not durably: after a crash they are nowhere.',
      in: 'Compaction.#wanted',
      find: 'neededAtMost), durableIndex)',
      replace: 'neededAtMost))',
      test: 'C127 keeps what the books do not hold durably, though they hold it',
    },
    {
      name: 'copy-unchecked',
      fault: 'Copied books are put in force by their index alone, whatever they hold.',
      in: 'CopyTotals.finish',
      find: 'if (is !== should)',
      test: 'not at all if a row is damaged, lost, doubled, or from elsewhere',
      testFile: 'books.test.ts',
    },
    {
      name: 'half-built-of-another-state',
      fault:
        'A copy goes on from half-built books that are ahead of the state that the leader gives.',
      in: 'CopyReceiver.#opened',
      find: 'if (state.index < copy.rowsIndex)',
      test: 'goes on from its parts when another leads whose books lag',
    },
    {
      name: 'copy-of-several-times',
      fault: 'A snapshot is read from several points in time.',
      in: 'CopyReader.constructor',
      find: "'BEGIN'",
      test: 'as of one index, while both go on folding',
      testFile: 'books.test.ts',
    },
    {
      name: 'copy-pins-nothing',
      fault:
        'The log is cut while a follower installs: it needs the next snapshot, and so on for ever.',
      in: 'CopySender.#close',
      find: 'this.#pins.set(',
      test: 'keeps the log from the copied index on, until the copier had time to go on from there',
    },
    {
      name: 'pins-unheeded',
      fault: 'The log is cut though a copy goes on from there.',
      in: 'Compaction.#wanted',
      find: 'this.#options.pinnedAt() ??',
      replace: '',
      test: 'keeps what a copy of the books goes on from',
    },
  ],
  exports: [
    {
      name: 'tile-unchecked',
      fault:
        "A holder proves a record from a backup without holding its tile against the unit's tree.",
      in: 'checkedTransfer',
      find: 'Buffer.compare(rootOfAll(tile), own.read(1, number, 1)) === 0',
      replace: 'true',
      test: 'is refused if the backup has other records than the log',
    },
    {
      name: 'second-holder-appends',
      fault:
        'A holder loses its replica in the middle of an export, and the next one adds its files.',
      in: 'askHolders',
      find: 'sentBytes > 0',
      replace: 'false',
      test: 'is never short or mixed if a holder loses its replica in the middle',
    },
    {
      name: 'broken-off-unit-left-out',
      fault: 'A unit whose files end early counts as one without anything in the scope.',
      in: 'answerOfOther',
      find: "throw unavailable('its files ended early')",
      replace: 'return null',
      test: 'is never short or mixed if a holder loses its replica in the middle',
    },
  ],
  'the log of epochs': [
    {
      name: 'head-of-one-zone',
      fault: "A unit's head counts once two servers agree, though they stand in one zone.",
      in: 'agreedHeads',
      find: 'new Set(same.map(({ zone }) => zone)).size',
      replace: 'same.length',
      test: 'takes no head from one zone alone',
    },
    {
      name: 'head-of-later-seal',
      fault: 'A store that begins behind a horizon gives its first seal for all epochs before.',
      in: 'sealsOf',
      find: '&& seal.after < epoch',
      replace: '',
      test: 'takes no head of a later seal for an epoch behind the horizon',
    },
  ],
  'bases in backups': [
    {
      name: 'base-without-pendings',
      fault: 'A base lacks its unresolved pending transfers.',
      in: 'inFiles',
      find: 'chunk.rows.length > 0',
      replace: 'chunk.rows.length > 0 && chunk.table !== CopyTable.pendings',
      test: 'leads to the very books of the cluster, and no cut before it is read',
    },
    {
      name: 'base-of-another-seal',
      fault: 'A base is taken though its seal is not the signed one.',
      in: 'checkSeal',
      find: "throw new Error('its seal is not the signed one')",
      replace: 'return',
      test: 'is refused if it is that of another seal',
    },
    {
      name: 'base-opens-accounts',
      fault: 'An account that was closed before the base is open after it.',
      in: 'inFiles',
      find: 'file.push(chunk)',
      replace:
        'file.push(chunk.table !== CopyTable.accounts ? chunk : { ...chunk, rows: chunk.rows.map((word, i) => i % COPY_ROW_WORDS[chunk.table] === 29 ? word & ~(1 << 21) : word) })',
      test: 'keeps closed accounts, holds and notes, and begins the backup of the restored cluster',
    },
  ],
  'the loss of a city': CITY_TEST_BUGS,
});
