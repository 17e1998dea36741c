import { kindOf } from '../crossing-kind.ts';
import { DECISION_ROW_WORDS, DecisionRowWord, OPEN_ROW_WORDS, OpenRowWord } from '../layout.ts';
import type { CrossingRows } from '../state/channels.ts';
import { joinRows } from '../state/seals.ts';
import { readSafeU64 } from '../words.ts';

/**
 * Makes rows for the books of what all units, from unit 1 on, knew of crossings at one cut. A
 * decision stays only if its home unit has yet to complete it, for no other is asked for again. The
 * home unit's open row also tells its kind.
 */
export function crossingsForBooks(units: readonly CrossingRows[]): CrossingRows[] {
  const kinds = new Map<string, number>();
  for (const [i, { opened }] of units.entries()) {
    for (let at = 0; at < opened.length; at += OPEN_ROW_WORDS) {
      const sequence = readSafeU64(opened, at + OpenRowWord.sequence);
      kinds.set(`${i + 1}/${opened[at + OpenRowWord.farUnit]}/${sequence}`, kindOf(opened, at));
    }
  }
  return units.map(({ channels, opened, decisions }, i) => {
    const kept: Uint32Array[] = [];
    for (let at = 0; at < decisions.length; at += DECISION_ROW_WORDS) {
      const row = decisions.slice(at, at + DECISION_ROW_WORDS);
      const sequence = readSafeU64(row, DecisionRowWord.sequence);
      const kind = kinds.get(`${row[DecisionRowWord.homeUnit]}/${i + 1}/${sequence}`);
      if (kind === undefined) continue;
      row[DecisionRowWord.kind] = kind;
      kept.push(row);
    }
    return { channels, opened, decisions: joinRows(kept) };
  });
}
