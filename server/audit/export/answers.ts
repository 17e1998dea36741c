import { toBase64 } from '../../../ledger/audit/base64.ts';
import type { CrossingRows } from '../../../ledger/state/channels.ts';
import type { LoggedUnit } from '../log/entries.ts';
import { headOf } from '../log/epochs-log.ts';
import { blocksOf, cutEnd } from './cut-unit.ts';
import { NotesFolder } from './notes-folder.ts';
import { coveredEpoch, sealAt } from './period.ts';
import type { Answering, Ask, Question } from './questions.ts';
import { unitFolder } from './unit.ts';

/**
 * Returns a unit's cross-unit transfer state at one of its newest epoch seals, or undefined if it
 * is not known. Only a running server has it.
 */
export type CrossingsOf = (unit: number, epoch: number) => CrossingRows | undefined;

/**
 * Returns a function that serves an export's requests from these local replicas, the first of which
 * is unit 1.
 */
export function askAtHand(units: readonly LoggedUnit[], crossings?: CrossingsOf): Ask {
  return ((unit, question) => answer(units[unit - 1]!, question, crossings)) as Ask;
}

/**
 * Serves one request of an export from a replica of a unit: yields the chunks of any files, and
 * returns the result.
 */
export function* answer(logged: LoggedUnit, asked: Question, crossings?: CrossingsOf): Answering {
  const { store } = logged;
  switch (asked.kind) {
    case 'survey':
      return {
        covered: coveredEpoch(store),
        generation: store.generation,
        from: asked.fromNs === undefined ? null : store.epochAround(asked.fromNs, 'from'),
        to: asked.toNs === undefined ? null : store.epochAround(asked.toNs, 'to'),
        base: store.base()?.reach ?? null,
      };
    case 'head': {
      const seal = sealAt(store, asked.epoch);
      const { size, root } = headOf(store, seal);
      return { size, root: toBase64(root), time: `${seal.timestamp}`, row: `${seal.cursor.row}` };
    }
    case 'folder':
      return yield* unitFolder(logged, asked);
    case 'holds':
      return yield* new NotesFolder(logged).holds(asked.ids);
    case 'sequences':
      return new NotesFolder(logged).sequences(asked.keys);
    case 'notes':
      return yield* new NotesFolder(logged).parts(asked);
    case 'cutEnd':
      return yield* cutEnd(logged, asked, crossings);
    case 'blocks':
      return yield* blocksOf(logged, asked);
  }
}
