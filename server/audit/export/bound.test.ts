// Single tricks of a bank that has all keys. dishonest-bank.test.ts combines such tricks at random.

import { describe, expect, it } from 'vitest';
import type { BundleRequest } from '../../../ledger/audit/bundle/request.ts';
import {
  parsePolicy,
  type VerifyOptions,
  verifyBundle,
} from '../../../ledger/audit/bundle/verify.mjs';
import { cosign } from '../../../ledger/audit/cosignature.ts';
import { epochEntry } from '../../../ledger/audit/epochs.ts';
import {
  formatVerifierKey,
  KEY_TYPE,
  type SignerKey,
  signerKey,
} from '../../../ledger/audit/key.ts';
import { formatNote, parseNote } from '../../../ledger/audit/note.ts';
import { RowKind } from '../../../ledger/layout.ts';
import { type Claimed, ForgedLog, forge, POLICY } from '../testing/forger.ts';
import { clearingId, MadeUpUnit, madeUpLogs, slotsOf } from '../testing/made-up-logs.ts';
import { filesOf, inMemory, smallBank } from '../testing/small-bank.ts';
import { type Files, signedAgain, withFile } from '../testing/tampering.ts';
import { History, type Payment } from '../testing/two-histories.ts';

const PAID: Payment = {
  id: 100n,
  epoch: 2,
  unit: 0,
  debit: 1n,
  credit: 2n,
  amount: 100_000_000n,
  text: 'rent',
  erasedIn: 0,
};
const TRANSFER = { scope: { kind: 'transfer', transfer: 100n } } as const;
const STATEMENT = { scope: { kind: 'account', account: 1n } } as const;
const honest = new History([PAID]);
const cent = new History([{ ...PAID, amount: 1n }]);
/** The auditor has kept the checkpoint of epoch 2. */
const since = [Buffer.from(honest.checkpoint(2))];

/** Gives the first failure or the verdict, and then the warnings. */
async function outcome(files: Files | null, options: VerifyOptions = {}): Promise<string> {
  const { verdict, claims, warnings } = await verifyBundle(inMemory(files!), {
    policy: POLICY,
    ...options,
  });
  return [
    claims.find(({ holds }) => !holds)?.code ?? verdict,
    ...warnings.map(({ code }) => code),
  ].join(' ');
}

/** Each epoch names the history's seal with the given number. */
function claimedOf(history: History, seals = [1, 2, 3, 4], entries = history.entries): Claimed {
  const units = entries.map((own, unit) => new ForgedLog(unit + 1, own));
  return {
    units,
    epochs: seals.map((seal) =>
      units.map((log, unit) => log.head(log.leafOf(history.seal(unit, seal)) + 1)),
    ),
  };
}

const forged = (content: Files | null, claimed: Claimed) =>
  signedAgain(forge(content!, claimed), honest.logs);

/** The logs keep what the auditor's checkpoint binds, and go on with all that is different in `other`. */
function grafted(other: History, request: Partial<BundleRequest>): Files {
  const kept = claimedOf(honest, [1, 2]).epochs;
  const entries = honest.entries.map((own, unit) => {
    const before = own.slice(0, kept[1]![unit]!.size);
    return [
      ...before,
      ...other.entries[unit]!.filter((entry) => !before.some((one) => one.equals(entry))),
    ];
  });
  const { units, epochs } = claimedOf(other, [3, 4], entries);
  const states = [...honest.bundle(request, { older: 2 })!].filter(([path]) =>
    /(states|totals)-2/.test(path),
  );
  return forged(new Map([...other.bundle(request, { older: 2 })!, ...states]), {
    units,
    epochs: [...kept, ...epochs],
  });
}

