import { mkdirSync, mkdtempSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, describe, expect, it } from 'vitest';
import { Manifest } from '../../../ledger/audit/bundle/files.ts';
import type { BundleScope } from '../../../ledger/audit/bundle/request.ts';
import { main, openFolder, verifyBundle } from '../../../ledger/audit/bundle/verify.mjs';
import { ENTRY_BYTES } from '../../../ledger/audit-layout.ts';
import { MadeUpUnit, madeUpLogs, slotsOf } from '../testing/made-up-logs.ts';
import { filesOf, inMemory, smallBank } from '../testing/small-bank.ts';
import { type Files, outcomeOf, signedAgain, withFile } from '../testing/tampering.ts';

const logs = madeUpLogs(smallBank(), 2);
const others = madeUpLogs(smallBank(), 2, { secret: '7'.repeat(64) });
const policy = Buffer.from(logs.policy);
const files = filesOf(logs, { from: { epoch: 1 } });
const folder = mkdtempSync(join(tmpdir(), 'evenkeel-bad-bundle-'));
afterAll(() => rmSync(folder, { recursive: true }));
const noText = join(folder, 'no-text');
writeFileSync(noText, Buffer.of(255));
const parent = mkdtempSync(join(tmpdir(), 'evenkeel-unzipped-'));
afterAll(() => rmSync(parent, { recursive: true }));
mkdirSync(join(parent, 'books'));
writeFileSync(join(parent, 'books', 'MANIFEST'), '');

/** An outcome is either a reason like this, or a verdict in capitals. */
const REASON = /^[a-z_]+$/;
const without = (path: string): Files => new Map([...files].filter(([one]) => one !== path));
const cut = (path: string) => withFile(files, path, (bytes) => bytes.subarray(0, -1));
const resigned = (path: string, bytes: Buffer | string) =>
  signedAgain(new Map([...files, [path, Buffer.from(bytes)]]), logs);

/** Exchanges the record at `first` with the next one. */
function swappedRecords(bytes: Buffer, first = 0): Buffer {
  const at = first * ENTRY_BYTES;
  const [second, end] = [at + ENTRY_BYTES, at + 2 * ENTRY_BYTES];
  const parts = [[0, at], [second, end], [at, second], [end]] as const;
  return Buffer.concat(parts.map(([from, to]) => bytes.subarray(from, to)));
}

/** Puts the files of unit 2 in the place of those of unit 1. */
function otherUnit(): Files {
  const changed = new Map(files);
  for (const [path, bytes] of files) {
    if (path.startsWith('unit-2/')) changed.set(path.replace('unit-2', 'unit-1'), bytes);
  }
  return signedAgain(changed, logs);
}

const BAD: Readonly<Record<string, readonly [Files, ...string[]]>> = {
  'without a manifest': [without('MANIFEST'), 'file_missing'],
  'with CRLF in its manifest': [
    withFile(files, 'MANIFEST', (bytes) => Buffer.from(bytes.toString().replaceAll('\n', '\r\n'))),
    'file_changed',
  ],
  'with a byte order mark before its manifest': [
    withFile(files, 'MANIFEST', (bytes) => Buffer.from(`\ufeff${bytes.toString()}`)),
    'file_changed',
  ],
  'with half a manifest': [
    withFile(files, 'MANIFEST', (bytes) => bytes.subarray(0, bytes.length >> 1)),
    'note_form',
  ],
  'that lacks a file': [without('unit-1/records.bin'), 'file_missing'],
  'with a file cut short': [cut('unit-2/records.bin'), 'file_changed'],
  'with one file more': [new Map([...files, ['notes', Buffer.from('')]]), 'file_unlisted'],
  'with records in another order': [
    signedAgain(
      withFile(files, 'unit-1/records.bin', (bytes) => swappedRecords(bytes)),
      logs,
    ),
    'backdated',
  ],
  'of another cluster': [filesOf(others, { from: { epoch: 1 } }), 'manifest_signature'],
  "signed by another cluster's key": [signedAgain(files, others), 'manifest_signature'],
  'whose log is signed by a key that nobody knows': [
    resigned('unit-1/checkpoint', filesOf(others, {}).get('unit-1/checkpoint')!),
    'signature_missing',
  ],
  'with the log of another unit': [otherUnit(), 'log_foreign'],
};

