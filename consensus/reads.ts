/**
 * Linearizable reads by ReadIndex, as in the Raft thesis (6.4), without leases: the leader records
 * its commit index, has a quorum confirm by a later heartbeat that it still leads, and only then
 * returns the index.
 *
 * The heartbeat rounds are numbered, and each confirms all earlier ones. So reads count a quorum in
 * the same way as commits.
 */
import { commitTo, ownTermCommitted, progressOf, type RaftCore, type ReadRequest } from './core.ts';
import { quorumReached } from './quorum.ts';
import type { HeartbeatReply, RaftRefusal, ReadIndex, ReadIndexReply } from './types.ts';

/**
 * The maximum number of ReadIndex rounds in flight. Reads that arrive meanwhile share the next
 * round.
 */
const ROUNDS_MAX = 4;

export function requestRead(core: RaftCore, context: number): RaftRefusal | undefined {
  if (core.role === 'leader') {
    core.readsQueued.push({ from: core.self, context });
    return undefined;
  }
  if (core.leader === 0) return { refused: 'not_leader', leader: 0 };
  core.readsForwarded.push({ context, deadline: core.ticks + core.config.candidacyTicksMax });
  core.sendNow.push({ type: 'read', from: core.self, to: core.leader, term: core.term, context });
  return undefined;
}

/**
 * Queues a read that a follower has forwarded. A replica that is not the leader ignores it: the
 * follower will notice the new leader or time out.
 */
export function handleRead(core: RaftCore, message: ReadIndex): void {
  if (core.role === 'leader')
    core.readsQueued.push({ from: message.from, context: message.context });
}

export function handleReadReply(core: RaftCore, message: ReadIndexReply): void {
  const at = core.readsForwarded.findIndex((read) => read.context === message.context);
  // The read was dropped meanwhile, or this reply is a duplicate.
  if (at < 0) return;
  core.readsForwarded.splice(at, 1);
  core.reads.push({ context: message.context, index: message.index });
  // The index is committed, which this replica might otherwise learn only from the next heartbeat.
  commitTo(core, Math.min(message.index, core.matched));
}

/**
 * Whether a ReadIndex round should start for the queued reads. A new leader postpones them until it
 * has committed an entry of its own term.
 */
export function readRoundDue(core: RaftCore): boolean {
  return (
    core.readsQueued.length > 0 && core.readRounds.length < ROUNDS_MAX && ownTermCommitted(core)
  );
}

/**
 * Starts a ReadIndex round for all queued reads. The caller must then broadcast a heartbeat, which
 * carries the round's number.
 */
export function startReadRound(core: RaftCore): void {
  core.readRound++;
  core.readRounds.push({
    round: core.readRound,
    index: core.log.commit,
    requests: core.readsQueued,
  });
  core.readsQueued = [];
  // A single voter is a quorum by itself.
  confirmReadRounds(core);
}

/**
 * Returns the ReadIndex round number for heartbeats: the latest while any round is unconfirmed,
 * otherwise 0.
 */
export function openReadRound(core: RaftCore): number {
  return core.readRounds.length > 0 ? core.readRound : 0;
}

export function handleReadAck(core: RaftCore, message: HeartbeatReply): void {
  const progress = progressOf(core, message.from);
  if (progress === undefined || message.readContext <= progress.readAck) return;
  progress.readAck = message.readContext;
  confirmReadRounds(core);
}

function confirmReadRounds(core: RaftCore): void {
  if (core.readRounds.length === 0) return;
  const confirmed = quorumReached(core.voterSets, (id) =>
    id === core.self ? core.readRound : (progressOf(core, id)?.readAck ?? 0),
  );
  for (
    let round = core.readRounds[0];
    round !== undefined && round.round <= confirmed;
    round = core.readRounds[0]
  ) {
    core.readRounds.shift();
    for (const request of round.requests) reply(core, request, round.index);
  }
}

function reply(core: RaftCore, request: ReadRequest, index: number): void {
  const { from, context } = request;
  if (from === core.self) core.reads.push({ context, index });
  else
    core.sendNow.push({
      type: 'readReply',
      from: core.self,
      to: from,
      term: core.term,
      context,
      index,
    });
}

/** Drops all unconfirmed reads of a leader that steps down, because it must never answer them. */
export function dropLeaderReads(core: RaftCore): void {
  for (const round of core.readRounds) dropOwn(core, round.requests);
  dropOwn(core, core.readsQueued);
  core.readRounds = [];
  core.readsQueued = [];
}

function dropOwn(core: RaftCore, requests: readonly ReadRequest[]): void {
  for (const request of requests)
    if (request.from === core.self) core.readsDropped.push(request.context);
}

/** Drops the reads that were forwarded to a leader which no longer leads. */
export function dropForwardedReads(core: RaftCore): void {
  for (const read of core.readsForwarded) core.readsDropped.push(read.context);
  core.readsForwarded = [];
}

/**
 * Drops forwarded reads whose deadline has passed, because the request or its reply may be lost.
 * The caller then retries, and memory stays bounded.
 */
export function expireForwardedReads(core: RaftCore): void {
  for (
    let read = core.readsForwarded[0];
    read !== undefined && read.deadline <= core.ticks;
    read = core.readsForwarded[0]
  ) {
    core.readsForwarded.shift();
    core.readsDropped.push(read.context);
  }
}