describe("beyond the bundle's last epoch", () => {
  it('a transfer is neither exported nor verified', async () => {
    expect(() =>
      filesOf(madeUpLogs(smallBank(), 2), { scope: { kind: 'transfer', transfer: 15n } }),
    ).toThrow('transfer_not_found');
    expect(await outcome(forged(honest.bundle(TRANSFER), claimedOf(honest, [1, 2])))).toBe(
      'VERIFIED',
    );
    expect(await outcome(forged(honest.bundle(TRANSFER), claimedOf(honest, [1])))).toBe(
      'leaf_unbound',
    );
  });

  it('an erasure is not vouched for', async () => {
    const erasing = new History([{ ...PAID, erasedIn: 3 }]);
    const files = forged(erasing.bundle({ ...TRANSFER, notes: true }), claimedOf(erasing, [1, 2]));
    expect(await outcome(files)).toBe('VERIFIED unbound');
    expect(await outcome(files, { strict: true })).toBe('unbound unbound');
  });

  it('no earlier epoch may have leaves', async () => {
    const shrunk = claimedOf(honest, [1, 2, 1]);
    expect(await outcome(forged(honest.bundle({ to: { epoch: 2 } }), shrunk))).toBe(
      'log_shrank beyond_period',
    );
    expect(
      await outcome(forged(honest.bundle({ scope: { kind: 'consistency' } }), shrunk), { since }),
    ).toBe('log_shrank');
  });
});

describe('what is appended after the kept checkpoint', () => {
  it.each([
    ['statement_changed', cent, STATEMENT],
    ['statement_changed', new History([]), { scope: { kind: 'ledger', ledger: 1 } }],
    ['backdated', cent, TRANSFER],
    ['note_late', new History([{ ...PAID, text: 'gift' }]), { ...TRANSFER, notes: true }],
    ['note_late', new History([{ ...PAID, text: 'gift' }]), { ...STATEMENT, notes: true }],
  ] as const)('does not stand in for the past: %s', async (code, other, request) => {
    expect(await outcome(grafted(honest, request), { since })).toBe('VERIFIED');
    expect(await outcome(grafted(other, request), { since })).toBe(code);
  });

  it('is shown as new if it has an old id, which all books and a statement refuse', async () => {
    const again = { ...PAID, epoch: 3, amount: 1n, text: null };
    const { claims } = await verifyBundle(inMemory(grafted(new History([again]), TRANSFER)), {
      policy: POLICY,
      since,
    });
    expect(claims.at(-2)!.text).toMatch(/moves 1 minor .*; log entry \d+, after epoch 2$/);
    for (const request of [{}, STATEMENT])
      expect(await outcome(new History([PAID, again]).bundle(request))).toBe('transfer_twice');
  });
});

it("a proof of one unit continues the others' past, or says that it does not", async () => {
  const request = { scope: { kind: 'balance', account: 9n }, to: { epoch: 2 } } as const;
  const { units, epochs } = claimedOf(cent, [3, 4]);
  const switched = { units, epochs: [...claimedOf(honest, [1, 2]).epochs, ...epochs] };
  expect(await outcome(forged(cent.bundle(request, { older: 2 }), switched), { since })).toBe(
    'proof_root',
  );
  expect(await outcome(forged(cent.bundle(request), switched), { since })).toBe('VERIFIED unbound');
});

it.each([
  [{}, 'VERIFIED'],
  [{ scope: { kind: 'ledger', ledger: 1 }, from: { epoch: 2 } }, 'VERIFIED'],
  [STATEMENT, 'VERIFIED unbound unbound'],
] as const)('a bundle in the form of release 0.4.0 verifies (%#)', async (request, expected) => {
  expect(await outcome(honest.bundle(request, { older: 2, isUnlinked: true }), { since })).toBe(
    expected,
  );
});

it('all books of an earlier period warn that their checkpoint covers more', async () => {
  expect(await outcome(honest.bundle({ to: { epoch: 2 } }))).toBe('VERIFIED beyond_period');
});

it.each([
  [2, /unit$/],
  [3, /; sealed after epoch 2$/],
])('a balance at epoch %i says whether it is new, whatever its time', async (epoch, text) => {
  const files = honest.bundle(
    { scope: { kind: 'balance', account: 1n }, to: { epoch } },
    { older: 2 },
  )!;
  const { claims } = await verifyBundle(inMemory(files), { policy: POLICY, since });
  expect(claims.at(-2)!.text).toMatch(text);
});

