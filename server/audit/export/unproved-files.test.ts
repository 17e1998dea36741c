import { expect, it } from 'vitest';
import type { BundleScope } from '../../../ledger/audit/bundle/request.ts';
import { madeUpLogs } from '../testing/made-up-logs.ts';
import { filesOf, SCOPES, smallBank } from '../testing/small-bank.ts';
import { type Files, outcomeOf, signedAgain } from '../testing/tampering.ts';

// An operator who has the bundle's key and true logs may add something that no log says, or leave
// out something that a log says. All of it is signed.

const logs = madeUpLogs(smallBank(), 2);
const policy = Buffer.from(logs.policy);
const since = [logs.epochs.newestCheckpoint()!.note];
const bundleOf = (scope: BundleScope) => filesOf(logs, { scope, since });
const all = bundleOf({ kind: 'all' });
const oneMore = Buffer.from([1, 0, 0, 0, 7]);

function signedWith(files: Files, path: string, bytes: Buffer | string): Files {
  return signedAgain(new Map([...files, [path, Buffer.from(bytes)]]), logs);
}

function outcome(files: Files): Promise<string> {
  return outcomeOf(files, { policy, since: since.map((note) => Buffer.from(note)) });
}

interface Info {
  readonly units: { unit: number; fromTime: string; balance?: string }[];
}

function saying(files: Files, change: (info: Info) => void): Files {
  const info = JSON.parse(files.get('bundle.json')!.toString()) as Info;
  change(info);
  return signedWith(files, 'bundle.json', JSON.stringify(info));
}

it.each(SCOPES)(
  'a bundle fails that has a statement of the operator beside what is proved: %s',
  async (scope) => {
    const files = bundleOf(scope);
    expect(await outcome(files)).toBe('VERIFIED');
    expect(await outcome(signedWith(files, 'statement.csv', '1,2,3'))).toBe('file_unproved');
  },
);

it.each([
  ['epochs/consistency-9', 'All balances are right.\n', 'base64'],
  ['epochs/consistency-9', `${'A'.repeat(43)}=\n`.repeat(65), 'proof_form'],
  ['epochs/epoch-9.tlog-proof', 'All balances are right.\n', 'proof_form'],
  ['epochs/epoch-2.txt', 'All balances are right.\n', 'file_unproved'],
  ['statement/consistency-2026', 'All balances are right.\n', 'file_unproved'],
  ['unit-1/account-7-has-1000-EUR', '', 'file_unproved'],
])('a statement under the name of a proof, or as a name alone, fails: %s', async (...forged) => {
  const [path, text, code] = forged;
  expect(await outcome(signedWith(all, path, text))).toBe(code);
});

it('a transfer that was booked once is not shown twice', async () => {
  const files = bundleOf({ kind: 'transfer', transfer: 50n });
  const proof = files.get('unit-1/transfer-0.tlog-proof')!;
  const twice = signedWith(files, 'unit-1/transfer-1.tlog-proof', proof);
  expect(await outcome(twice)).toBe('file_unproved');
});

it('bundle.json has no field that nobody checks, and none twice', async () => {
  const more = saying(all, ({ units }) => {
    units[0]!.balance = '1000';
  });
  expect(await outcome(more)).toBe('bundle_form');
  const text = all.get('bundle.json')!.toString();
  const twice = text.replace('"toEpoch"', '"toEpoch": 7, "toEpoch"');
  expect(await outcome(signedWith(all, 'bundle.json', twice))).toBe('bundle_form');
  const nested = text.replace(/"made": ".*"/, `"made": ${'['.repeat(1e6)}${']'.repeat(1e6)}`);
  expect(await outcome(signedWith(all, 'bundle.json', nested))).toBe('bundle_form');
});

it.each<BundleScope>([{ kind: 'transfer', transfer: 50n }, { kind: 'consistency' }])(
  'a period is rejected where no seal proves one: %s',
  async (scope) => {
    const later = saying(bundleOf(scope), ({ units }) => {
      units[0]!.fromTime = '1699999999000000000';
    });
    expect(await outcome(later)).toBe('bundle_form');
  },
);

it('opening balances of books that begin with nothing are not believed', async () => {
  const later = filesOf(logs, { from: { epoch: 1 } }).get('unit-1/states-from.bin')!;
  expect(await outcome(signedWith(all, 'unit-1/states-from.bin', later))).toBe('file_unproved');
  const shorter = saying(all, ({ units }) => {
    units[0]!.fromTime = '1699999999000000000';
  });
  expect(await outcome(shorter)).toBe('seal_order');
});

it.each<BundleScope>([{ kind: 'all' }, { kind: 'trial-balance' }])(
  'contents behind the last one that was logged fail: %s',
  async (scope) => {
    const [files, path] = [bundleOf(scope), 'unit-1/contents.bin'];
    const longer = Buffer.concat([files.get(path)!, oneMore]);
    expect(await outcome(signedWith(files, path, longer))).toBe('file_length');
  },
);

it('hashes beside a trial balance, which has all totals, fail', async () => {
  const [files, path] = [bundleOf({ kind: 'trial-balance' }), 'unit-1/totals.proof'];
  const text = 'All balances are right: 32 bytes';
  const longer = Buffer.concat([files.get(path)!, Buffer.from(text)]);
  longer.writeUInt32LE(longer.readUInt32LE(0) + 1, 0);
  expect(await outcome(signedWith(files, path, longer))).toBe('totals_root');
});

it('a trial balance without its contents fails with that reason', async () => {
  const files = [...bundleOf({ kind: 'trial-balance' })];
  const without = new Map(files.filter(([path]) => path !== 'unit-1/contents.bin'));
  expect(await outcome(signedAgain(without, logs))).toBe('file_missing');
});

it('a unit that was left out does not pass for one whose log only grew', async () => {
  const files = [...bundleOf({ kind: 'consistency' })];
  const without = new Map(files.filter(([path]) => !path.startsWith('unit-2/')));
  expect(await outcome(saying(without, ({ units }) => units.pop()))).toBe('unit_missing');
});
