import { expect, it } from 'vitest';
import { EntryKind } from '../../consensus/types.ts';
import { eraseNotesSubBatch } from '../../ledger/entry-builder.ts';
import { ERASURE_REASON_WORD, ERASURE_WORDS, ErasureReason } from '../../ledger/note.ts';
import { TwoUnits } from '../../ledger/testing/two-units.ts';
import type { Log } from '../../server/core/log/log.ts';
import { joinWords } from '../../server/core/words.ts';
import { cutOffLines } from './cut-off.ts';

it('lists the erasures that name a transfer, and not those that only clear a log', () => {
  const units = new TwoUnits();
  const items = new Uint32Array(3 * ERASURE_WORDS);
  items[0] = 17;
  items[ERASURE_WORDS + ERASURE_REASON_WORD] = ErasureReason.elsewhere;
  items[2 * ERASURE_WORDS] = 18;
  units.of(1).commit(eraseNotesSubBatch(items));
  const stored = {
    lastIndex: () => 5,
    hardState: () => ({ commit: 5 }),
    entries: () => [
      { kind: EntryKind.command, index: 5, payload: joinWords([units.lastEntry(1)]) },
    ],
  };
  const log = { unit: () => stored } as unknown as Log;
  const lines = [...cutOffLines(log, [{ unit: 1, index: 4 }])].flat();
  expect(lines.map((line) => JSON.parse(line))).toEqual(
    ['17', '18'].map((transferId) => ({
      unit: 1,
      index: 5,
      isCommitted: true,
      erasure: { transferId },
    })),
  );
});