it.each([
  [555n, 'VERIFIED'],
  [10n, 'VERIFIED id_reused'],
  [20n, 'VERIFIED id_reused'],
])(
  "in a ledger's bundle, the far leg of transfer 555 with the id %i gives %s",
  async (id, expected) => {
    const slots = slotsOf(8n, 9n);
    const [home, far] = [new MadeUpUnit(1, slots), new MadeUpUnit(2, slots)];
    for (const account of [1n, 2n, clearingId(1, 2)]) home.account(account);
    for (const account of [8n, 9n, clearingId(1, 1)]) far.account(account);
    const sent = { id: 555n, debit: 1n, credit: 9n, amount: 1n, moves: [0n, 1n] } as const;
    home.transfer({ ...sent, id: 10n, credit: 2n });
    far.transfer({ ...sent, id: 20n, debit: 8n });
    home.transfer({ ...sent, leg: RowKind.reservation, otherUnit: 2, moves: [1n, 0n] });
    home.transfer({ ...sent, leg: RowKind.debitSide, otherUnit: 2, moves: [-1n, 1n] });
    far.transfer({ ...sent, id, leg: RowKind.creditSide, otherUnit: 1 });
    for (const unit of [home, far]) unit.seal(1);
    expect(
      await outcome(filesOf(madeUpLogs([home, far], 1), { scope: { kind: 'ledger', ledger: 1 } })),
    ).toBe(expected);
  },
);

it.each(['account', 'balance'] as const)('a spread %s needs each of its parts', async (kind) => {
  const account = 2n ** 128n - 2n ** 65n + 5n;
  const units = [1n, 9n].map((debit, i) => {
    const unit = new MadeUpUnit(i + 1, slotsOf(9n));
    for (const one of [debit, account]) unit.account(one);
    unit.transfer({ id: debit, debit, credit: account, amount: 7n, moves: [0n, 7n] });
    unit.seal(1);
    return unit;
  });
  const logs = madeUpLogs(units, 1);
  const files = filesOf(logs, { scope: { kind, account } });
  const listing = (...places: number[]): Promise<string> => {
    const changed = withFile(files, 'bundle.json', (bytes) => {
      const info = JSON.parse(bytes.toString());
      info.units = places.map((place) => info.units[place]);
      return Buffer.from(`${JSON.stringify(info, null, 2)}\n`);
    });
    return outcome(signedAgain(changed, logs));
  };
  expect(await listing(0, 1)).toBe('VERIFIED');
  expect(await listing(0)).toBe('unit_missing');
  expect(await listing(0, 0)).toBe('bundle_form');
});

it("a statement has nothing of a counterparty's balance or other transfers", () => {
  const unit = new MadeUpUnit(1, slotsOf());
  for (const account of [1n, 2n, 3n]) unit.account(account);
  const amount = 0x5a_4b_3c_2d_1en;
  unit.transfer({ id: 10n, debit: 3n, credit: 2n, amount, moves: [0n, amount] });
  unit.transfer({ id: 11n, debit: 2n, credit: 1n, amount: 1n, moves: [0n, 1n] });
  unit.seal(1);
  const logs = madeUpLogs([unit], 1);
  // Sums with the amount have these bytes too.
  const showing = (account: bigint): string[] =>
    [...filesOf(logs, { scope: { kind: 'account', account } })]
      .filter(([, bytes]) => bytes.includes('2d3c4b5a', 0, 'hex'))
      .map(([path]) => path);
  expect(showing(2n)).not.toEqual([]);
  expect(showing(1n)).toEqual([]);
});

it('the proof of an id distinguishes 2 transfers from 2 legs of one', async () => {
  const twice = new History([PAID, { ...PAID, unit: 1, debit: 8n, credit: 9n, text: null }]);
  expect(await outcome(twice.bundle(TRANSFER))).toBe('VERIFIED id_reused');
  expect(
    await outcome(
      filesOf(madeUpLogs(smallBank(), 2), { scope: { kind: 'transfer', transfer: 50n } }),
    ),
  ).toBe('VERIFIED');
});

it('an id that two units have booked is named', async () => {
  const files = new History([PAID, { ...PAID, unit: 1, debit: 8n, credit: 9n, text: null }]).bundle(
    {},
  )!;
  expect(await verifyBundle(inMemory(files), { policy: POLICY, strict: true })).toMatchObject({
    verdict: 'VERIFIED',
    warnings: [
      {
        code: 'id_reused',
        text: 'transfer 100 is the id of different transfers in unit-1 and unit-2',
      },
    ],
  });
});