describe('a bundle', () => {
  it.each(Object.entries(BAD))('%s fails', async (_, [bad, code]) => {
    expect(await outcomeOf(bad, { policy })).toBe(code);
  });

  it('whose policy is of other logs fails', async () => {
    const text = logs.policy.replaceAll('c0ffee', 'decade');
    expect(await outcomeOf(files, { policy: Buffer.from('quorum none\n') })).toBe('log_unknown');
    expect(await outcomeOf(files, { policy: Buffer.from(text) })).toBe('key_form');
  });

  it.each(['', 'null', '[]', '{"version":1}'])('with bundle.json %j fails', async (text) => {
    expect(await outcomeOf(resigned('bundle.json', text), { policy })).toMatch(REASON);
  });

  it.each(
    Object.entries({
      version: [0, 3, '1'],
      units: [
        null,
        [],
        [{}],
        [{ unit: '../..' }],
        [{ unit: -1 }],
        [{ unit: 1e300 }],
        [{ unit: 1 }],
      ],
      scope: [null, {}, { kind: '__proto__' }, { kind: 'account', account: 'x' }],
      cluster: [null, '../x', { length: 1 }],
      fromEpoch: [2, 3, -1, 0.5, '1', 2 ** 60],
      toEpoch: [null, 0, 7, 2 ** 53],
    }).flatMap(([field, values]) => values.map((value) => [field, value])),
  )('that says of itself %s: %j fails', async (field, value) => {
    const info = JSON.parse(files.get('bundle.json')!.toString()) as object;
    const text = JSON.stringify({ ...info, [field as string]: value });
    expect(await outcomeOf(resigned('bundle.json', text), { policy })).toMatch(REASON);
  });

  it('fails that asks for a ledger in a form that no row matches, and shows nothing of it', async () => {
    const ledger = filesOf(logs, { scope: { kind: 'ledger', ledger: 1 } });
    const totals = filesOf(logs, { scope: { kind: 'trial-balance' } });
    const info = JSON.parse(ledger.get('bundle.json')!.toString()) as object;
    const empty = new Map([...ledger]);
    for (const unit of ['unit-1', 'unit-2']) {
      const seal = Buffer.from(
        /^extra (.*)$/m.exec(String(ledger.get(`${unit}/seal-to.tlog-proof`)))![1]!,
        'base64',
      );
      const body = seal.subarray(32);
      // The root of the tree alone stands for all accounts.
      const proof = Buffer.concat([body.subarray(16, 20), body.subarray(64, 96)]);
      for (const name of ['totals.bin', 'totals.proof'])
        empty.set(`${unit}/${name}`, totals.get(`${unit}/${name}`)!);
      for (const name of ['records.bin', 'states-to.bin'])
        empty.set(`${unit}/${name}`, Buffer.alloc(0));
      empty.set(`${unit}/states-to.proof`, proof);
    }
    const outcomeAs = (asked: unknown) => {
      const text = JSON.stringify({ ...info, scope: { kind: 'ledger', ledger: asked } });
      return outcomeOf(signedAgain(new Map([...empty, ['bundle.json', Buffer.from(text)]]), logs), {
        policy,
      });
    };
    expect(await outcomeAs(1)).toBe('accounts_omitted');
    expect(await outcomeAs('1')).toBe('bundle_form');
    expect(await outcomeAs(2 ** 32 + 1)).toBe('bundle_form');
  });

  it('of one ledger fails with any two records in another order, also of accounts that have nothing to do with each other', async () => {
    const [ledger, path] = [
      filesOf(logs, { scope: { kind: 'ledger', ledger: 1 } }),
      'unit-1/records.bin',
    ];
    const last = ledger.get(path)!.length / ENTRY_BYTES - 1;
    expect(last).toBe(12);
    for (let first = 0; first < last; first += 1) {
      const moved = withFile(ledger, path, (bytes) => swappedRecords(bytes, first));
      const code = await outcomeOf(signedAgain(moved, logs), { policy });
      expect(['record_order', 'balance_range', 'account_missing']).toContain(code);
    }
  });

  it.each<BundleScope>([{ kind: 'all' }, { kind: 'trial-balance' }, { kind: 'ledger', ledger: 1 }])(
    'fails if a unit was begun with slots of its own, and so could have accounts that live elsewhere: %s',
    async (scope) => {
      const units = [slotsOf(2n), slotsOf()].map((slots, i) => {
        const unit = new MadeUpUnit(i + 1, slots);
        unit.account(BigInt(i + 1));
        unit.seal(1);
        return unit;
      });
      const split = madeUpLogs(units, 1);
      const options = { policy: Buffer.from(split.policy) };
      expect(await outcomeOf(filesOf(split, { scope }), options)).toBe('slots_differ');
    },
  );

  it('fails that proves a balance of no account in particular', async () => {
    const files = filesOf(logs, { scope: { kind: 'account', account: 1n } });
    const info = JSON.parse(files.get('bundle.json')!.toString()) as object;
    const text = JSON.stringify({ ...info, scope: { kind: 'balance' } });
    const bad = signedAgain(new Map([...files, ['bundle.json', Buffer.from(text)]]), logs);
    expect(await outcomeOf(bad, { policy })).toBe('bundle_form');
  });

  it.each(['../../etc/passwd', '/etc/passwd', 'unit-1/../x/y', 'a b', 'unit-1\\records.bin'])(
    'whose manifest names %j fails',
    async (path) => {
      const manifest = new Manifest();
      for (const [path, bytes] of files) if (path !== 'MANIFEST') manifest.add({ path, bytes });
      manifest.add({ path, bytes: Buffer.from('x') });
      const bad = new Map([...files, ['MANIFEST', Buffer.from(manifest.sign(logs.keyOf(0)))]]);
      expect(await outcomeOf(bad, { policy })).toBe('manifest_form');
    },
  );

  it('with files larger than any memory fails before it reads them', async () => {
    const whole = inMemory(files);
    for (const [path, code] of [
      ['MANIFEST', 'file_huge'],
      ['unit-1/records.bin', 'file_changed'],
    ] as const) {
      const sizes = new Map([...whole.sizes, [path, 2 ** 50]]);
      const { verdict, claims } = await verifyBundle({ ...whole, sizes }, { policy });
      expect([verdict, claims.at(-1)!.code]).toEqual(['FAILED', code]);
    }
  });
});

