import { crossingKindOf } from '../crossing-kind.ts';
import {
  CHANNEL_ROW_WORDS,
  ChannelRowWord,
  CrossingKind,
  DECISION_ROW_WORDS,
  DecisionRowWord,
  OPEN_ROW_WORDS,
  OpenRowWord,
} from '../layout.ts';
import type { CrossingRows } from '../state/channels.ts';
import { concat, readSafeU64, writeSafeU64 } from '../words.ts';

/**
 * Drops obsolete two-phase commit decisions from a snapshot that is being restored. `units` has
 * each unit's state of cross-unit transfers at that snapshot, from unit 1 on.
 * A unit numbers the transfers that it sends to another, and the receiver remembers its decision on
 * each. Decisions before the sender's oldest in-flight transfer are dropped. All later ones are
 * kept, because a gap in the numbers would look like a lost log entry.
 */
export function crossingsForBooks(units: readonly CrossingRows[]): CrossingRows[] {
  // The keys begin with the unit that starts the transfer, and the unit that decides it.
  const kinds = new Map<string, number>();
  const finished = new Map<string, number>();
  for (const [i, { channels, opened }] of units.entries()) {
    for (let at = 0; at < channels.length; at += CHANNEL_ROW_WORDS) {
      const last = readSafeU64(channels, at + ChannelRowWord.lastSequence);
      finished.set(`${i + 1}/${channels[at + ChannelRowWord.otherUnit]}`, last);
    }
    for (let at = 0; at < opened.length; at += OPEN_ROW_WORDS) {
      const channel = `${i + 1}/${opened[at + OpenRowWord.farUnit]}`;
      const sequence = readSafeU64(opened, at + OpenRowWord.sequence);
      kinds.set(`${channel}/${sequence}`, crossingKindOf(opened, at));
      finished.set(channel, Math.min(finished.get(channel)!, sequence - 1));
    }
  }
  return units.map(({ channels: before, opened, decisions }, i) => {
    const finishedBy = (homeUnit: number | undefined) => finished.get(`${homeUnit}/${i + 1}`) ?? 0;
    const channels = before.slice();
    for (let at = 0; at < channels.length; at += CHANNEL_ROW_WORDS) {
      const through = finishedBy(channels[at + ChannelRowWord.otherUnit]);
      writeSafeU64(channels, at + ChannelRowWord.forgottenThrough, through);
    }
    const kept: Uint32Array[] = [];
    for (let at = 0; at < decisions.length; at += DECISION_ROW_WORDS) {
      const row = decisions.slice(at, at + DECISION_ROW_WORDS);
      const homeUnit = row[DecisionRowWord.homeUnit];
      const sequence = readSafeU64(row, DecisionRowWord.sequence);
      if (sequence <= finishedBy(homeUnit)) continue;
      // Only transfers still in flight have their kind recorded. The others default to `chain`, the
      // kind that does not imply a booked transfer.
      row[DecisionRowWord.kind] =
        kinds.get(`${homeUnit}/${i + 1}/${sequence}`) ?? CrossingKind.chain;
      kept.push(row);
    }
    return { channels, opened, decisions: concat(kept) };
  });
}