it.each([
  '.DS_Store',
  'unit-1/.DS_Store',
  'epochs/Thumbs.db',
  'desktop.ini',
  'unit-2/._records.bin',
  '__MACOSX/unit-1',
])('%s is ignored with a warning', async (path) => {
  const files = filesOf(honest.logs, {}).set(path, Buffer.from('x'));
  expect(await outcome(files, { strict: true })).toBe('VERIFIED file_ignored');
  expect(await outcome(files.set('.DS_Store.txt', Buffer.from('x')))).toBe(
    'file_unlisted file_ignored',
  );
});

describe('witnesses', () => {
  const [a, b, stranger] = [1, 2, 3].map((n) =>
    signerKey(`w${n}`, KEY_TYPE.cosignature, Buffer.alloc(32, n)),
  ) as [SignerKey, SignerKey, SignerKey];
  const listOf = (quorum: string) =>
    `witness a ${formatVerifierKey(a)}\nwitness b ${formatVerifierKey(b)}\ngroup g ${quorum} a b\nquorum g\n`;
  const whole = claimedOf(honest);
  const bundle = forged(honest.bundle(TRANSFER), claimedOf(honest, [1, 2]));

  function seen(
    { units, epochs }: Claimed,
    key: SignerKey,
    { seconds = 9, cluster = 'c0ffee' } = {},
  ) {
    const log = new ForgedLog(
      0,
      epochs.map((heads, i) => Buffer.from(epochEntry(i + 1, heads))),
    );
    return [log, ...units].map((one) => {
      const text = parseNote(one.checkpoint).text.replace('c0ffee', cluster);
      const proofs = one
        .files(one.entries.map((_, i) => i + 1))
        .slice(1)
        .map(([name, lines]) => [name.split('-')[1], lines.trim().split('\n')]);
      return {
        checkpoint: formatNote({ text, signatures: [cosign(text, key, seconds)] }),
        proofs: Object.fromEntries(proofs),
      };
    });
  }
  const by = (list: string, ...files: object[][]) => ({
    witnesses: Buffer.from(list),
    witnessed: files.map((logs) => Buffer.from(JSON.stringify({ version: 1, logs }))),
  });

  it('count once each, and only if the auditor names them', async () => {
    expect(await outcome(bundle, by(listOf('all'), seen(whole, a), seen(whole, b)))).toBe(
      'VERIFIED',
    );
    expect(await outcome(bundle, by(listOf('any'), seen(whole, b)))).toBe('VERIFIED');
    expect(
      await outcome(
        bundle,
        by(listOf('all'), seen(whole, a), seen(whole, a), seen(whole, stranger)),
      ),
    ).toBe('witnesses_missing');
    expect(await outcome(bundle, by(POLICY.toString(), seen(whole, a)))).toBe('policy_form');
  });

  it('must have seen the units too, since one log of epochs can name two pasts', async () => {
    const epochs = [...whole.epochs.slice(0, 2), ...claimedOf(cent, [3, 4]).epochs];
    const other = { units: claimedOf(cent).units, epochs };
    const logs = seen({ ...whole, epochs }, a);
    const second = forged(cent.bundle(TRANSFER), other);
    expect(await outcome(second)).toBe('VERIFIED');
    expect(await outcome(bundle, by(listOf('any'), logs))).toBe('VERIFIED');
    expect(await outcome(second, by(listOf('any'), logs))).toBe('log_forked');
    expect(await outcome(second, by(listOf('any'), [logs[0]!]))).toBe('unwitnessed');
    expect(
      await outcome(second, by(listOf('any'), [logs[0]!, ...seen(other, stranger).slice(1)])),
    ).toBe('witnesses_missing');
  });

  it('with an unknown type of key are refused by that name', () => {
    const key = `w+00000000+${Buffer.alloc(1 + 1_312, 6).toString('base64')}`;
    expect(() => parsePolicy(Buffer.from(`witness w ${key}\nquorum w`))).toThrow(
      'w has type 6 (ML-DSA-44)',
    );
  });
});
