import { allOf, type SwarmBug } from './bug.ts';
import { BOOKS_SWARM_BUGS } from './bugs-of-books.ts';
import { CITY_SWARM_BUGS } from './bugs-of-cities.ts';
import { HORIZON_SWARM_BUGS } from './bugs-of-horizons.ts';
import { NOTE_SWARM_BUGS } from './bugs-of-notes.ts';

/**
 * A tired engineer could write any of these. Each needs a situation or a check that no other one
 * needs.
 */
export const SWARM_BUGS = allOf<SwarmBug>({
  'election and votes': [
    {
      name: 'longest-log-wins',
      fault: 'The longer log counts as up to date, though its last entries are of an older term.',
      in: 'isUpToDate',
      find: 'term > ownTerm || (term === ownTerm && index >= ownIndex)',
      replace: 'index > ownIndex || (index === ownIndex && term >= ownTerm)',
    },
    {
      name: 'two-votes',
      fault: 'Who knows no leader yet votes for everybody who asks in the same term.',
      in: 'handleVoteRequest',
      find: 'core.vote === 0 &&',
      replace: '',
      quick: true,
    },
    {
      name: 'vote-before-sync',
      fault: 'The reply to a vote leaves before the vote is on disk.',
      in: 'handleVoteRequest',
      find: "core.sendAfterDurable.push({ type: 'voteReply'",
      replace: "core.sendNow.push({ type: 'voteReply'",
    },
    {
      name: 'votes-anywhere',
      fault: 'Voters are chosen without a look at how many of them stand in one zone.',
      in: 'zoneSafeVoters',
      find: 'Math.min(most, perZoneMax)',
      replace: 'perZoneMax',
      firstSeed: 121,
    },
    {
      name: 'busy-is-stalled',
      fault: 'A server that is busy takes its disk for a slow one, and gives away what it leads.',
      in: 'Watchdog.tick',
      find: 'lateMs > 0 &&',
      replace: 'loopStalled &&',
    },
  ],
  'units that move': [
    {
      name: 'hint-stays',
      fault: 'A gateway keeps the hint to a server that is gone, or that knows of no leader.',
      in: 'LeaderLookup.forget',
      find: 'this.#hinted = 0',
      firstSeed: 17,
      quick: true,
    },
    {
      name: 'leaves-before-level',
      fault: 'The old server gives its vote to the new one before that has caught up.',
      in: 'nextPlacedMembers',
      find: '&& without(view.voters, voters).every(view.isCaughtUp)',
      replace: '',
      firstSeed: 3_787,
      quick: true,
    },
    {
      name: 'both-vote',
      fault:
        'The new server gets a vote of its own first, and the old one of its zone leaves later.',
      in: 'nextPlacedMembers',
      find: '? view.voters : voters',
      replace:
        '? [...new Set([...view.voters, ...(without(view.voters, voters).length > 0 ? voters : [])])] : voters',
      firstSeed: 408,
      quick: true,
    },
    {
      name: 'deleted-forgets',
      fault: 'A server that deletes its copy forgets how far the log went.',
      in: 'Log.empty',
      find: 'unit.empty()',
      replace: "unit.empty(); if (unit.copy === 'deleted') unit.held = unit.end",
      firstSeed: 408,
      quick: true,
    },
    {
      name: 'city-before-level',
      fault: 'Commits need two cities at once, though the second one is far behind.',
      in: 'MembershipReconciler.#nextRule',
      find: 'voters, isCaughtUp, this.#known.siteOf',
      replace: 'voters, () => true, this.#known.siteOf',
      firstSeed: 23_910,
      quick: true,
    },
  ],
  'log repair and truncation': [
    {
      name: 'conflicts-stay',
      fault: 'An entry that is there stays, though the leader has another one in its place.',
      in: 'RaftLog.merge',
      find: 'this.matches(entry.index, entry.term)',
      replace: 'entry.index <= this.lastIndex()',
    },
    {
      name: 'places-stay',
      fault:
        'Entries are cut off, but their places on the disk are not forgotten: what replaces them counts as following them.',
      in: 'UnitLog.#truncate',
      find: 'this.#positions.truncate(',
    },
    {
      name: 'acks-the-skipped',
      fault:
        'An append that begins below the commit is passed over, and acknowledged as if it had been taken.',
      in: 'handleAppend',
      find: 'message.from, log.commit',
      replace: 'message.from, message.prevIndex + message.entries.length',
    },
    {
      name: 'stale-cache',
      fault:
        'Entries that were cut off stay in the cache of recent ones, and push all others aside.',
      in: 'UnitLog.#truncate',
      find: 'this.#recent.dropNewest(',
    },
    {
      name: 'commit-past-match',
      fault: 'Heartbeats carry a commit that the log of a follower need not reach.',
      in: 'broadcastHeartbeat',
      find: 'Math.min(progress.match, core.log.commit)',
      replace: 'core.log.commit',
      quick: true,
    },
  ],
  'sync order': [
    {
      name: 'overtakes-flush',
      fault: 'What needs no sync itself is said at once, though it rests on a flush under way.',
      in: 'RaftGroup.#runOrDefer',
      find: '&& this.#unflushed === 0',
      replace: '',
      quick: true,
    },
    {
      name: 'failed-sync-ignored',
      fault: 'After a failed sync the server says what had waited for it.',
      in: 'LogFlusher.start',
      find: 'if (error !== null)',
    },
    {
      name: 'compacts-the-unsynced',
      fault: 'The log lets entries go that the books hold, but not durably.',
      in: 'LogCompactor.tick',
      find: 'this.#syncing = true',
      replace: 'return this.#compact(this.#wanted(this.#options.books.index()))',
    },
    {
      name: 'applies-the-unsynced',
      fault: 'Entries are applied, and come into the books, before they are on the own disk.',
      in: 'RaftLog.durableIndex',
      find: 'this.#offset - 1',
      replace: 'this.lastIndex()',
    },
    {
      name: 'leaves-memory-early',
      fault: 'Rows leave memory when they are given to the books, not when these hold them.',
      in: 'AppliedState.writeBatch',
      find: 'this.#isWritingBack = true;',
      replace: 'this.#isWritingBack = true; machine.writtenBack(writeBatch.throughIndex);',
      quick: true,
    },
  ],
  crossings: [
    {
      name: 'decision-not-remembered',
      fault: 'A repeated Decide is decided again.',
      in: 'decideCrossing',
      find: 'if (decidedAt >= 0)',
      quick: true,
    },
    {
      name: 'late-prepare',
      fault: 'A Decide that comes after its crossing is finished and forgotten is decided anew.',
      in: 'decideCrossing',
      find: 'if (sequence <= channel.forgottenThrough)',
    },
    {
      name: 'decisions-lost-at-start',
      fault: 'A far unit that starts anew has forgotten what it decided.',
      in: 'Channels.load',
      find: 'setDecision(',
    },
    {
      name: 'answer-repeated-without-amount',
      fault: 'Who repeats a question for the other side’s balance is told that nothing was booked.',
      in: 'repeatDecision',
      find: 'channel.amounts.get(sequence) ??',
      replace: '',
    },
    {
      name: 'kept-amount-booked',
      fault:
        'Of a transfer that balances both sides the first unit books what it has kept, though the other one had less.',
      in: 'bookEarmarked',
      find: 'copy(amount, 0, draft, W.amount)',
      quick: true,
    },
    {
      name: 'double-complete',
      fault: 'A crossing that is complete can still be found, and be completed again.',
      in: 'Channels.close',
      find: 'channel.open.remove(',
    },
    {
      name: 'finished-too-far',
      fault: 'The far unit is told that crossings are finished which are still open.',
      in: 'finishedThrough',
      find: 'Math.min(channel.open.first - 1, channel.lastSequence)',
      replace: 'channel.lastSequence',
    },
    {
      name: 'successor-does-not-drive',
      fault: 'A new leader leaves the crossings alone that its predecessor opened.',
      in: 'Crossings.start',
      find: 'this.#queue(',
    },
    {
      name: 'open-is-booked',
      fault: 'Whoever repeats a transfer whose crossing is open is told that it is booked.',
      in: 'statusOfExisting',
      find: 'idStatus === IdStatus.open) return InternalStatus.in_flight',
      replace: 'idStatus === IdStatus.open) return TransferStatus.exists',
    },
    {
      name: 'exists-before-the-money',
      fault: 'A member that is resent alone gets `exists` while the first unit has its chain open.',
      in: 'mayBePremature',
      find: 'isFlagged ||',
      replace: '',
      resends: true,
    },
    {
      name: 'answer-without-epoch',
      fault: 'A home unit posts what a far unit of a later epoch has booked, and seals later.',
      in: 'completeOf',
      find: 'results[at + ResultWord.epoch]!',
      replace: '0',
    },
  ],
  'pending transfers over units': [
    {
      name: 'stamps-by-own-clock',
      fault: "A leader stamps entries and expires holds by its own clock, not by a majority's.",
      in: 'UnitLeader.#nextTimestamp',
      find: 'this.#options.majorityClock.reachedNs(voterSetsOf(this.#group.raft.membership))',
      replace: 'this.#env.clock.wallNs()',
    },
    {
      name: 'far-unit-expires-by-itself',
      fault: 'The far unit of a pending transfer lets it expire by its own clock too.',
      in: 'recordPendingSide',
      find: '&& isHome',
      replace: '',
      quick: true,
    },
    {
      name: 'expiry-not-told',
      fault: 'The far unit hears of an expiry only once another leader has taken over.',
      in: 'Crossings.applied',
      find: 'this.#opened(',
      replace: 'if (kind !== SubBatchKind.expire) this.#opened(',
    },
    {
      name: 'end-not-waited-for',
      fault:
        'Who asks for the end of a pending transfer is told of one that the far unit does not show.',
      in: 'statusAcrossUnits',
      find: 'InternalStatus.in_flight',
      replace: 'OK',
      quick: true,
    },
    {
      name: 'expires-under-chain',
      fault: 'A pending transfer expires though an open chain is to end it.',
      in: 'expirePending',
      find: 'if (state.resolving.has(',
    },
    {
      name: 'ended-by-two-chains',
      fault: 'Two chains that come from different units both end the same pending transfer.',
      in: 'tryResolve',
      find: 'if (state.resolving.has(',
    },
  ],
  'chains over units': [
    {
      name: 'chain-decided-half-way',
      fault:
        'The second unit of a chain books its part at once and answers, though a third one was to be asked.',
      in: 'prepareChain',
      find: 'nextUnit(state, members)',
      replace: 'requester === null ? nextUnit(state, members) : NO_UNIT',
    },
    {
      name: 'chain-not-held',
      fault:
        'What a chain is to bring an account does not count against its limit until the chain is booked.',
      in: 'changeSide',
      find: 'counts[at + E.newSides]! += sign; earmarks.move(at + side.lowers, sign, words, amount)',
      replace:
        'counts[at + E.newSides]! += sign; if (isDebit || kind !== CrossingKind.chain) earmarks.move(at + side.lowers, sign, words, amount)',
      plans: 'contended',
    },
    {
      name: 'chain-let-go-at-start',
      fault:
        'After a restart a unit knows neither the ids of its open chains over units nor what it keeps for them.',
      in: 'loadState',
      find: 'addEarmark(state, slot)',
    },
    {
      name: 'chain-refused-in-part',
      fault: 'Of a chain that a unit refuses the others are only told which member has failed.',
      in: 'outcomeOf',
      find: 'if (!isOwn) return LINKED_EVENT_FAILED',
      replace: 'if (!isOwn) return CREATED',
      quick: true,
    },
    {
      name: 'chain-answer-not-kept',
      fault: 'A unit between others does not keep what has become of a chain: nobody is told.',
      in: 'completeCrossing',
      find: 'recordDecision(',
    },
    {
      name: 'coming-account-created',
      fault: 'Who asks for an account that an open chain is to create gets it at once.',
      in: 'createOwned',
      find: 'if (state.claimedAccounts.has(',
      quick: true,
    },
    {
      name: 'refused-accounts-created',
      fault:
        'A unit that waited for the others creates its accounts though one of them has refused the chain.',
      in: 'settleAccount',
      find: 'if (decided !== CREATED)',
      quick: true,
    },
    {
      name: 'spread-account-in-one-unit',
      fault: 'Of a spread account in a chain only the unit of its own slot gets a part.',
      in: 'isForUnit',
      find: 'isSpreadId(record, at + W.id) ||',
      replace: '',
      quick: true,
    },
  ],
  'one serial order': [
    {
      name: 'refused-for-earmarked-money',
      fault: 'Money that an open crossing has earmarked counts as spent, though that may yet fail.',
      in: 'statusOfAccounts',
      find: 'return InternalStatus.undecided',
      replace:
        'return (state.prepares || state.chain.open) && debit !== NO_ACCOUNT && !state.accounts.isClearing(debit) && flags === 0 && earmarks.count(debit, 0) > 0 ? TransferStatus.exceeds_credits : InternalStatus.undecided',
      plans: 'contended',
    },
    {
      name: 'sweep-does-not-wait',
      fault: 'A sweep takes its amount while an open crossing may still change the balance.',
      in: 'isUndecided',
      find: 'if (capped(least, wanted) !== capped(most, wanted))',
      plans: 'contended',
    },
    {
      name: 'closing-does-not-wait',
      fault: 'An account is closed while an open crossing may still pay into it or out of it.',
      in: 'isUndecided',
      find: 'if (hasAny(flags, side.closing) && !isQuiet)',
      plans: 'contended',
    },
    {
      name: 'swept-account-not-pinned',
      fault:
        'Money comes into an account whose sweep is under way, so opposite sweeps miss each other.',
      in: 'isUndecided',
      find: 'if (count(E.sweeps) > 0 && amount',
      plans: 'contended',
    },
    {
      name: 'request-out-of-order',
      fault: 'An event does not wait for what earlier ones of its request bring from other units.',
      in: 'RequestOrder.add',
      find: 'debit | (credit << 16)',
      replace: '0',
      plans: 'contended',
    },
    {
      name: 'crossing-shows-as-pending',
      fault: 'A crossing is reserved by a row, so that reads show money of a transfer that fails.',
      in: 'prepareCrossing',
      find: 'state.isSerializable || isEarmarked(words, at)',
      replace: 'isEarmarked(words, at)',
      plans: 'contended',
    },
    {
      name: 'open-id-exists',
      fault:
        'An id that is only open in the far unit counts as taken, so two transfers refuse each other.',
      in: 'crossings/outcomeOf',
      find: 'if (idStatus === IdStatus.open && state.isSerializable)',
      plans: 'contended',
    },
    {
      name: 'first-unit-names-the-reason',
      fault: 'A unit refuses a chain for its own reason, though another unit has an earlier one.',
      in: 'statusToReport',
      find: '!mayConfirm || isFirstFailure(state, members, member, status)',
      replace: '!mayConfirm || isFirstFailure(state, members, member, status) || members.count > 1',
      plans: 'contended',
    },
    {
      name: 'sweep-starves',
      fault: 'Who has to wait gets no turn, so a sweep of a busy account does not end.',
      in: 'waitsOn',
      find: 'priorities.claim(',
      firstSeed: 39,
    },
  ],
  'reads of one moment': [
    {
      name: 'open-crossing-is-quiet',
      fault:
        'A consistent read takes an account with an open crossing for quiet, and shows one side.',
      in: 'areQuiet',
      find: '&& !machine.hasOpenCrossing(handle)',
      replace: '',
      plans: 'contended',
    },
    {
      name: 'late-post-left-out',
      fault:
        'A consistent read shows a post or void in the unit that has decided it, and not in the other.',
      in: 'UnitView.hasLateRow',
      find: 'isTransfer(row) &&',
      replace: 'isTransfer(row) && row[TransferWord.pendingId] === 0 &&',
      plans: 'contended',
    },
    {
      name: 'look-up-without-a-cut',
      fault: 'A consistent look-up finds whatever each unit has by then, and so half of a chain.',
      in: 'ConsistentRead.constructor',
      find: 'if (accountIds === null) this.#takeCut()',
      replace:
        'if (accountIds === null) read(context, (error, words) => { this.cancel(); done(error, words); })',
      plans: 'contended',
    },
    {
      name: 'cut-without-decisions',
      fault:
        'A consistent read leaves out the sides that are booked after its cut, so its total never was.',
      in: 'consistentCut',
      find: 'if (has(decision))',
      plans: 'contended',
    },
    {
      name: 'far-side-not-found',
      fault: 'A look-up misses a transfer that the statement of its credit account lists.',
      in: 'AgreedTransferLookup.#ask',
      find: 'sides.find((side) => isAheadOfHome(side, sides))?.row',
      replace: 'sides.find(() => false)?.row',
      firstSeed: 94,
    },
    {
      name: 'last-answer-wins',
      fault: 'Of two transfers with one id a look-up gives that of the unit which answers last.',
      in: 'findSides',
      find: 'sidesIn(units, replies, ids, count)',
      replace:
        'sidesIn(units, replies, ids, count).map((sides) => sides.some((side) => side.unit === unit && !isFar(side.row)) ? sides.filter((side) => side.unit === unit || isFar(side.row)) : sides)',
      plans: 'contended',
    },
  ],
  'ids and expiry': [
    {
      name: 'last-id-is-greatest',
      fault: 'The last id that left memory is taken for the greatest: older ones count as new.',
      in: 'EvictedIds.add',
      find: 'else this.#gaps.split(id, at)',
      replace: 'else copy(id, at, this.#max, 0)',
      quick: true,
    },
    {
      name: 'burnt-in-books-is-new',
      fault: 'A burnt id that has left memory is free again.',
      in: 'KnownIds.#locateInBooks',
      find: 'return IdStatus.failed',
      replace: 'return IdStatus.none',
    },
    {
      name: 'index-loses-ids',
      fault: 'Where an id is taken out of the index others beside it are not found any more.',
      in: 'closeHole',
      find: '>= ((probe - hole)',
      replace: '> ((probe - hole)',
      quick: true,
    },
    {
      name: 'resolved-twice',
      fault: 'What became of a pending transfer is forgotten once that has left memory.',
      in: 'KnownIds.stateOf',
      find: 'PendingState.pending : (stored as PendingState)',
      replace: '(stored as PendingState) : PendingState.pending',
      quick: true,
    },
    {
      name: 'posts-after-deadline',
      fault:
        'A pending transfer is posted after its deadline, while its expiry is not applied yet.',
      in: 'statusOfTime',
      find: 'isLate ? S.pending_transfer_expired : OK',
      replace: 'OK',
    },
    {
      name: 'expiry-stuck',
      fault: 'A leader that lost office with an expiry under way never expires anything again.',
      in: 'Expiry.drive',
      find: '() => { this.#underWay = false',
      replace: '(_, results) => { if (results.length > 0) this.#underWay = false',
    },
    {
      name: 'deadlines-lost-at-start',
      fault: 'A server that starts anew knows of no deadline that its books hold.',
      in: 'loadState',
      find: 'loadTimeouts(',
    },
    {
      name: 'repeated-is-new',
      fault: 'A leader does what it is asked for again although it has it under way.',
      in: 'UnansweredRequests.begin',
      find: 'if (requester.requests.has(ref)) return null',
      replace: 'if (requester.requests.has(ref)) return { isCancelled: false }',
    },
  ],
  'audit log': [
    {
      name: 'events-of-some-commits',
      fault: 'Only every other commit of the books keeps what leaves no transfer row.',
      in: 'AppliedState.#commit',
      find: '...writeBatch, membership:',
      replace:
        '...writeBatch, ...(writeBatch.afterIndex % 2 === 0 ? {} : { events: writeBatch.events.slice(0, 0) }), membership:',
      quick: true,
    },
    {
      name: 'events-of-undone-chains',
      fault: 'A chain that is undone leaves its events.',
      in: 'ChainUndoLog.undo',
      find: 'state.events.truncate(',
      quick: true,
    },
    {
      name: 'refusals-at-the-time-of-the-start',
      fault: 'After a start events are put before all rows, until there is a new row.',
      in: 'loadState',
      find: 'state.lastRowHi =',
    },
    {
      name: 'remainder-untold',
      fault: 'What a post gives back is told in its home unit alone.',
      in: 'followDebitUnit',
      find: 'recordRemainder(',
      quick: true,
    },
    {
      name: 'account-of-chain-not-told',
      fault:
        'Auditors are not told of an account that a unit has created after it waited for others.',
      in: 'settleAccount',
      find: 'recordAccount(',
      quick: true,
    },
  ],
  'the loss of a city': CITY_SWARM_BUGS,
  'notes and blocks': NOTE_SWARM_BUGS,
  horizons: HORIZON_SWARM_BUGS,
  'the storage engine': BOOKS_SWARM_BUGS,
});
