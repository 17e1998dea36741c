import { type Entry, EntryKind } from '../../consensus/types.ts';
import { readEntry } from '../../ledger/entry.ts';
import { EntryUnpacker } from '../../ledger/packed-entry.ts';
import type { PeerMessage } from '../../server/core/peers/messages.ts';
import { REGISTRY_UNIT } from '../../server/core/topology.ts';
import type { SimCosts } from './costs.ts';
import { frameBytes } from './frame-size.ts';

/**
 * The last entry that a server has sent as leader, by unit, so that each entry is charged only
 * once.
 */
export type LedEntries = Map<number, { readonly term: number; readonly index: number }>;

/**
 * Counts the work of a simulated server's main thread in one round, from its visible inputs and
 * outputs, in order to compute the CPU time.
 */
export class RoundWork {
  iterations = 0;
  tickUnits = 0;
  frames = 0;
  frameKib = 0;
  requests = 0;
  requestTransfers = 0;
  leaderParts = 0;
  leaderTransfers = 0;
  followerTransfers = 0;
  entries = 0;
  flushes = 0;

  /** Counts the work of receiving a frame from a peer, including the log entries in it. */
  received(frame: readonly PeerMessage[]): void {
    this.#frame(frame, (_parts, transfers) => {
      this.followerTransfers += transfers;
      this.entries += 1;
    });
  }

  /**
   * Counts the work of sending a frame to a peer. The leader's work on an entry is counted only
   * once, however many peers receive it and however late.
   */
  sent(frame: readonly PeerMessage[], led: LedEntries): void {
    this.#frame(frame, (parts, transfers, unit, term, entry) => {
      const last = led.get(unit);
      const isNew = last === undefined || term > last.term || entry.index > last.index;
      if (entry.term !== term || !isNew) return;
      led.set(unit, { term, index: entry.index });
      this.leaderParts += parts;
      this.leaderTransfers += transfers;
      this.entries += 1;
    });
  }

  /** Returns the CPU time of the counted work, in µs. */
  us({ logic }: SimCosts): number {
    return (
      this.iterations * logic.turnUs +
      this.tickUnits * logic.tickUnitUs +
      this.frames * logic.frameUs +
      this.frameKib * logic.frameKibUs +
      this.requests * logic.requestUs +
      this.requestTransfers * logic.requestTransferUs +
      this.leaderParts * logic.leaderPartUs +
      this.leaderTransfers * logic.leaderTransferUs +
      this.followerTransfers * logic.followerTransferUs +
      this.entries * logic.entryUs +
      this.flushes * logic.flushUs
    );
  }

  #frame(
    frame: readonly PeerMessage[],
    count: (parts: number, transfers: number, unit: number, term: number, entry: Entry) => void,
  ): void {
    this.frames += 1;
    this.frameKib += frameBytes(frame) / 1_024;
    for (const message of frame) {
      if (message.type !== 'raft' || message.message.type !== 'append') continue;
      const { unit } = message;
      const { term, entries } = message.message;
      for (const entry of entries) {
        const isOfLedger = entry.kind === EntryKind.command && unit !== REGISTRY_UNIT;
        const { parts, transfers } = isOfLedger ? countsOf(entry.payload) : NOTHING;
        count(parts, transfers, unit, term, entry);
      }
    }
  }
}

const NOTHING = { parts: 0, transfers: 0 };

/** Returns the numbers of sub-batches and events in a ledger command's log entry. */
function countsOf(payload: Uint8Array): { readonly parts: number; readonly transfers: number } {
  const { subBatches, eventCount } = readEntry(new EntryUnpacker().wordsOf(payload));
  return { parts: subBatches.length, transfers: eventCount };
}
