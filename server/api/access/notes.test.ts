import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it, vi } from 'vitest';
import { BorrowerCode, borrowerAccountId, TransferCode } from '../../../bank/basics/chart.ts';
import { TransferFlag } from '../../../ledger/layout.ts';
import { Access } from '../../../proto/evenkeel/v1/access_pb.ts';
import { ErasureStatus, EventKind, Ledger } from '../../../proto/evenkeel/v1/ledger_pb.ts';
import { ACCESS_LOG_FOLDER } from '../access-log/format.ts';
import { readRecords } from '../access-log/records.ts';
import { folderSource } from '../access-log/source.ts';
import { GuardedCluster, numberOf, ROOT, u128 } from './testing/cluster.ts';

const { method } = Ledger;
const [EUR, USD] = [978, 840];
const { ERASED, ALREADY_ERASED, NOT_FOUND } = ErasureStatus;

// Each step builds on those before it. Transfers 1 and 4 are between accounts of code 1, transfer 2
// between those of code 2, and transfer 3 in another ledger.
describe('transfer notes with access control', () => {
  let cluster: GuardedCluster;
  const ids = [1, 2, 3, 4].map(u128);
  const erase = async (name: string, ...numbers: number[]) => {
    const { results } = await (await cluster.as(name)).call(method.eraseNotes, {
      ids: numbers.map(u128),
    });
    return results.map(({ status }) => status);
  };
  const texts = async (name: string, wanted = ids) => {
    const { transfers } = await (await cluster.as(name)).call(method.lookupTransfers, {
      ids: wanted,
      notes: true,
    });
    return transfers.map(({ note }) => (note!.erased ? 'erased' : note!.text));
  };
  const approve = async (name: string, number = 1) =>
    (await cluster.as(name)).call(Access.method.approve, { number });

  beforeAll(async () => {
    cluster = await GuardedCluster.start(1, { administrators: [ROOT, 'cert:second'] });
    await cluster.grant('cert:bank', 'writer');
    const bank = await cluster.as('cert:bank');
    const pairs = [
      [EUR, 1],
      [EUR, 2],
      [USD, 1],
      [EUR, 1],
    ] as const;
    const accounts = pairs.flatMap(([ledger, code], i) =>
      [10, 20].map((id) => ({ id: u128(id + i), ledger, code })),
    );
    await bank.call(method.createAccounts, { accounts });
    const transfers = pairs.map(([ledger], i) => ({
      id: ids[i]!,
      debitAccountId: u128(10 + i),
      creditAccountId: u128(20 + i),
      ledger,
      code: 1,
      note: { reference: 'R', text: `secret ${i + 1}` },
    }));
    await bank.call(method.createTransfers, { transfers });
    await cluster.grant('cert:all', 'reader');
    await cluster.grant('cert:cards', 'reader', { ledgers: [EUR], codes: [{ first: 1, last: 1 }] });
    for (const name of ['cert:eve', 'cert:emil'])
      await cluster.grant(name, 'compliance', { ledgers: [EUR] });
    await cluster.grant('cert:ursula', 'compliance', { ledgers: [USD] });
  });
  afterAll(() => cluster.remove());

  it('shows a note, and finds a reference, only with its transfer', async () => {
    expect(await texts('cert:cards')).toEqual(['secret 1', 'secret 4']);
    const ifReference = { case: 'reference', value: 'R' } as const;
    const page = await (await cluster.as('cert:cards')).call(method.queryTransfers, {
      ifReference,
      notes: true,
    });
    expect(page.transfers.map(({ transfer }) => transfer!.note!.text).sort()).toEqual([
      'secret 1',
      'secret 4',
    ]);
  });

  it("erases only in the caller's ledgers", async () => {
    expect(await erase('cert:eve', 1, 2, 3)).toEqual([ERASED, ERASED, NOT_FOUND]);
    expect(await erase('cert:eve', 1)).toEqual([ALREADY_ERASED]);
    expect(await texts('cert:all')).toEqual(['erased', 'erased', 'secret 3', 'secret 4']);
  });

  it('tells a stream only of erasures whose transfers it may see', async () => {
    const erasedFor = async (name: string, notes: boolean) => {
      const user = await cluster.as(name);
      const streams = [1, 2].map(async (unit) => {
        const { send, call, answers } = user.open(method.watchEvents);
        send({ unit, notes, tellCaughtUp: true });
        call.end();
        await vi.waitUntil(() => answers.some(({ caughtUp }) => caughtUp), {
          timeout: 5_000,
          interval: 5,
        });
        call.cancel();
        return answers
          .flatMap(({ events }) => events)
          .filter(({ kind }) => kind === EventKind.NOTE_ERASED);
      });
      return (await Promise.all(streams))
        .flat()
        .map(({ transferId }) => numberOf(transferId))
        .sort((a, b) => a - b);
    };
    expect(await erasedFor('cert:all', true)).toEqual([1, 1, 2]);
    expect(await erasedFor('cert:cards', true)).toEqual([1, 1]);
    expect(await erasedFor('cert:all', false)).toEqual([]);
  });

  it('waits under four eyes for a second person who has the role in that ledger', async () => {
    await (await cluster.as(ROOT)).call(Access.method.enableRights, { fourEyes: true });
    await expect(erase('cert:eve', 3, 4)).rejects.toThrow('approval_needed: request 1 waits');
    await expect(approve('cert:eve')).rejects.toThrow('own_request');
    await expect(approve('cert:ursula')).rejects.toThrow('may not decide on request 1');
    expect((await texts('cert:all'))[3]).toBe('secret 4');
    expect((await approve('cert:emil')).text).toBe(
      'erase in ledger 978 the notes of transfers 0x4',
    );
    expect((await texts('cert:all')).slice(2)).toEqual(['secret 3', 'erased']);
    const { waiting } = await (await cluster.as('cert:emil')).call(Access.method.listGrants, {});
    expect(waiting).toEqual([]);
  });

  it("erases a loan order's copies, and the hold's note that a post shows, under four eyes", async () => {
    const bank = await cluster.as('cert:bank');
    const [principal, current] = [BorrowerCode.principal, BorrowerCode.current].map((code) =>
      Buffer.from(borrowerAccountId(EUR, 7n, code).toString(16).padStart(32, '0'), 'hex'),
    );
    const accounts = [principal!, current!].map((id) => ({ id, ledger: EUR, code: 1 }));
    await bank.call(method.createAccounts, { accounts });
    const sides = { debitAccountId: principal!, creditAccountId: current!, ledger: EUR };
    const noted = { ...sides, code: TransferCode.draw, note: { text: 'secret' } };
    const transfers = [
      { ...sides, id: u128(5), code: TransferCode.limit, flags: TransferFlag.linked },
      { ...noted, id: u128(6), userData128: u128(5) },
      { ...noted, id: u128(7), flags: TransferFlag.pending },
      { id: u128(8), pendingId: u128(7), amount: u128(0), flags: TransferFlag.postPendingTransfer },
    ];
    await bank.call(method.createTransfers, { transfers });
    expect(await erase('cert:ursula', 5, 8)).toEqual([NOT_FOUND, NOT_FOUND]);
    await expect(erase('cert:eve', 5, 8)).rejects.toThrow('approval_needed: request 2 waits');
    expect(await texts('cert:all', [6, 8].map(u128))).toEqual(['secret', 'secret']);
    await approve('cert:emil', 2);
    expect(await texts('cert:all', [6, 8].map(u128))).toEqual(['erased', 'erased']);
  });

  it('needs a second person with the role in every ledger of the request', async () => {
    const transfers = [EUR, USD].map((ledger, i) => ({
      id: u128(31 + i),
      debitAccountId: u128(11 + i),
      creditAccountId: u128(21 + i),
      ledger,
      code: 1,
      note: { text: 'secret' },
    }));
    await (await cluster.as('cert:bank')).call(method.createTransfers, { transfers });
    await expect(cluster.grant('cert:both', 'compliance')).rejects.toThrow('request 3 waits');
    await approve('cert:second', 3);
    await expect(erase('cert:both', 31, 32)).rejects.toThrow('request 4 waits');
    for (const name of ['cert:eve', 'cert:ursula'])
      await expect(approve(name, 4)).rejects.toThrow('may not decide on request 4');
    const wanted = transfers.map(({ id }) => id);
    expect(await texts('cert:all', wanted)).toEqual(['secret', 'secret']);
    await approve('cert:second', 4);
    expect(await texts('cert:all', wanted)).toEqual(['erased', 'erased']);
  });

  it('logs who erased which notes, and none of their texts', async () => {
    await cluster.stop(1);
    const folder = join(cluster.path('data-1'), ACCESS_LOG_FOLDER);
    const files = readdirSync(folder, { recursive: true, withFileTypes: true }).filter((one) =>
      one.isFile(),
    );
    const log = files
      .map(({ parentPath, name }) => readFileSync(join(parentPath, name), 'utf8'))
      .join('');
    expect(log).toMatch(/cert:eve.*Ledger\/EraseNotes.*erased the notes of 0x1, 0x2/);
    expect(log).toMatch(/cert:emil.*Access\/Approve.*erased the notes of 0x4/);
    expect(log).toMatch(/cert:emil.*Access\/Approve.*erased the notes of 0x6, 0x7/);
    expect(log).not.toContain('secret');
    const filter = { fromMs: 0, toMs: Infinity, names: [], subject: { transfer: 2n } };
    const about = readRecords([folderSource(1, cluster.path('data-1'))], filter, () => {});
    expect(await Array.fromAsync(about, ({ detail }) => detail)).toContain(
      'erased the notes of 0x1, 0x2',
    );
  });
});
