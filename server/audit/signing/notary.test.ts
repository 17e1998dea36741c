import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, describe, expect, it, onTestFinished, vi } from 'vitest';
import { leafHash } from '../../../ledger/audit/hash.ts';
import { addLeaves } from '../../../ledger/audit/tree.ts';
import { AuditStore, storeFile } from '../log/store.ts';
import { Notary } from './notary.ts';
import { Signatures } from './signatures.ts';
import { SignedSizes } from './signed-sizes.ts';

const folder = mkdtempSync(join(tmpdir(), 'evenkeel-notary-'));
afterAll(() => rmSync(folder, { recursive: true }));
const secretFile = join(folder, 'secret.txt');
writeFileSync(secretFile, `${'5'.repeat(64)}\n`);

const LOGS = 3;
const ALL = [0, 1, 2];
let made = 0;

/** Makes a server whose logs grow when the test says so. */
function newServer(zone: string, secret = secretFile, signedSizes = '') {
  const server = ++made;
  const dataDir = join(folder, `${server}`);
  const signedSizesFile = signedSizes || join(dataDir, 'signed-sizes');
  mkdirSync(join(dataDir, 'audit'), { recursive: true });
  const task = { clusterId: 'c', server, zone, units: LOGS - 1, dataDir, secretFile: secret };
  const signatures = new Signatures(task, join(dataDir, 'audit'));
  const logs = ALL.map((log) => ({
    store: AuditStore.openToWrite(storeFile(dataDir, log), signatures.firstKey(log)),
    size: 0,
  }));
  const errors: string[] = [];
  const notary = new Notary({
    clusterId: 'c',
    logs: LOGS,
    signatures,
    signedSizes: new SignedSizes(signedSizesFile, LOGS),
    openLog: (log) => {
      const { store, size } = logs[log]!;
      return { store, size, generation: 0, rootAt: (at) => store.rootAt(at) };
    },
    nowMs: () => Date.now(),
    outvoted: () => {},
    log: (_, text) => errors.push(text),
  });
  const grow = (to: number, text = 'leaf') => {
    for (const log of logs) {
      for (; log.size < to; log.size += 1) {
        addLeaves(log.store.tiles, log.size, leafHash(Buffer.from(`${text} ${log.size}`)));
      }
    }
  };
  const sizes = () => logs.map(({ store }) => store.checkpointSize);
  return { notary, grow, sizes, errors, signedSizesFile };
}

