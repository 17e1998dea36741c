import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import type { Note } from '../../../client/index.ts';
import { madeUpLogs } from '../../../server/audit/testing/made-up-logs.ts';
import { notedBank, RENT } from '../../../server/audit/testing/noted-bank.ts';
import { filesOf } from '../../../server/audit/testing/small-bank.ts';
import { outcomeOf } from '../../../server/audit/testing/tampering.ts';
import { type Bundle, openBundle } from './bundle.ts';
import { BundleNotes } from './notes.ts';
import { legsByTime } from './transfer-cursor.ts';

const ledgers = [{ ledger: 1, currency: 'minibank', scale: 2, currencyCode: 'CNY' }];
const logs = { ...madeUpLogs(notedBank(), 3), ledgers };

async function exported(from: number, notes: boolean): Promise<Bundle> {
  const folder = mkdtempSync(join(tmpdir(), 'evenkeel-bundle-'));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  const files = filesOf(logs, { from: { epoch: from }, notes });
  expect(await outcomeOf(files, {})).toBe('SELF-CONSISTENT');
  for (const [path, bytes] of files) {
    mkdirSync(dirname(join(folder, path)), { recursive: true });
    writeFileSync(join(folder, path), bytes);
  }
  return openBundle(folder);
}

function notesById(bundle: Bundle): Record<number, Note> {
  const notes = new BundleNotes(bundle);
  const found: Record<number, Note> = {};
  for (const leg of legsByTime(bundle)) {
    const note = notes.of(leg);
    if (note !== null) found[leg.words[leg.body]!] = note;
  }
  return found;
}

it.each([0, 1])(
  "gives each transfer its note, and a post its hold's, after epoch %i",
  async (from) => {
    const bundle = await exported(from, true);
    expect(notesById(bundle)).toEqual({
      ...(from === 0 && { 10: { text: 'hotel' } }),
      20: { text: 'hotel' },
      22: { ...RENT, valueDay: '2026-01-31' },
      23: { erased: true, valueDay: '2026-02-01' },
    });
    expect(bundle.ledgers.get(1)!.currencyCode).toBe('CNY');
  },
);

it('finds no notes in a bundle of version 1, but the currency code', async () => {
  const bundle = await exported(0, false);
  expect([bundle.noteFolders, notesById(bundle)]).toEqual([null, {}]);
  expect(bundle.ledgers.get(1)!.currencyCode).toBe('CNY');
});
