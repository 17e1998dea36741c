import { toBase64 } from '../../../ledger/audit/base64.ts';
import type { LoggedUnit } from '../log/entries.ts';
import { treeHeadOf } from '../log/epochs-log.ts';
import { blocksOf, cutEnd } from './cut-unit.ts';
import { NotesFolder } from './notes-folder.ts';
import { coveredEpoch, sealAt } from './period.ts';
import { unitFolder } from './unit.ts';
import type { CrossingsOf, RequestUnit, UnitRequest, UnitStream } from './unit-requests.ts';

/**
 * Returns a function that serves an export's requests from these local replicas, the first of which
 * is unit 1.
 */
export function localRequests(units: readonly LoggedUnit[], crossings?: CrossingsOf): RequestUnit {
  return ((unit, request) => serveRequest(units[unit - 1]!, request, crossings)) as RequestUnit;
}

/**
 * Serves one request of an export from a replica of a unit: yields the chunks of any files, and
 * returns the result.
 */
export function* serveRequest(
  logged: LoggedUnit,
  request: UnitRequest,
  crossings?: CrossingsOf,
): UnitStream {
  const { store } = logged;
  switch (request.kind) {
    case 'survey':
      return {
        covered: coveredEpoch(store),
        generation: store.generation,
        from: request.fromNs === undefined ? null : store.epochAround(request.fromNs, 'from'),
        to: request.toNs === undefined ? null : store.epochAround(request.toNs, 'to'),
        base: store.base()?.reach ?? null,
      };
    case 'head': {
      const seal = sealAt(store, request.epoch);
      const { size, root } = treeHeadOf(store, seal);
      return { size, root: toBase64(root), time: `${seal.timestamp}`, row: `${seal.cursor.row}` };
    }
    case 'folder':
      return yield* unitFolder(logged, request);
    case 'holds':
      return yield* new NotesFolder(logged).holds(request.ids);
    case 'sequences':
      return new NotesFolder(logged).sequences(request.keys);
    case 'notes':
      return yield* new NotesFolder(logged).parts(request);
    case 'cutEnd':
      return yield* cutEnd(logged, request, crossings);
    case 'blocks':
      return yield* blocksOf(logged, request);
  }
}
