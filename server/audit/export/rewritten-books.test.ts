import { describe, expect, it } from 'vitest';
import { verifyBundle } from '../../../ledger/audit/bundle/verify.mjs';
import {
  type MadeUpOptions,
  type MadeUpTransfer,
  MadeUpUnit,
  madeUpLogs,
  slotsOf,
} from '../testing/made-up-logs.ts';
import { filesOf, inMemory } from '../testing/small-bank.ts';
import { outcomeOf, signedAgain } from '../testing/tampering.ts';
import type { ExportedLogs } from './cluster-logs.ts';
import { LogFolder } from './log-folder.ts';
import { entryOf } from './period.ts';

// An operator who has all keys of the logs may write new books with other transfers, and sign them.
// Each log is then flawless by itself. Only those who have seen the honest log can tell.

function transfer(id: bigint, debit: bigint, credit: bigint, amount: bigint): MadeUpTransfer {
  return { id, debit, credit, amount, moves: [0n, amount] };
}

const HONEST = [
  transfer(10n, 1n, 2n, 1_000n),
  transfer(11n, 2n, 3n, 400n),
  transfer(12n, 2n, 1n, 70n),
  transfer(13n, 3n, 2n, 5n),
];

function logsOf(
  transfers: readonly MadeUpTransfer[],
  { epochs = 2, ...options }: MadeUpOptions & { readonly epochs?: number } = {},
): ExportedLogs {
  const unit = new MadeUpUnit(1, slotsOf());
  for (const account of [1n, 2n, 3n]) unit.account(account);
  for (const one of transfers) unit.transfer(one);
  unit.seal(1);
  unit.transfer(transfer(20n, 1n, 3n, 1n));
  unit.seal(2);
  return madeUpLogs([unit], epochs, options);
}

const honest = logsOf(HONEST);
const policy = Buffer.from(honest.policy);
const [first, second, third, fourth] = HONEST as [
  MadeUpTransfer,
  MadeUpTransfer,
  MadeUpTransfer,
  MadeUpTransfer,
];

const REWRITTEN: Readonly<Record<string, readonly MadeUpTransfer[]>> = {
  dropped: [first, second, fourth],
  added: [...HONEST, transfer(14n, 1n, 3n, 9n)],
  doubled: [first, second, { ...second, id: 15n }, third, fourth],
  moved: [first, third, second, fourth],
  edited: [first, { ...second, amount: 401n, moves: [0n, 401n] }, third, fourth],
};

/**
 * An auditor took these honest checkpoints away: one of the unit's log and one of the epochs' log.
 */
const checkpoints = [honest.units[0]!.store, honest.epochs].map(
  (store) => store.newestCheckpoint()!.note,
);

/** The bundle has proofs that lead on from the older checkpoints in `proved`. */
async function failures(
  logs: ExportedLogs,
  since: readonly string[] = [],
  proved: readonly string[] = [],
): Promise<string[]> {
  const files = inMemory(filesOf(logs, { since: proved }));
  const { verdict, claims } = await verifyBundle(files, {
    policy,
    since: since.map((note) => Buffer.from(note)),
  });
  expect(verdict).toBe(claims.every(({ holds }) => holds) ? 'VERIFIED' : 'FAILED');
  return claims.flatMap(({ code }) => code ?? []);
}

it('honest books are verified, also against what was taken away before', async () => {
  expect(await failures(honest)).toEqual([]);
  expect(await failures(honest, checkpoints)).toEqual([]);
});

describe.each(Object.entries(REWRITTEN))('books with a transfer %s', (_, transfers) => {
  it('fail where the other zones have not signed them', async () => {
    const codes = await failures(logsOf(transfers, { cosigners: ['hz1'] }));
    expect(codes).toEqual(['quorum_missing']);
  });

  it('fail against an older checkpoint, even if all zones have signed them', async () => {
    const forged = logsOf(transfers);
    // One operator may run all zones, and these can lie together. Such a bundle shows nothing by
    // itself.
    expect(await failures(forged)).toEqual([]);
    for (const checkpoint of checkpoints) {
      const proved = transfers.length > HONEST.length ? [checkpoint] : [];
      const [code, ...others] = await failures(forged, [checkpoint], proved);
      expect(['log_forked', 'log_shrank']).toContain(code);
      expect(others).toEqual([]);
    }
  });

  it('fail against the first epoch, even if the log of epochs has kept it and goes on from there', async () => {
    const early = logsOf(HONEST, { epochs: 1 });
    const since = [early.epochs.newestCheckpoint()!.note];
    const forged = logsOf(transfers, { firstEpochOf: early });
    const files = filesOf(forged, { since });
    // The exporter would describe this epoch by the new books.
    const { path, bytes } = new LogFolder('epochs', forged.epochs, 2).entry(
      'epoch-1',
      entryOf(early, 1),
      0,
    );
    const kept = signedAgain(new Map([...files, [path, Buffer.from(bytes)]]), forged);
    expect(await outcomeOf(kept, { policy })).toBe('VERIFIED');
    const codes = await outcomeOf(kept, { policy, since: [Buffer.from(since[0]!)] });
    expect(['log_forked', 'since_unproved']).toContain(codes);
  });

  it('fail if honest signatures are put under them', async () => {
    const forged = filesOf(logsOf(transfers), {});
    const unit = filesOf(honest, {}).get('unit-1/checkpoint')!;
    const checkpoint = forged.get('unit-1/checkpoint')!.toString();
    const signatures = unit.toString().split('\n\n')[1]!;
    const text = checkpoint.slice(0, checkpoint.indexOf('\n\n') + 2);
    forged.set('unit-1/checkpoint', Buffer.from(text + signatures));
    const { claims } = await verifyBundle(inMemory(forged), { policy, explain: true });
    expect(claims.flatMap(({ code }) => code ?? [])).toContain('signature_wrong');
  });
});

it.each([{ kind: 'all' }, { kind: 'ledger', ledger: 1 }] as const)(
  'books of $kind with an account outside its unit fail, whoever has signed them: no statement would show it',
  async (scope) => {
    const found = (ofSecond: bigint) => {
      const units = [1, 2].map((unit) => new MadeUpUnit(unit, slotsOf(2n)));
      for (const [i, unit] of units.entries()) {
        unit.account([1n, ofSecond][i]!);
        unit.seal(1);
      }
      const logs = madeUpLogs(units, 1);
      return outcomeOf(filesOf(logs, { scope }), { policy: Buffer.from(logs.policy) });
    };
    expect(await found(2n)).toBe('VERIFIED');
    expect(await found(1n)).toBe('account_elsewhere');
  },
);
