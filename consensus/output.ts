/** Collects a replica's pending work into one `RaftOutput`, like etcd's `Ready`. */
import type { RaftCore } from './core.ts';
import { readRoundDue, startReadRound } from './reads.ts';
import { endRecovery } from './recover.ts';
import { broadcastHeartbeat } from './replication.ts';
import { type Entry, EntryKind, type RaftOutput } from './types.ts';

const NONE: readonly never[] = Object.freeze([]);

export function hasOutput(core: RaftCore): boolean {
  return (
    core.sendNow.length > 0 ||
    core.sendAfterDurable.length > 0 ||
    core.snapshot !== null ||
    core.recovered ||
    core.log.hasUnwritten() ||
    core.log.hasCommitted() ||
    core.reads.length > 0 ||
    core.readsDropped.length > 0 ||
    hardStateChanged(core) ||
    readRoundDue(core)
  );
}

export function takeOutput(core: RaftCore): RaftOutput {
  const { log } = core;
  endRecovery(core);
  if (readRoundDue(core)) {
    startReadRound(core);
    if (core.readRounds.length > 0) broadcastHeartbeat(core);
  }
  const entries: readonly Entry[] = log.hasUnwritten() ? log.takeUnwritten() : NONE;
  if (entries.length > 0 && core.role === 'leader') ackOwnWrite(core);
  const { snapshot, recovered } = core;
  core.snapshot = null;
  core.recovered = false;
  const mustSync =
    snapshot !== null ||
    entries.length > 0 ||
    core.term !== core.saved.term ||
    core.vote !== core.saved.vote;
  const hardState = hardStateChanged(core)
    ? { term: core.term, vote: core.vote, commit: log.commit }
    : null;
  if (hardState !== null) core.saved = hardState;
  const committed = log.takeCommitted();
  freeUncommitted(core, committed);
  const { sendNow, sendAfterDurable, reads, readsDropped } = core;
  // An output without entries may need a write too: a truncation voids earlier writes, and then
  // this one is the first to prove the log durable.
  const writes =
    snapshot !== null || entries.length > 0 || hardState !== null || sendAfterDurable.length > 0;
  const durable = writes && log.hasUnstable() ? log.beginWrite(core.term) : null;
  if (sendNow.length > 0) core.sendNow = [];
  if (sendAfterDurable.length > 0) core.sendAfterDurable = [];
  if (reads.length > 0) core.reads = [];
  if (readsDropped.length > 0) core.readsDropped = [];
  return {
    sendNow: sendNow.length > 0 ? sendNow : NONE,
    snapshot,
    entries,
    hardState,
    mustSync,
    durable,
    sendAfterDurable: sendAfterDurable.length > 0 ? sendAfterDurable : NONE,
    committed,
    reads: reads.length > 0 ? reads : NONE,
    readsDropped: readsDropped.length > 0 ? readsDropped : NONE,
    recovered,
  };
}

/**
 * Queues the leader's ack to itself. Its own log counts towards the quorum like a peer's: only once
 * it is durable, and only in this term.
 */
function ackOwnWrite(core: RaftCore): void {
  core.sendAfterDurable.push({
    type: 'appendReply',
    from: core.self,
    to: core.self,
    term: core.term,
    index: core.log.lastIndex(),
    rejected: false,
    hintIndex: 0,
    hintTerm: 0,
  });
}

function hardStateChanged({ term, vote, saved, log }: RaftCore): boolean {
  return term !== saved.term || vote !== saved.vote || log.commit !== saved.commit;
}

function freeUncommitted(core: RaftCore, committed: readonly Entry[]): void {
  if (core.role !== 'leader') return;
  // Only commands of this term were counted when they were proposed.
  for (const { term, kind, payload } of committed)
    if (term === core.term && kind === EntryKind.command)
      core.uncommittedBytes -= payload.byteLength;
}