describe('a notary', () => {
  it('signs with another server, and holds early checkpoints until it has caught up', async () => {
    const [one, two] = [newServer('hz1'), newServer('hz2')];
    one.grow(5);
    two.grow(5);
    const heads = one.notary.heads(ALL);
    const cosignatures = await two.notary.cosign(heads);
    const items = heads.map((head, i) => ({ head, cosignatures: [cosignatures[i]!] }));
    const notes = one.notary.sign(items);
    expect([one.sizes(), one.notary.heads(ALL)]).toEqual([[5, 5, 5], []]);
    expect(notes[1]!.match(/^— evenkeel\/c\/\S+/gm)).toEqual([
      '— evenkeel/c/unit-1',
      '— evenkeel/c/hz1/server-1',
      '— evenkeel/c/hz2/server-2',
    ]);

    const late = newServer('sh1');
    late.grow(4);
    late.notary.keep(notes);
    late.notary.keepEarly();
    expect(late.sizes()).toEqual([0, 0, 0]);
    late.grow(6);
    late.notary.keepEarly();
    expect(late.sizes()).toEqual([5, 5, 5]);
    expect(late.notary.checkpoint(1)).toBe(notes[1]);
  });

  it('signs no root that differs from its own, and logs that once', async () => {
    const [one, two] = [newServer('hz1'), newServer('hz2')];
    one.grow(3);
    two.grow(3, 'other');
    const heads = one.notary.heads([1]);
    const [verdict] = await two.notary.cosign(heads);
    expect(verdict).toEqual({ line: '', key: '', differs: true, signedSize: 0 });
    await two.notary.cosign(heads);
    expect([two.notary.differs(1), two.notary.differs(2)]).toEqual([true, false]);
    expect(two.errors).toEqual([
      expect.stringContaining("evenkeel/c/unit-1 differs from another server's in its first 3"),
    ]);

    const three = newServer('sh1');
    three.grow(3, 'other');
    await two.notary.cosign(three.notary.heads([1]));
    expect(two.notary.differs(1)).toBe(false);
  });

  describe('in an idle log', () => {
    /** Makes a server with a checkpoint of 3 of its 5 leaves, and a server with other leaves. */
    async function rightAndWrong(wrongSize: number) {
      vi.useFakeTimers({ toFake: ['performance'] });
      onTestFinished(() => void vi.useRealTimers());
      const [right, cosigner, wrong] = [newServer('hz1'), newServer('hz2'), newServer('sh1')];
      right.grow(3);
      cosigner.grow(3);
      const heads = right.notary.heads([1]);
      right.notary.sign([{ head: heads[0]!, cosignatures: await cosigner.notary.cosign(heads) }]);
      right.grow(5);
      wrong.grow(wrongSize, 'other');
      return { right, wrong, wrongHeads: wrong.notary.heads([1]) };
    }

    it('reports a request that contradicts its checkpoint until 30 s after the last one', async () => {
      const { right, wrongHeads } = await rightAndWrong(3);
      for (let request = 0; request < 4; request += 1) {
        await right.notary.cosign(wrongHeads);
        vi.advanceTimersByTime(29_000);
        expect(right.notary.differs(1)).toBe(true);
      }
      vi.advanceTimersByTime(2_000);
      expect([right.notary.differs(1), right.errors.length]).toEqual([false, 1]);

      await right.notary.cosign(wrongHeads);
      expect([right.notary.differs(1), right.errors.length]).toEqual([true, 2]);
    });

    it('keeps reporting a mismatch in leaves that nobody has signed', async () => {
      const { right, wrongHeads } = await rightAndWrong(5);
      await right.notary.cosign(wrongHeads);
      vi.advanceTimersByTime(86_400_000);
      expect(right.notary.differs(1)).toBe(true);
    });

    it('keeps reporting two signed checkpoints that contradict each other', async () => {
      const { right, wrong, wrongHeads } = await rightAndWrong(3);
      right.notary.keep(wrong.notary.sign([{ head: wrongHeads[0]!, cosignatures: [] }]));
      await right.notary.cosign(wrongHeads);
      vi.advanceTimersByTime(86_400_000);
      expect(right.notary.differs(1)).toBe(true);
    });
  });

  it('takes no checkpoint that the log has not signed, or of no log of its own', () => {
    const otherSecret = join(folder, 'other.txt');
    writeFileSync(otherSecret, `${'6'.repeat(64)}\n`);
    const [one, two] = [newServer('hz1'), newServer('hz2', otherSecret)];
    one.grow(3);
    two.grow(3);
    const [note] = two.notary.sign([{ head: two.notary.heads([2])[0]!, cosignatures: [] }]);
    expect(() => one.notary.keep([note!])).toThrow('unit-2 has not signed');
    expect(() => one.notary.keep([note!.replace('unit-2', 'unit-9')])).toThrow('no log');
    expect(one.sizes()).toEqual([0, 0, 0]);
  });

  it('signs no smaller tree than before, also after a new start with new logs, and says how large', async () => {
    const [one, two] = [newServer('hz1'), newServer('hz2')];
    one.grow(5);
    two.grow(9);
    const small = one.notary.heads([1]);
    one.grow(7);
    const large = one.notary.heads([1]);
    const [first] = await two.notary.cosign(large);
    expect(first).toMatchObject({ signedSize: 0, line: expect.stringMatching(/./) as string });
    const [refusal] = await two.notary.cosign(small);
    expect(refusal).toMatchObject({ differs: false, signedSize: 7 });
    // Older releases don't know this answer, so they ask again with their newest head.
    const items = [{ head: small[0]!, cosignatures: [refusal!] }];
    expect(() => one.notary.sign(items)).toThrow(/the signature of .* is wrong/);

    const again = newServer('hz2', secretFile, two.signedSizesFile);
    again.grow(6);
    expect(again.notary.heads([1])).toEqual([]);
    expect(await again.notary.cosign(small)).toEqual([
      { line: '', key: '', differs: false, signedSize: 7 },
    ]);
    again.grow(7);
    expect(await again.notary.cosign(large)).toMatchObject([{ signedSize: 0 }]);
    expect(again.notary.sign([{ head: small[0]!, cosignatures: [] }])).toEqual([]);
  });

  it('signs no smaller tree than one that it keeps', async () => {
    const [one, two] = [newServer('hz1'), newServer('hz2')];
    one.grow(5);
    const small = one.notary.heads([1]);
    one.grow(8);
    two.grow(8);
    two.notary.keep(one.notary.sign([{ head: one.notary.heads([1])[0]!, cosignatures: [] }]));
    expect(await two.notary.cosign(small)).toMatchObject([{ signedSize: 8 }]);
  });
});