describe('the program', () => {
  const errors: string[] = [];
  const runs = async (...args: string[]) => {
    const lines: string[] = [];
    const code = await main(args, (line) => lines.push(line));
    return [code, lines.join('\n')];
  };

  it('fails on a folder that holds no bundle, and on links in it', async () => {
    expect(await runs(folder)).toEqual([1, expect.stringContaining('[file_missing]: a file is')]);
    writeFileSync(join(folder, 'policy.txt'), logs.policy);
    symlinkSync('/dev/zero', join(folder, 'MANIFEST'));
    expect((await openFolder(folder)).sizes.get('MANIFEST')).toBe(-1);
    expect(await runs(folder)).toEqual([1, expect.stringContaining('FAILED')]);
  });

  it('sees folders without a file, whose names could say anything', async () => {
    const bundle = mkdtempSync(join(folder, 'bundle-'));
    mkdirSync(join(bundle, 'audited-without-findings'));
    expect([...(await openFolder(bundle)).sizes]).toEqual([['audited-without-findings/', -1]]);
  });

  it('prints no line of the bundle as its own', async () => {
    const forged = mkdtempSync(join(folder, 'forged-'));
    writeFileSync(join(forged, 'MANIFEST'), new Manifest().sign(logs.keyOf(0)));
    writeFileSync(join(forged, 'notes\nVERIFIED'), '');
    const [code, text] = await runs(forged);
    expect([code, String(text).split('\n').length]).toEqual([1, 2]);
  });

  it('prints its help, which does not pass for the verdict on a bundle', async () => {
    expect(await runs('--help')).toEqual([
      0,
      expect.stringMatching(/--since CHECKPOINT\n +an older/),
    ]);
    expect(await runs(folder, '-h')).toEqual([2, expect.stringContaining('Usage: ')]);
  });

  it.each([
    [[join(folder, 'nowhere')], 'there is no folder'],
    [[noText], 'is a file; unpack it'],
    [[parent], `did you mean ${parent}/books?`],
    [[folder, '--asked', ''], '--asked: '],
    [[folder, '--asked', '2999-01-01'], '--asked is in the future'],
    [[folder, '--policy'], 'needs a file'],
    [[folder, '--policy', join(folder, 'none')], 'none'],
    [[folder, '--policy', join(folder, 'policy.txt')], 'is inside a bundle'],
    [[tmpdir(), '--policy', join(folder, 'policy.txt')], 'is inside a bundle'],
    [[tmpdir(), '--policy', noText], 'not UTF-8'],
    [[folder, '--since', join(folder, 'policy.txt')], 'is inside the bundle'],
    [[folder, '--force'], 'not an option'],
    [[folder, folder], 'give only one folder'],
  ])('exits with 2 for invalid arguments: %j', async (args, message) => {
    const log = console.error;
    console.error = (line: string) => errors.push(line);
    try {
      expect(await runs(...args)).toEqual([2, '']);
    } finally {
      console.error = log;
    }
    expect(errors.at(-1)).toContain(message);
  });
});
