import { spawnSync } from 'node:child_process';
import { readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { zstdDecompressSync } from 'node:zlib';
import { generateX25519Identity, identityToRecipient } from 'age-encryption';
import { expect, onTestFinished, test } from 'vitest';
import { block, blockAccount, chain, id, liftOf, pending, post } from '../../client/index.ts';
import * as verifier from '../../ledger/audit/bundle/verify.mjs';
import { connect, startCluster } from './support/cluster.ts';
import { Command, run } from './support/command.ts';
import { tempFolder } from './support/defer.ts';
import {
  EUR,
  expectAllOk,
  idIn,
  openBank,
  openPlaced,
  payment,
} from './support/placed-accounts.ts';
import { RELEASE_0_1, RELEASE_0_2, unpackRelease, whyNoRelease } from './support/releases.ts';

const SECRET = 'Dr Okonkwo, oncology';
const RENT = {
  reference: '=1+1',
  text: '房租 <script>',
  metadata: { flat: '4' },
  valueDay: '2026-01-31',
};

/** Runs a command that must succeed, and gives its stdout. */
async function evenkeel(line: string): Promise<string> {
  const end = await run(onTestFinished, line.split(' '));
  expect(end.code, `${line}\n${end.stderr}${end.stdout}`).toBe(0);
  return end.stdout;
}

/** Gives the code of the first claim that fails, and otherwise what was found of notes. */
async function outcomeOf(folder: string, by = verifier): Promise<string> {
  const { claims } = await by.verifyBundle(await by.openFolder(folder));
  const failed = claims.find(({ holds }) => !holds);
  return failed?.code ?? claims.find(({ claim }) => claim === 'notes')?.text ?? 'holds';
}

function hasText(folder: string, text: string): boolean {
  return readdirSync(folder, { recursive: true, withFileTypes: true }).some((entry) => {
    if (!entry.isFile()) return false;
    const bytes = readFileSync(join(entry.parentPath, entry.name));
    return (entry.name.endsWith('.zst') ? zstdDecompressSync(bytes) : bytes).includes(text);
  });
}

test('notes are proved, fed, backed up and restored, and an erased one stays erased', async ({
  skip,
}) => {
  const lack = whyNoRelease(RELEASE_0_1) ?? whyNoRelease(RELEASE_0_2);
  skip(lack !== null, lack ?? '');
  const root = tempFolder(onTestFinished);
  const file = (name: string): string => join(root, name);
  unpackRelease(RELEASE_0_1, file(RELEASE_0_1));
  const [node, released] = unpackRelease(RELEASE_0_2, file(RELEASE_0_2)) as [string, string];
  const older = await Promise.all(
    [RELEASE_0_1, RELEASE_0_2].map(
      (commit): Promise<typeof verifier> =>
        import(file(`${commit}/ledger/audit/bundle/verify.mjs`)),
    ),
  );
  const cluster = await startCluster(onTestFinished, file('bank'));
  const at = `--servers ${cluster.addresses.join()}`;
  const client = connect(onTestFinished, cluster.addresses);
  await client.createLedger({ number: 5_000, currency: 'minibank', scale: 2, currencyCode: 'CNY' });
  await openBank(client);
  const { ann, bob, eve } = await openPlaced(client, {
    ann: { unit: 1 },
    bob: { unit: 2 },
    eve: { unit: 3 },
  });
  expectAllOk(await client.createAccounts([blockAccount(EUR)]));
  const hold = { ...pending(payment(ann, bob, 9n)), note: { text: 'hotel' } };
  expectAllOk(await client.createTransfers([hold]));
  const { epoch } = await client.trialBalance();

  const clinic = { ...payment(ann, bob, 1n), note: { text: SECRET, valueDay: '2026-02-01' } };
  // The second member's note lies in unit 1, which has neither of its accounts.
  const members = chain([payment(ann, eve, 2n), { ...payment(eve, bob, 2n), note: RENT }]);
  const posted = post(hold, { id: id() });
  const blocks = (['debits', 'credits'] as const).map((sides) =>
    block({ id: id(), accountId: bob, ledger: EUR, sides, reason: 'court order' }),
  );
  for (const transfers of [[clinic], members, [posted], blocks, [liftOf(blocks[1]!, { id: id() })]])
    expectAllOk(await client.createTransfers(transfers));
  const refused = { ...payment(ann, await idIn(client, 2), 1n), note: { text: 'to nobody' } };
  expect(await client.createTransfers([refused])).toMatchObject([{ ok: false }]);
  await evenkeel(`audit export ${file('before')} --notes ${at}`);
  const { epoch: first } = JSON.parse(await evenkeel(`backup ${file('backup')} --json ${at}`));
  await evenkeel(`feed ${file('lake')} --notes --until now ${at}`);

  await client.eraseNotes([clinic.id]);
  const plain = [
    'export #',
    'export # --ledger EUR',
    `prove statement ${bob} #`,
    `prove balance ${bob} #`,
    `prove transfer ${blocks[0]!.id} #`,
    'prove trial-balance #',
  ];
  for (const [i, line] of plain.entries()) {
    await evenkeel(`audit ${line.replace('#', file(`plain-${i}`))} ${at}`);
    for (const by of [verifier, ...older])
      expect(await outcomeOf(file(`plain-${i}`), by), line).toBe('holds');
  }
  await evenkeel(`audit prove statement ${bob} ${file('after')} --from ${epoch} --notes ${at}`);
  expect(await outcomeOf(file('before'))).toMatch(/^5 notes .* 0 of them are erased/);
  expect(await outcomeOf(file('after'))).toMatch(/^5 notes .* 1 of them are erased/);
  for (const by of older) expect(await outcomeOf(file('after'), by)).toBe('bundle_form');
  const folders = ['before', 'after', 'plain-0', 'backup'];
  expect(folders.map((name) => hasText(file(name), SECRET))).toEqual([true, false, false, true]);

  const watch = new Command(onTestFinished, `watch --from 0 --notes ${at}`.split(' '));
  await watch.says('stdout', /note_erased/, 30_000);
  await watch.says('stdout', /note "房租 <script>" {2}reference "=1\+1"/, 30_000);
  await watch.says('stdout', /blocking_debit {2}note "court order"/, 30_000);
  watch.signal('SIGTERM');
  const fed = await evenkeel(`feed ${file('lake')} --notes --until now --json ${at}`);
  expect(JSON.parse(fed)).toMatchObject({ events: 1 });

  await evenkeel(`backup ${file('backup')} ${at}`);
  await evenkeel(`backup ${file('anew')} ${at}`);
  expect([SECRET, 'hotel'].map((text) => hasText(file('anew'), text))).toEqual([false, true]);
  const secret = await generateX25519Identity();
  await evenkeel(`backup ${file('sealed')} --recipient ${await identityToRecipient(secret)} ${at}`);
  expect(readdirSync(file('sealed'), { recursive: true }).join()).toContain('notes-1.zst.age');
  writeFileSync(file('identity'), secret);
  await evenkeel(`backup ${file('sealed')} --verify --identity ${file('identity')}`);
  const refusal = spawnSync(node, [released, 'restore', file('backup'), '--into', file('none')], {
    encoding: 'utf8',
  });
  expect(refusal.stderr).toMatch(/backup_foreign.*has format 2/);
  await cluster.stop();

  // The first cut has the text, and the second its erasure.
  await evenkeel(`restore ${file('backup')} --into ${file('newest')}`);
  await evenkeel(`restore ${file('backup')} --to ${first} --into ${file('earlier')}`);
  for (const name of ['newest', 'earlier'])
    expect([SECRET, 'hotel'].map((text) => hasText(file(name), text))).toEqual([false, true]);
  const { addresses } = await startCluster(onTestFinished, file('earlier'));
  const restored = connect(onTestFinished, addresses);
  const found = await restored.lookupTransfers([clinic.id, members[1]!.id, posted.id], {
    notes: true,
  });
  expect(found.map(({ note }) => note)).toEqual([
    { erased: true, valueDay: '2026-02-01' },
    RENT,
    hold.note,
  ]);
  expect(
    await restored.createTransfers([payment(bob, ann, 1n), payment(ann, bob, 1n)]),
  ).toMatchObject([{ status: 'debit_account_blocked' }, { ok: true }]);
  expect(await restored.ledgers()).toContainEqual(expect.objectContaining({ currencyCode: 'CNY' }));
  await evenkeel(`audit export ${file('restored')} --notes --servers ${addresses.join()}`);
  expect(await outcomeOf(file('restored'))).toMatch(/^5 notes .* 1 of them are erased/);
});
