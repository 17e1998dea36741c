import { kindOf } from '../crossing-kind.ts';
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
import { joinRows } from '../state/seals.ts';
import { readSafeU64, writeSafeU64 } from '../words.ts';

/**
 * Makes rows for the books of what all units, from unit 1 on, knew of crossings at one cut. Each
 * unit forgets its decisions up to the home unit's first open crossing, as it would at that unit's
 * next question. It keeps all later ones, since a gap would look like a lost entry.
 */
export function crossingsForBooks(units: readonly CrossingRows[]): CrossingRows[] {
  // The keys begin with the home unit and the far unit.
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
      kinds.set(`${channel}/${sequence}`, kindOf(opened, at));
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
      // Only an open row tells the kind. A member of a chain is the kind that promises no row.
      row[DecisionRowWord.kind] =
        kinds.get(`${homeUnit}/${i + 1}/${sequence}`) ?? CrossingKind.chain;
      kept.push(row);
    }
    return { channels, opened, decisions: joinRows(kept) };
  });
}
