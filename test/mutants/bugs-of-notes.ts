import type { SwarmBug } from './bug.ts';

/** The swarm's plans with notes and blocks find these bugs. */
export const NOTE_SWARM_BUGS: readonly SwarmBug[] = [
  {
    name: 'refused-keeps-note',
    fault: 'A transfer that the other unit refuses leaves its note in the books.',
    in: 'dropNote',
    find: 'crossingKindOf(words, row) === CrossingKind.account',
    replace: 'crossingKindOf(words, row) !== CrossingKind.account',
    plans: 'contended',
    notes: true,
  },
  {
    name: 'erased-once-folded',
    fault: 'Reads give an erased text until the erasure has reached the books.',
    in: 'applyNotes',
    find: 'if (!hasKey(notes, at, keys, i * NOTE_KEY_WORDS)) continue',
    replace:
      'if (!hasKey(notes, at, keys, i * NOTE_KEY_WORDS) || notes[at + NoteWord.form] === NoteForm.erasure) continue',
    firstSeed: 26,
    plans: 'contended',
    notes: true,
  },
  {
    name: 'one-round-of-erasures',
    fault: 'A server clears its log after the first erasures of a unit, and never again.',
    in: 'NoteScrubber.#isBehind',
    find: 'unit.books.erasedIndex > erasedIndex',
    replace: '(unit.books.erasedIndex > 0 && erasedIndex === 0)',
    firstSeed: 148,
    plans: 'contended',
    notes: true,
  },
  {
    name: 'start-lifts-blocks',
    fault: 'A replica that loads its books forgets the blocks that stand.',
    in: 'loadState',
    find: 'state.blocks.change(',
    plans: 'promotions',
    notes: true,
  },
];
