import { performance } from 'node:perf_hooks';
import { z } from 'zod';
import type { ServerId } from '../../../consensus/types.ts';
import { type HistorySummary, isAcceptable } from '../../core/history/history-guard.ts';
import type { Lane } from '../../core/peers/messages.ts';
import type { Server } from '../../core/server/server.ts';
import { parseOrNull } from '../../system/files/atomic-file.ts';
import {
  type HelloRefusal,
  otherDiskRefusal,
  type PeerHello,
  type PeerWelcome,
} from './handshake.ts';
import { SERVER_HISTORY } from './history-file.ts';
import { DUPLICATE_HOLD_MS } from './limits.ts';

const COUNT = z.int().min(0);
const POSITION = z.object({ index: COUNT, term: COUNT, checksum: COUNT.nullable() });
const SUMMARY = SERVER_HISTORY.extend({
  sightings: z.array(z.object({ server: COUNT, epochs: z.array(COUNT), logEnd: COUNT })),
  tips: z.array(
    z.object({
      unit: COUNT,
      term: COUNT,
      hearsLeader: z.boolean(),
      commit: POSITION,
      end: POSITION,
      lastRowNs: z.string().regex(/^\d{1,19}$/),
    }),
  ),
});
const ANSWER = z.object({
  summary: SUMMARY,
  findings: z.object({
    isRolledBack: z.boolean(),
    isDuplicate: z.boolean(),
    divergedUnit: COUNT.nullable(),
    tailConflictUnit: COUNT.nullable(),
  }),
});

export interface HistoryHandshakeOptions {
  readonly self: ServerId;
  readonly core: () => Pick<Server, 'history' | 'logEnd'>;
  /** Called when a peer has seen a later state of this server. The process must exit. */
  readonly onRolledBack: (by: ServerId) => void;
  /** Called when an accepted peer turns out to be rolled back. Its streams must be closed. */
  readonly onRevoked: (peer: ServerId) => void;
}

/**
 * The response to the history in a hello: the welcome's field `history`, and whether the stream may
 * carry messages. Release 0.5.0 can't read that field, and gets a refusal instead.
 */
export type HistoryAnswer =
  { readonly history: string; readonly isAccepted: boolean } | HelloRefusal;

/** Carries the core's history checks (`core/history/`) in the handshake, as JSON. */
export class HistoryHandshake {
  readonly #options: HistoryHandshakeOptions;
  #duplicateUntilMs = 0;

  constructor(options: HistoryHandshakeOptions) {
    this.#options = options;
  }

  /** Whether a peer has lately reported that another process with this server's id is running. */
  get isDuplicate(): boolean {
    return performance.now() < this.#duplicateUntilMs;
  }

  /** Returns the field `history` of this server's hello. */
  summary(lane: Lane): string {
    const { history, logEnd } = this.#options.core();
    return JSON.stringify(history.summary(logEndFor(lane, logEnd)));
  }

  /** `hasOtherProcess` says whether another process of that peer still has a stream open. */
  answer(hello: PeerHello, hasOtherProcess: boolean): HistoryAnswer {
    const core = this.#options.core();
    const { serverId: peer } = hello;
    const summary = parseOrNull(SUMMARY, hello.history ?? '');
    const findings = core.history.checkCaller(
      peer,
      summary ?? this.#summaryOfOldRelease(hello),
      hasOtherProcess,
    );
    const isAccepted = isAcceptable(findings);
    if (summary !== null || isAccepted)
      return {
        history: JSON.stringify({ summary: core.history.summary(0), findings }),
        isAccepted,
      };
    if (findings.divergedUnit !== null)
      return { text: divergedText(this.#options.self, peer, findings.divergedUnit) };
    if (findings.isRolledBack) return otherDiskRefusal(rolledBackText(peer));
    return { text: duplicateText(peer) };
  }

  /** Returns why the stream that got this welcome must not be used, or null if it may. */
  refusalOf({ serverId: peer, history }: PeerWelcome): string | null {
    const answer = parseOrNull(ANSWER, history ?? '');
    if (answer === null) return null;
    const { self, core, onRolledBack, onRevoked } = this.#options;
    const guard = core().history;
    switch (guard.checkCallee(peer, answer.summary, answer.findings)) {
      case 'accepted':
        for (const revoked of guard.takeRevoked()) onRevoked(revoked);
        return null;
      case 'diverged':
        return divergedText(self, peer, guard.diverged.get(peer)!);
      case 'peerRolledBack':
        return rolledBackText(peer);
      case 'selfRolledBack':
        onRolledBack(peer);
        return rolledBackText(self);
      case 'duplicate':
        this.#duplicateUntilMs = performance.now() + DUPLICATE_HOLD_MS;
        return duplicateText(self);
    }
  }

  /** Returns the summary of a server of release 0.5.0, whose hello has only a log position. */
  #summaryOfOldRelease({ serverId, epoch, lane, logEnd }: PeerHello): HistorySummary {
    const isSeen = this.#options.core().history.histories.get(serverId)?.epoch === epoch;
    return {
      epoch,
      incarnations: [],
      logEnd: isSeen ? logEndFor(lane, logEnd) : logEnd,
      tips: [],
      sightings: [],
    };
  }
}

/**
 * Returns the log position to present on a stream. Heartbeats travel on the control stream, so they
 * may overtake the bulk stream's hello with a later position.
 */
function logEndFor(lane: Lane, logEnd: number): number {
  return lane === 'control' ? logEnd : 0;
}

function divergedText(self: ServerId, peer: ServerId, unit: number): string {
  const where = unit === 0 ? 'the registry' : `unit ${unit}`;
  return (
    `history_diverged: servers ${self} and ${peer} have conflicting entries in ${where}, so acknowledged transfers may be lost. ` +
    "The server in quarantine, which knows no leader, still has those transfers: stop it, run 'evenkeel salvage' on its data folder, and then 'evenkeel member replace --keep-data'"
  );
}

function rolledBackText(id: ServerId): string {
  return `rolled back: server ${id} lacks state that it had before, so its data folder is a clone or a restored snapshot. If it is a clone, switch it off. Otherwise run 'evenkeel member replace ${id} --keep-data'`;
}

function duplicateText(id: ServerId): string {
  return `duplicate server: another process is running as server ${id}; switch off the clone`;
}
