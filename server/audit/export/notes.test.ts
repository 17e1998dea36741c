import { describe, expect, it } from 'vitest';
import type { BundleRequest, BundleScope } from '../../../ledger/audit/bundle/request.ts';
import { verifyBundle } from '../../../ledger/audit/bundle/verify.mjs';
import { multiproof } from '../../../ledger/audit/tree.ts';
import { madeUpLogs } from '../testing/made-up-logs.ts';
import { notedBank } from '../testing/noted-bank.ts';
import { filesOf, inMemory } from '../testing/small-bank.ts';
import { type Files, outcomeOf, signedAgain, withFile } from '../testing/tampering.ts';

const units = notedBank();
const logs = madeUpLogs(units, 3);
const policy = Buffer.from(logs.policy);
const PERIOD = { from: { epoch: 1 }, to: { epoch: 2 } };
const ROW_BYTES = 184;

const exported = (scope: BundleScope, more: Partial<BundleRequest> = {}) =>
  filesOf(logs, { scope, ...PERIOD, notes: true, ...more });

async function claimOf(files: Files): Promise<string> {
  const { verdict, claims } = await verifyBundle(inMemory(files), { policy });
  expect(claims.filter(({ holds }) => !holds)).toEqual([]);
  expect(verdict).toBe('VERIFIED');
  return claims.find(({ claim }) => claim === 'notes')?.text ?? 'no notes';
}

describe('a bundle with notes', () => {
  it.each<[string, BundleScope, string]>([
    ['all books', { kind: 'all' }, '3 notes match the log, 1 of them are erased'],
    ['a ledger without any', { kind: 'ledger', ledger: 2 }, '0 notes'],
    ['an account with posts of older holds', { kind: 'account', account: 2n }, '2 notes'],
    ['an account whose note lies in another unit', { kind: 'account', account: 9n }, '1 notes'],
    ['a post', { kind: 'transfer', transfer: 20n }, 'note of transfer 10: text "hotel"'],
    ['a post of a hold without one', { kind: 'transfer', transfer: 21n }, '0 notes'],
    [
      'a crossing',
      { kind: 'transfer', transfer: 22n },
      '"=1+1", text "<script>房租", "b" = "c", value day 2026-01-31',
    ],
    ['an erased one', { kind: 'transfer', transfer: 23n }, '23: erased, value day 2026-02-01'],
  ])('verifies for %s', async (_, scope, text) => {
    expect(await claimOf(exported(scope))).toContain(text);
  });

  it('has no text outside of its scope, and none unless it is asked for', async () => {
    const text = (files: Files) => Buffer.concat([...files.values()]).toString();
    expect(text(exported({ kind: 'account', account: 9n }))).not.toContain('hotel');
    const plain = exported({ kind: 'all' }, { notes: false });
    expect(text(plain)).not.toMatch(/hotel|房租/);
    expect(JSON.parse(plain.get('bundle.json')!.toString())).not.toHaveProperty('notes');
    expect(await claimOf(plain)).toBe('no notes');
  });

  it('waits for a checkpoint that covers an erasure', () => {
    const later = notedBank();
    const signed = madeUpLogs(later, 3);
    later[0].erase(10n, 10n);
    expect(() => filesOf(signed, { notes: true })).toThrow(/no checkpoint of unit 1 covers/);
  });
});

describe('an operator who can sign manifests', () => {
  const sound = exported({ kind: 'all' });
  const outcome = (files: Files) => outcomeOf(signedAgain(files, logs), { policy });
  const entries = sound.get('notes-1/entries.bin')!;
  const rows = Array.from({ length: entries.length / ROW_BYTES }, (_, i) =>
    entries.subarray(i * ROW_BYTES, (i + 1) * ROW_BYTES),
  );
  const contents = sound.get('notes-1/contents.bin')!;
  const afterFirst = contents.subarray(4 + contents.readUInt32LE(0));

  /** Leaves out one entry, with a proof of the others that holds. */
  function without(kind: number, id: number, left = contents): Files {
    const kept = rows.filter((row) => row[8 + 17] !== kind || row[8 + 32] !== id);
    expect(kept).toHaveLength(rows.length - 1);
    const { store } = logs.units[0]!;
    const leaves = kept.map((row) => row.readUInt32LE(0));
    const proof = Array.from(multiproof(store.tiles, leaves, store.checkpointSize), (root) =>
      Buffer.from(root),
    );
    return new Map([
      ...sound,
      ['notes-1/entries.bin', Buffer.concat(kept)],
      ['notes-1/entries.proof', Buffer.concat(proof)],
      ['notes-1/contents.bin', left],
    ]);
  }

  it('can not change a text or a value day', async () => {
    const text = (bytes: Buffer) =>
      Buffer.from(bytes.toString('latin1').replace('hotel', 'motel'), 'latin1');
    expect(await outcome(withFile(sound, 'notes-1/contents.bin', text))).toBe('note_changed');
    const day = (bytes: Buffer) => bytes.fill(9, ROW_BYTES + 68, ROW_BYTES + 69);
    expect(await outcome(withFile(sound, 'notes-1/entries.bin', day))).toBe('proof_root');
  });

  it('can not withhold a note, a hold, or a whole folder', async () => {
    expect(await outcome(without(11, 10, afterFirst))).toBe('note_withheld');
    expect(await outcome(without(1, 11))).toBe('note_withheld');
    const about = { ...JSON.parse(sound.get('bundle.json')!.toString()), notes: [] };
    const rest = [...sound].filter(([path]) => !path.startsWith('notes-'));
    const none = new Map([...rest, ['bundle.json', Buffer.from(JSON.stringify(about))] as const]);
    expect(await outcome(none)).toBe('note_withheld');
  });

  it('can not pass a note off as erased', async () => {
    const erased = () => Buffer.concat([Buffer.alloc(4), afterFirst]);
    expect(await outcome(withFile(sound, 'notes-1/contents.bin', erased))).toBe('note_not_erased');
    expect(await outcome(without(12, 23))).toBe('note_not_erased');
  });
});
