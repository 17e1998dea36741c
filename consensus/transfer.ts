/**
 * Leadership transfer: brings the transferee's log up to date, then sends it TimeoutNow (Raft
 * thesis, 3.10).
 */
import { isVoter, progressOf, type RaftCore } from './core.ts';
import { sendAppend } from './replication.ts';
import type { RaftRefusal, ServerId } from './types.ts';

/**
 * Starts a leadership transfer, replacing any that is in progress. A transfer to this leader itself
 * cancels it. Naming the same transferee again doesn't extend the timeout.
 */
export function startTransfer(core: RaftCore, to: ServerId): RaftRefusal | undefined {
  if (core.role !== 'leader') return { refused: 'not_leader', leader: core.leader };
  if (to === core.self) {
    core.transferee = 0;
    return undefined;
  }
  if (!isVoter(core, to) || core.transferee === to) return undefined;
  core.transferee = to;
  core.transferElapsed = 0;
  const progress = progressOf(core, to);
  if (progress === undefined) return undefined;
  if (progress.match === core.log.lastIndex()) sendTimeoutNow(core);
  else {
    progress.paused = false;
    sendAppend(core, progress, true);
  }
  return undefined;
}

export function transferWhenCaughtUp(core: RaftCore, from: ServerId): void {
  if (core.role !== 'leader' || core.transferee === 0 || core.transferee !== from) return;
  if (progressOf(core, from)?.match === core.log.lastIndex()) sendTimeoutNow(core);
}

/**
 * Advances the timer of a leadership transfer. On timeout the leader abandons it, and accepts
 * proposals again.
 */
export function tickTransfer(core: RaftCore): void {
  if (core.transferee === 0) return;
  core.transferElapsed++;
  if (core.transferElapsed >= core.config.candidacyTicksMin) core.transferee = 0;
}

function sendTimeoutNow(core: RaftCore): void {
  core.sendNow.push({ type: 'timeoutNow', from: core.self, to: core.transferee, term: core.term });
}
