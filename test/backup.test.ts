import { execFileSync, spawnSync } from 'node:child_process';
import {
  cpSync,
  existsSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  renameSync,
  rmSync,
  truncateSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { zstdCompressSync, zstdDecompressSync } from 'node:zlib';
import { generateX25519Identity, identityToRecipient } from 'age-encryption';
import { afterAll, beforeAll, beforeEach, describe, expect, it, onTestFinished, vi } from 'vitest';
import {
  accountId,
  block,
  blockAccount,
  chain,
  EvenkeelClient,
  id,
  liftOf,
  TransferFlag,
} from '../client/index.ts';
import { BasePartKind } from '../ledger/audit/base.ts';
import type { BundlePart } from '../ledger/audit/bundle/request.ts';
import { verifyBundle } from '../ledger/audit/bundle/verify.mjs';
import { formatNote, signText } from '../ledger/audit/note.ts';
import type { BackupRequest } from '../ledger/backup/cut.ts';
import { isRemoteNotesRule } from '../ledger/horizon.ts';
import {
  ACCOUNT_ROW_WORDS,
  AccountWord,
  CHANNEL_ROW_WORDS,
  ChannelRowWord,
  TransferRowWord,
  TransferWord,
} from '../ledger/layout.ts';
import { Machine } from '../ledger/machine/machine.ts';
import { brokenChannels } from '../ledger/promotion/broken-channels.ts';
import { Random } from '../ledger/testing/random.ts';
import { getWords } from '../ledger/testing/records.ts';
import { concat } from '../ledger/words.ts';
import { freePorts } from '../live/cluster/free-ports.ts';
import { until } from '../live/until.ts';
import { AuditCalls } from '../server/audit/calls.ts';
import { inChunks } from '../server/audit/export/chunks.ts';
import type { ExportedLogs } from '../server/audit/export/cluster-logs.ts';
import { exportCut } from '../server/audit/export/cut.ts';
import type { CutSettings } from '../server/audit/export/cut-settings.ts';
import { requestLocal } from '../server/audit/export/local-replica.ts';
import { RECORDS_AT_ONCE } from '../server/audit/log/entries.ts';
import { AuditStore } from '../server/audit/log/store.ts';
import { madeUpLogs, withCrossings } from '../server/audit/testing/made-up-logs.ts';
import { inMemory } from '../server/audit/testing/small-bank.ts';
import { CheckedFile } from '../server/books/file/checked-file.ts';
import { booksFile } from '../server/books/file/connection.ts';
import { AuditReader } from '../server/books/read/audit-reader.ts';
import { BooksReader } from '../server/books/read/reader.ts';
import { readState } from '../server/books/snapshot/reader.ts';
import { unlimitedGrant } from '../server/core/access/grant.ts';
import { decodeBaseParts } from '../server/core/books/base.ts';
import { type BooksChunk, SnapshotTable } from '../server/core/books/snapshot.ts';
import { EvenkeelError } from '../server/core/error.ts';
import type { ClusterHorizon } from '../server/core/registry/horizon.ts';
import { ServerProcess } from '../server/node/process/server-process.ts';
import { checkConfig } from '../server/system/config/config.ts';
import type { ConfigInput } from '../server/system/config/schema.ts';
import { TOLERANT } from '../server/system/config/testing/stalls.ts';
import { addCut, defaultRate, type FetchCut } from '../tools/backup/add-cut.ts';
import { Backup } from '../tools/backup/backup.ts';
import { type BaseBackup, baseFileHash, chunksIn, encodeChunks } from '../tools/backup/base.ts';
import { type CopyBaseOptions, copyBase } from '../tools/backup/bases/copy.ts';
import { type MakeBaseOptions, makeBase } from '../tools/backup/bases/make.ts';
import { baseToArchive } from '../tools/backup/bases/to-archive.ts';
import { foldersBefore, verifyBases, verifyToArchive } from '../tools/backup/bases/verify.ts';
import { BackupChain, type ChainStart } from '../tools/backup/chain.ts';
import { fingerprintOf } from '../tools/backup/cut.ts';
import { findInBackup } from '../tools/backup/find-transfer.ts';
import type { CutPoint } from '../tools/backup/folder-names.ts';
import { CutFolders } from '../tools/backup/folders.ts';
import { identitiesOf, type Recipients, recipientsOf } from '../tools/backup/keys.ts';
import { restore } from '../tools/backup/restore/restore.ts';
import { FolderStore } from '../tools/backup/store/folder-store.ts';
import { BookedUnit, EVER, UNITS, worldAfter } from './random-world.ts';

const seed = Number(process.env.EVENKEEL_SEED ?? 1) >>> 0;
const BLOCK_BYTES = 8_192;
const EUR = { ledger: 978, currency: 'EUR', scale: 2 };
const GRANT = {
  ...unlimitedGrant('cert:cards', 'writer'),
  ledger: 978,
  codes: [{ first: 1, last: 9 }],
};

const SETTINGS: CutSettings = {
  survives: 'city',
  copies: 3,
  zones: [],
  unitLimits: [],
  rightsInForce: false,
  waitingRequests: 0,
  address: 'localhost:7401',
  config: { 'limits.diskReserveBytes': 1 },
};

const root = mkdtempSync(join(tmpdir(), 'evenkeel-backup-'));
const [sound, copy, into] = ['sound', 'copy', 'into'].map((name) => join(root, name)) as [
  string,
  string,
  string,
];
let units: BookedUnit[];
let logs: ExportedLogs;
/** The last epoch was sealed when nothing was under way, and all others under load. */
let epochs: number[];

function* piecesOf(
  { fromEpoch, withSettings }: BackupRequest,
  epoch: number,
  from = madeUpLogs(units, epoch),
  horizon?: ClusterHorizon,
): Generator<BundlePart> {
  const crossings = units.map(({ machine }) => machine.sealedCrossings);
  const registry = { ledgers: [EUR], fourEyes: false, grants: [GRANT], horizon };
  // The first cut is as a server of 0.2.0 makes it.
  const settings = withSettings && epoch > 1 ? SETTINGS : undefined;
  const task = { fromEpoch, epoch, registry, settings };
  yield* inChunks(exportCut(withCrossings(from, crossings), task, BLOCK_BYTES));
}

function backUp(
  folder: string,
  pieces: (request: BackupRequest) => Iterable<BundlePart>,
  policy: Uint8Array | null = null,
  recipients?: Recipients,
) {
  async function* ask(request: BackupRequest) {
    for (const piece of pieces(request)) yield await Promise.resolve(piece);
  }
  return addCut({
    store: new FolderStore(folder),
    ask,
    policy,
    recipients,
    recordsPerSecondMax: Infinity,
    onProgress: () => {},
  });
}

beforeAll(async () => {
  const world = worldAfter(seed, new Random(seed), { endsWithSeal: true });
  units = UNITS.map((unit) => new BookedUnit(world, unit));
  epochs = Array.from({ length: units[0]!.epoch }, (_, i) => i + 1);
  logs = madeUpLogs(units, epochs.length);
  for (const epoch of epochs) await backUp(sound, (request) => piecesOf(request, epoch));
});
beforeEach(() => {
  for (const folder of [copy, into]) rmSync(folder, { recursive: true, force: true });
});
afterAll(() => rmSync(root, { recursive: true }));

const open = (folder: string, point: CutPoint = null, policy: Uint8Array | null = null) =>
  BackupChain.open(new FolderStore(folder), point, policy);

/** Founds a cluster of one server. */
async function restored(chain: BackupChain, meanwhile = () => {}): Promise<ConfigInput> {
  const [port, peerPort] = await freePorts(2);
  const config: ConfigInput = {
    clusterId: 'ba'.repeat(16),
    server: 1,
    dataDir: join(into, 'data'),
    units: UNITS.length,
    ledgers: [EUR],
    zones: [{ name: 'new', city: 'new', leaderWeight: 1 }],
    servers: [
      { id: 1, zone: 'new', address: `127.0.0.1:${port}`, peerAddress: `127.0.0.1:${peerPort}` },
    ],
    consensus: TOLERANT,
    limits: { segmentBytes: 4 << 20 },
    audit: { secretFile: join(into, 'secret'), checkpointMs: 50 },
  };
  const write = (secret: string) => {
    writeFileSync(join(into, 'secret'), secret);
    return Promise.resolve([{ config, dataFolder: config.dataDir }]);
  };
  await restore(chain, into, { clusterId: config.clusterId, servers: 1, write }, meanwhile);
  return config;
}

const start = (config: ConfigInput, faults: unknown[] = []) =>
  ServerProcess.start(
    checkConfig(config, 'test'),
    (level, text) => level === 'error' && faults.push(text),
    (error) => faults.push(error),
  );

/** A restore lets each unit forget its decisions, and changes nothing else of the channels. */
function sequencesOf(channels: Uint32Array): Uint32Array {
  return channels.filter((_, at) => at % CHANNEL_ROW_WORDS !== ChannelRowWord.forgottenThrough);
}

describe(`a restored cluster (seed ${seed})`, () => {
  it('finds the settings of its cut, and none in a cut of an older server', async () => {
    expect(await (await open(sound)).settings()).toEqual(SETTINGS);
    expect(await (await open(sound, { epoch: 1 })).settings()).toBeNull();
  });

  it('has exactly the books of the original cluster', async () => {
    await restored(await open(sound));
    for (const { unit, books } of units) {
      const file = booksFile(join(into, 'data', 'books'), unit);
      const reader = new BooksReader(file);
      const checked = new CheckedFile(file);
      const [was, is] = [books.load(), reader.image()];
      // These two checksums cover every transfer, requested amount, history row, event and failed
      // id.
      const { rowSum, burntSum, keyGeneration, ruleVersion } = units[unit - 1]!.state();
      expect(readState(checked)).toMatchObject({ rowSum, burntSum, keyGeneration, ruleVersion });
      expect(concat([...is.accounts])).toEqual(concat([...was.accounts]));
      expect(concat([...is.timeouts])).toEqual(concat([...was.timeouts]));
      expect([is.seals, is.slots]).toEqual([was.seals, was.slots]);
      expect(sequencesOf(is.channels)).toEqual(sequencesOf(was.channels));
      const all = { source: { kind: 'all' }, ...EVER } as const;
      expect(concat(reader.scan(all))).toEqual(concat(books.scan(all)));
      checked.database.close();
      reader.close();
    }
  });

  it('can be promoted before any further transfer has crossed', async () => {
    await restored(await open(sound));
    const machines = UNITS.map((unit) => {
      const reader = new BooksReader(booksFile(join(into, 'data', 'books'), unit));
      onTestFinished(() => reader.close());
      const idFilter = { bytesMax: () => 0, windowIds: 1_024 };
      return Machine.load(
        { unit, hashSeed: 1, residentTransfersMax: 1_024, idFilter },
        reader.image(),
      );
    });
    expect(brokenChannels(machines)).toEqual([]);
  });

  it('finishes the crossings that were open at the cut, and proves that it continues the original logs', async () => {
    const openAt = (epoch: number) =>
      units.reduce(
        (sum, { machine }) => sum + (machine.sealedCrossings.get(epoch)?.opened.length ?? 0),
        0,
      );
    const epoch = epochs.reduce((most, one) => (openAt(one) > openAt(most) ? one : most));
    const config = await restored(await open(sound, { epoch }));
    const faults: unknown[] = [];
    const server = await start(config, faults);
    const client = new EvenkeelClient({ addresses: [server.address] });
    const calls = new AuditCalls();
    try {
      await server.ready();
      await until('all crossings to end', 30_000, async () => {
        const { units: views } = await client.topology();
        return views.every(({ openCrossings }) => openCrossings === 0);
      });
      expect((await client.trialBalance()).wrong).toEqual([]);
      expect(await client.ledgers()).toEqual([{ number: 978, currency: 'EUR', scale: 2 }]);
      expect((await client.grants()).grants).toMatchObject([{ name: 'cert:cards', ledger: 978 }]);

      const former = readFileSync(join(into, 'former-checkpoint'));
      const bundleSince = async (note: string) => {
        const files = new Map<string, Buffer>();
        const request = { scope: { kind: 'all' }, from: null, to: null, since: [note] } as const;
        for await (const { path, bytes } of calls.export(
          server.address,
          request,
          new AbortController().signal,
        )) {
          files.set(path, Buffer.concat([files.get(path) ?? Buffer.of(), bytes]));
        }
        return inMemory(files);
      };
      const bundle = await bundleSince(former.toString());
      const failures = async (formerPolicy?: string) => {
        const options = {
          since: [former],
          formerPolicy: formerPolicy === undefined ? undefined : Buffer.from(formerPolicy),
        };
        return (await verifyBundle(bundle, options)).claims.flatMap(({ code }) => code ?? []);
      };
      expect(await failures(logs.policy)).toEqual([]);
      expect(await failures()).toEqual(['log_foreign']);
      const other = madeUpLogs(units, 1, { secret: '6'.repeat(64) });
      expect(await failures(other.policy)).toEqual(['signature_missing']);
      await expect(bundleSince(other.epochs.checkpointOver(1)!.note)).rejects.toThrow(
        /log_unknown/,
      );

      // A block takes many batches of records, and none is read for a caller that has left.
      const place = { ...config, units: UNITS.length, secretFile: join(into, 'secret') };
      const question = { kind: 'blocks', fromEpoch: 0, epoch, blockBytes: 8 << 20 } as const;
      const assertWanted = vi.fn();
      const own = { assertWanted, found: () => {}, pause: () => {}, crossings: () => undefined };
      // The replica takes a base between two reads of one answer.
      const bases = vi.spyOn(AuditReader.prototype, 'base');
      const reads = vi.spyOn(AuditReader.prototype, 'read').mockImplementationOnce(() => {
        bases.mockReturnValueOnce({ epoch } as never);
        throw new EvenkeelError('archived', 'archived: the records are in the backup');
      });
      const survey = requestLocal(place, 1, { kind: 'survey', epoch }, own);
      expect(() => survey.next()).toThrow(expect.objectContaining({ code: 'unavailable' }));
      for (const spy of [bases, reads]) spy.mockRestore();
      const head = requestLocal(place, 1, { kind: 'head', epoch }, own).next().value;
      const batches = Math.ceil((head as { size: number }).size / RECORDS_AT_ONCE);
      assertWanted.mockReset().mockImplementation(() => {
        if (assertWanted.mock.calls.length === batches) expect.fail('left');
      });
      expect(() => requestLocal(place, 1, question, own).next()).toThrow('left');
    } finally {
      calls.close();
      client.close();
      await server.stop();
    }
    expect(faults).toEqual([]);
  });

  it('can itself be backed up and restored, with closed and blocked accounts, sweeps in chains and voids that asked for 0', async () => {
    const server = await start(await restored(await open(sound)));
    const client = new EvenkeelClient({ addresses: [server.address] });
    const calls = new AuditCalls();
    const ids = Array.from({ length: 16 }, (_, i) => 0x7e57_0000n + BigInt(i));
    const { pending, closingDebit, closingCredit, voidPendingTransfer } = TransferFlag;
    // These pairs lie within one unit and between two. Every other one is opened again.
    const closings = ids.slice(0, 8).map((debitAccountId, i) => ({
      ...{ id: id(), debitAccountId, creditAccountId: ids[8 + i]!, amount: 5n },
      ...{ ledger: 978, code: 1, flags: pending | closingDebit | closingCredit },
    }));
    const voids = closings
      .filter((_, i) => i % 2 === 0)
      .map((closing) => ({
        ...closing,
        id: id(),
        pendingId: closing.id,
        amount: 0n,
        flags: voidPendingTransfer,
      }));
    const blockIds = [id(), id()];
    const booksNow = () =>
      UNITS.map((unit) => {
        const reader = new BooksReader(booksFile(join(into, 'data', 'books'), unit));
        const rows = reader
          .scan({ source: { kind: 'all' }, ...EVER })
          .filter((row) => ids.includes(getWords(row, TransferWord.debitAccountId, 4)));
        const timestamps = concat(rows.map((row) => row.slice(TransferRowWord.rowTimestamp)));
        const all = concat([...reader.image().accounts]);
        const accounts = Array.from({ length: all.length / ACCOUNT_ROW_WORDS }, (_, i) =>
          all.slice(i * ACCOUNT_ROW_WORDS, (i + 1) * ACCOUNT_ROW_WORDS),
        ).filter((row) => ids.includes(getWords(row, 0, 4)));
        const requested = reader.requestedAt(timestamps);
        const blocks = reader.image().blocks.map((row) => getWords(row, 0, 4));
        reader.close();
        return { rows, accounts, requested, blocks };
      });
    try {
      await server.ready();
      await client.createAccounts(ids.map((one) => ({ id: one, ledger: 978, code: 1 })));
      // An account is swept into another unit, and closed together with one in a third.
      const parties = await Promise.all(UNITS.map((unit) => client.partyIn(unit)));
      const [a, b, c] = parties.map((party) => accountId(party)) as [bigint, bigint, bigint];
      const move = (debitAccountId: bigint, creditAccountId: bigint, amount: bigint, flags = 0) => {
        return { id: id(), debitAccountId, creditAccountId, amount, flags, ledger: 978, code: 1 };
      };
      const sweep = chain([
        move(c, a, 30n),
        move(a, b, 1_000n, TransferFlag.balancingDebit),
        move(a, c, 0n, pending | closingDebit | closingCredit),
      ]);
      ids.push(a, b, c);
      await client.createAccounts([a, b, c].map((one) => ({ id: one, ledger: 978, code: 1 })));
      await client.createAccounts([blockAccount(978)]);
      const blocks = blockIds.map((one) =>
        block({ id: one, accountId: b, ledger: 978, sides: 'debits', reason: 'Court order' }),
      );
      const lifts = [liftOf(blocks[0]!, { id: id() })];
      for (const transfers of [closings, voids, sweep, blocks, lifts]) {
        expect((await client.createTransfers(transfers)).filter(({ ok }) => !ok)).toEqual([]);
      }
      const ask = (request: BackupRequest) =>
        calls.backup(server.address, request, new AbortController().signal);
      await addCut({
        store: new FolderStore(copy),
        ask,
        policy: null,
        recordsPerSecondMax: Infinity,
        onProgress: () => {},
      });
    } finally {
      calls.close();
      client.close();
      await server.stop();
    }
    const before = booksNow();
    const standing = before.flatMap(({ blocks }) => blocks);
    expect(blockIds.map((one) => standing.includes(one))).toEqual([false, true]);
    const asked = before.flatMap(({ requested }) => requested.filter((one) => one !== null));
    // Both units of a member know what was asked for.
    const amounts = [...voids.map(() => 0), 1_000, 1_000];
    expect(asked.map((words) => words[0]!).toSorted((x, y) => x - y)).toEqual(amounts);
    rmSync(into, { recursive: true });
    await restored(await open(copy));
    expect(booksNow()).toEqual(before);
  });

  it('has no founder that begins without its books', async () => {
    const config = await restored(await open(sound, { epoch: 1 }));
    rmSync(config.dataDir, { recursive: true });
    await expect(start(config)).rejects.toMatchObject({ code: 'restored_books_missing' });
    expect(existsSync(config.dataDir)).toBe(false);
  });

  it('is not founded in a folder that has files', async () => {
    mkdirSync(into);
    writeFileSync(join(into, 'identity.json'), 'in use');
    await expect(restored(await open(sound))).rejects.toMatchObject({ code: 'folder_in_use' });
    expect(readdirSync(into)).toEqual(['identity.json']);
  });

  it('leaves alone what has come into its folder while the books were made', async () => {
    const comes = () => writeFileSync(join(into, 'notes.txt'), 'of somebody else');
    const restoring = restored(await open(sound, { epoch: 1 }), comes);
    await expect(restoring).rejects.toMatchObject({ code: 'folder_in_use' });
    expect(readdirSync(into)).toEqual(['notes.txt']);
  });

  it('names a folder that can not be made', async () => {
    writeFileSync(into, '');
    const founding = { clusterId: '', servers: 1, write: () => Promise.resolve([]) };
    const restoring = restore(await open(sound), join(into, 'below'), founding, () => {});
    await expect(restoring).rejects.toMatchObject({ code: 'restore_failed' });
  });
});

const cutFolders = () => readdirSync(copy).sort();
const filesIn = (folder: string) =>
  readdirSync(join(copy, folder), { recursive: true, withFileTypes: true })
    .filter((entry) => entry.isFile())
    .map((entry) => join(entry.parentPath, entry.name));
const codeOf = (work: Promise<unknown>) =>
  work.then(
    () => 'taken',
    (error: { code: string }) => error.code,
  );

describe('a backup', () => {
  const verify = async (point: CutPoint = null) => (await open(copy, point)).verify(() => {});
  beforeEach(() => cpSync(sound, copy, { recursive: true }));

  it('gets each record once, however often it is run', async () => {
    rmSync(copy, { recursive: true });
    const first = await backUp(copy, (request) => piecesOf(request, 2));
    const second = await backUp(copy, (request) => piecesOf(request, epochs.length));
    expect(second.about.fromEpoch).toBe(2);
    expect(first.records + second.records).toBe((await open(sound)).records);
  });

  it('gives the last cut up to a time', async () => {
    const cuts = await (await CutFolders.of(new FolderStore(sound))).list();
    const timeNs = BigInt(Date.parse(cuts[2]!.time)) * 1_000_000n;
    expect((await open(sound, { timeNs })).last.about.epoch).toBe(3);
    expect((await open(sound, { timeNs: timeNs - 1n })).last.about.epoch).toBe(2);
    expect(await codeOf(open(sound, { timeNs: 1n }))).toBe('no_cut');
  });

  it('is refused if any file is changed, short or missing', async () => {
    const random = new Random(seed);
    for (const file of filesIn(cutFolders()[1]!)) {
      const bytes = readFileSync(file);
      const flipped = Buffer.from(bytes);
      flipped[random.below(bytes.length)]! ^= 1 << random.below(8);
      for (const damaged of [flipped, bytes.subarray(0, -9)]) {
        writeFileSync(file, damaged);
        expect(await codeOf(verify({ epoch: 2 })), file).toBe('backup_changed');
      }
      rmSync(file);
      expect(await codeOf(verify({ epoch: 2 })), file).toBe('backup_cut_short');
      writeFileSync(file, bytes);
    }
    expect(await codeOf(verify())).toBe('taken');
  });

  it('reads no text that is larger than any cut has, from the backup or from a server', async () => {
    const length = (64 << 20) + 1;
    const sent = () => [{ path: 'cut.json', bytes: Buffer.alloc(length) }];
    expect(await codeOf(backUp(copy, sent))).toBe('cut_unfit');
    truncateSync(join(copy, cutFolders().at(-1)!, 'cut.json'), length);
    const refusal = /^backup_changed: .*cut.json has more than 67108864 bytes/;
    await expect(open(copy)).rejects.toThrow(refusal);
    await expect(backUp(copy, sent)).rejects.toThrow(refusal);
  });

  it('is refused if a record was changed by somebody who can sign manifests', async () => {
    const folder = cutFolders()[0]!;
    const file = join(copy, folder, 'unit-2/block-1.zst');
    const block = zstdDecompressSync(readFileSync(file));
    const before = fingerprintOf(readFileSync(file));
    // This is the time of the first record.
    block[12]! ^= 1;
    writeFileSync(file, zstdCompressSync(block));
    const manifest = join(copy, folder, 'MANIFEST');
    const text = `${readFileSync(manifest, 'utf8')
      .split('\n\n')[0]!
      .replace(before, fingerprintOf(readFileSync(file)))}\n`;
    writeFileSync(manifest, formatNote({ text, signatures: [signText(text, logs.keyOf(0))] }));
    await expect(restored(await open(copy))).rejects.toThrow(
      /not those that the audit log has signed/,
    );
    expect(existsSync(into)).toBe(false);
  });

  it("is refused by an auditor's policy if it was made anew with other keys", async () => {
    rmSync(copy, { recursive: true });
    const forged = madeUpLogs(units, 1, { secret: '6'.repeat(64) });
    await backUp(copy, (request) => piecesOf(request, 1, forged));
    expect(await codeOf(open(copy))).toBe('taken');
    expect(await codeOf(open(copy, null, Buffer.from(logs.policy)))).toBe('backup_unsigned');
    expect(await codeOf(open(sound, null, Buffer.from(logs.policy)))).toBe('taken');
  });

  it('takes no cut of a log that has forked from it', async () => {
    for (const folder of cutFolders().slice(1)) rmSync(join(copy, folder), { recursive: true });
    const forked = madeUpLogs(units, 2, { secret: '6'.repeat(64) });
    await expect(backUp(copy, (request) => piecesOf(request, 2, forked))).rejects.toThrow(
      /does not continue/,
    );
    expect(cutFolders()).toHaveLength(1);
  });

  it('is neither restored nor added to behind a gap', async () => {
    rmSync(join(copy, cutFolders()[1]!), { recursive: true });
    expect(await codeOf(open(copy))).toBe('backup_cut_short');
    expect(await codeOf(backUp(copy, () => []))).toBe('backup_cut_short');
    expect(await codeOf(verify({ epoch: 1 }))).toBe('taken');
  });

  it('is not added to once a file of its last cut is lost, or all of its first', async () => {
    const [first, last] = [cutFolders()[0]!, cutFolders().at(-1)!];
    rmSync(join(copy, last, 'unit-2/crossings.zst'));
    await expect(backUp(copy, () => [])).rejects.toThrow(/backup_cut_short.*unit-2.crossings/);
    for (const file of filesIn(first)) rmSync(file);
    await expect(backUp(copy, () => [])).rejects.toThrow(/backup_cut_short.*from epoch 1,/);
  });

  it('is added to without reading its older cuts, or listing all their files', async () => {
    rmSync(join(copy, cutFolders().at(-1)!), { recursive: true });
    const [first, last] = [cutFolders()[0]!, cutFolders().at(-1)!];
    const get = vi.spyOn(FolderStore.prototype, 'get');
    const list = vi.spyOn(FolderStore.prototype, 'list');
    onTestFinished(() => void vi.restoreAllMocks());
    await backUp(copy, (request) => piecesOf(request, epochs.length));
    expect(new Set(get.mock.calls.map(([path]) => path.split('/')[0]))).toEqual(new Set([last]));
    expect(list.mock.calls).toEqual([[last], [first]]);
  });

  it('gets nothing of a cut that its policy refuses', async () => {
    const forged = madeUpLogs(units, 1, { secret: '6'.repeat(64) });
    const policy = Buffer.from(logs.policy);
    const refused = backUp(into, (request) => piecesOf(request, 1, forged), policy);
    expect(await codeOf(refused)).toBe('backup_unsigned');
    expect(existsSync(into)).toBe(false);
  });

  it('stays whole when two runs get the same cut with other signatures', async () => {
    rmSync(copy, { recursive: true });
    const signed = [
      ['hz1', 'hz2'],
      ['hz2', 'sh1'],
    ].map((cosigners) => madeUpLogs(units, 1, { cosigners }));
    await Promise.all(signed.map((from) => backUp(copy, (request) => piecesOf(request, 1, from))));
    expect(cutFolders()).toHaveLength(2);
    await backUp(copy, (request) => piecesOf(request, 2));
    expect(await codeOf(verify())).toBe('taken');
  });

  it('is refused if a cut was given another time', async () => {
    const folder = cutFolders()[0]!;
    renameSync(join(copy, folder), join(copy, folder.replace(/^\d{4}/, '2001')));
    expect(await codeOf(open(copy))).toBe('backup_changed');
  });

  it('says that its last run broke off, and goes on from the cut before', async () => {
    for (const folder of cutFolders().slice(1)) rmSync(join(copy, folder), { recursive: true });
    const brokeOff = backUp(copy, (request) => [...piecesOf(request, 2)].slice(0, -2));
    expect(await codeOf(brokeOff)).toBe('backup_cut_short');
    await expect(open(copy)).rejects.toThrow(/backup_cut_short.*--to 1 selects/);
    expect((await backUp(copy, (request) => piecesOf(request, 3))).about.fromEpoch).toBe(1);
    expect(await codeOf(verify())).toBe('taken');
  });

  it('writes nothing outside of its cut, whatever a server sends', async () => {
    rmSync(copy, { recursive: true });
    const hostile = (request: BackupRequest) =>
      [...piecesOf(request, 1)].toSpliced(3, 0, { path: '../../into', bytes: Buffer.of(1) });
    expect(await codeOf(backUp(copy, hostile))).toBe('cut_unfit');
    expect(existsSync(into)).toBe(false);
  });

  it('is not begun among other files', async () => {
    mkdirSync(into);
    writeFileSync(join(into, 'thesis.txt'), '');
    expect(await codeOf(backUp(into, () => []))).toBe('backup_foreign');
  });
});

it('a run takes at most a quarter of the time since the cut before', () => {
  const [from, to] = ['2027-01-01T00:00:00.000Z', '2027-01-01T00:01:40.000Z'];
  expect([3e6, 1].map((records) => defaultRate(records, from, to))).toEqual([120_000, 40_000]);
});

const QUIET = { onProgress: () => {}, onWarning: (text: string) => expect.fail(text) };
const placeOf = (folder: string) => Backup.open(new FolderStore(folder), null);
const keep = (code: number) => ({
  accountFrom: 0,
  accountTo: 2 ** 32 - 1,
  codeFrom: code,
  codeTo: code,
});
const baseIn = async (
  place: Backup | string,
  epoch: number | null,
  more: Partial<MakeBaseOptions> = {},
) => {
  const options = {
    before: epoch === null ? null : { epoch },
    from: null,
    rules: [],
    keepsIds: true,
  };
  const opened = typeof place === 'string' ? await placeOf(place) : place;
  return makeBase(opened, { ...options, ...QUIET, ...more });
};

describe(`a base (seed ${seed})`, () => {
  const based = join(root, 'based');
  const bases: BaseBackup[] = [];
  const chainOf = (start: ChainStart, point: CutPoint = null, folder = copy) =>
    BackupChain.open(new FolderStore(folder), point, null, undefined, start);
  const verify = async (isDeep: boolean) => verifyBases(await chainOf('first'), isDeep, () => {});
  const remove = (folders: readonly string[]) => {
    for (const folder of folders) rmSync(join(copy, folder), { recursive: true });
  };
  /** The last cut is made again, by a cluster that has archived up to this base. */
  const adopt = async ({ horizon }: BaseBackup) => {
    remove(cutFolders().slice(-1));
    await backUp(copy, (request) => piecesOf(request, epochs.length, logs, horizon));
  };
  /** Changes the chunks of unit 1, and the manifest with them. */
  const forge = async (base: BaseBackup, change: (chunks: BooksChunk[]) => BooksChunk[]) => {
    const [file] = await Array.fromAsync(base.filesOf(1));
    const chunks = change(chunksIn(file!));
    writeFileSync(join(copy, file!.path), zstdCompressSync(encodeChunks(chunks)));
    const text = Buffer.from(base.text).toString().replace(file!.hash, baseFileHash(chunks));
    writeFileSync(join(copy, base.cut.folder, 'base.json'), text);
  };

  // The first test makes the bases, so that a fault in them fails a test.
  beforeEach(async () => {
    if (!existsSync(based)) cpSync(sound, based, { recursive: true });
    for (const epoch of [3, 5].slice(bases.length))
      bases.push(await baseIn(based, epoch, { rules: [keep(7)] }));
    cpSync(based, copy, { recursive: true });
  }, 60_000);

  it("restores exactly the cluster's books, without reading any earlier cut", async () => {
    await adopt(bases[1]!);
    const get = vi.spyOn(FolderStore.prototype, 'get');
    onTestFinished(() => void vi.restoreAllMocks());
    await restored(await open(copy));
    const read = get.mock.calls.filter(([path]) => !path.startsWith(bases[1]!.cut.folder));
    expect(Math.min(...read.map(([path]) => Number(/epochs-(\d+)/.exec(path)![1])))).toBe(5);
    for (const { unit, books } of units) {
      const file = booksFile(join(into, 'data', 'books'), unit);
      const [reader, checked] = [new BooksReader(file), new CheckedFile(file)];
      const [was, is] = [books.load(), reader.image()];
      const { rowSum, keyGeneration } = units[unit - 1]!.state();
      expect(readState(checked)).toMatchObject({ rowSum, keyGeneration, baseEpoch: 5 });
      expect(concat([...is.accounts])).toEqual(concat([...was.accounts]));
      expect(concat([...is.timeouts])).toEqual(concat([...was.timeouts]));
      expect([is.seals, is.slots]).toEqual([was.seals, was.slots]);
      expect(sequencesOf(is.channels)).toEqual(sequencesOf(was.channels));
      const fromTimestamp = BigInt(bases[1]!.horizon.units[unit - 1]!.row) + 1n;
      const later = { source: { kind: 'all' }, ...EVER, fromTimestamp } as const;
      expect(concat(reader.scan(later))).toEqual(concat(books.scan(later)));
      checked.database.close();
      reader.close();
    }
  });

  it('spares each command from listing the folders before it', async () => {
    await adopt(bases[1]!);
    const list = vi.spyOn(FolderStore.prototype, 'list');
    onTestFinished(() => void vi.restoreAllMocks());
    const present = { ...bases[1]!.horizon, timeMs: 0, minimumDays: -1e6 };
    const cluster = { ...present, clusterId: logs.clusterId };
    const search = { transfer: 0n, from: { epoch: 5 }, to: null, onProgress: () => {} };
    const commands = {
      restore: async () => (await open(copy)).erasures(QUIET.onWarning),
      verify: async () => verifyBases(await chainOf({ epoch: 5 }), false, () => {}),
      base: () => baseIn(copy, 6),
      copyBase: async () => copyBase(await open(copy), new FolderStore(into), undefined, QUIET),
      async archive() {
        const place = await placeOf(copy);
        const base = await baseToArchive(place, { epoch: 6 }, cluster, []);
        await verifyToArchive(place, base, present, false, () => {});
      },
      prove: () => codeOf(findInBackup({ ...search, store: new FolderStore(copy) })),
    };
    for (const [name, command] of Object.entries(commands)) {
      list.mockClear();
      await command();
      const folders = list.mock.calls.flatMap(([folder = 'all'], i) =>
        (list.mock.contexts[i] as FolderStore).name === copy ? folder : [],
      );
      const ends = folders.map((folder) => Number(/epochs-\d+-(\d+)/.exec(folder)?.[1] ?? 0));
      expect(Math.min(...ends), name).toBeGreaterThanOrEqual(5);
    }
  });

  describe('at a cut whose cosigners have been replaced', () => {
    /** A cut's own policy names no cosigners, and today's does not name these. */
    const ofFormerServers = (from: BookedUnit[], epoch: number): ExportedLogs => ({
      ...madeUpLogs(from, epoch, { cosigners: ['gone1', 'gone2'] }),
      policy: `${logs.policy.match(/^log .*/gm)!.join('\n')}\nquorum none\n`,
    });
    const backUpAll = async () => {
      rmSync(copy, { recursive: true });
      for (const epoch of [1, 2, 3])
        await backUp(copy, (request) => piecesOf(request, epoch, ofFormerServers(units, epoch)));
      for (const epoch of [4, 5]) await backUp(copy, (request) => piecesOf(request, epoch));
    };
    const today = () => Backup.open(new FolderStore(copy), Buffer.from(logs.policy));
    const chainTo = (epoch: number) => open(copy, { epoch }, Buffer.from(logs.policy));
    beforeEach(() => backUpAll());

    it('is made, archived and restored, since a later cut vouches for that one', async () => {
      const base = await baseIn(await today(), 2);
      const records = await verifyToArchive(await today(), base, NONE, true, () => {});
      expect(records).toBe(base.cut.records);
      await restored(await chainTo(2));
    });

    it('is refused if no later cut is signed, or the records between are lost or changed', async () => {
      const [, , third, ...signed] = cutFolders();
      const file = join(copy, third!, 'unit-2/block-1.zst');
      writeFileSync(file, readFileSync(file).subarray(0, -9));
      expect([await codeOf(chainTo(2)), await codeOf(chainTo(3))]).toEqual([
        'backup_unsigned',
        'taken',
      ]);
      remove(signed);
      expect(await codeOf(chainTo(3))).toBe('backup_unsigned');
      await backUpAll();
      remove([cutFolders()[2]!]);
      expect(await codeOf(chainTo(2))).toBe('backup_unsigned');
    });

    it('is refused if somebody with the audit secret has put other books there', async () => {
      const world = worldAfter(seed + 1, new Random(seed + 1), { endsWithSeal: true });
      const others = UNITS.map((unit) => new BookedUnit(world, unit));
      const forged = ofFormerServers(others, 1);
      await backUp(into, (request) => piecesOf(request, 1, forged));
      remove([cutFolders()[0]!]);
      cpSync(into, copy, { recursive: true });
      expect(await codeOf(open(copy, { epoch: 1 }))).toBe('taken');
      expect(await codeOf(chainTo(1))).toBe('backup_unsigned');
      expect(await codeOf(baseIn(await today(), 1))).toBe('backup_unsigned');
    });

    it('is refused if they have put true books of another epoch there', async () => {
      remove(cutFolders().slice(0, 3));
      // The cut of epoch 2 has the books of epoch 1, and the next cut has all records after these.
      const sealOf = Reflect.get(AuditStore.prototype, 'sealOf');
      onTestFinished(() => void vi.restoreAllMocks());
      vi.spyOn(AuditStore.prototype, 'sealOf').mockImplementation(function (this: AuditStore, at) {
        return sealOf.call(this, at === 2 ? 1 : at);
      });
      await backUp(into, (request) => piecesOf(request, 2, ofFormerServers(units, 2)));
      vi.restoreAllMocks();
      const crossings = units.map(({ machine }) => machine.sealedCrossings);
      const third = withCrossings(ofFormerServers(units, 3), crossings);
      const ask: typeof third.ask = (unit, asked) =>
        third.ask(
          unit,
          Object.assign<typeof asked, object>(asked, { fromEpoch: 1 }) as typeof asked,
        );
      const task = { fromEpoch: 2, epoch: 3, registry: (await open(sound)).last.about.registry };
      await backUp(into, () => inChunks(exportCut({ ...third, ask }, task)));
      cpSync(into, copy, { recursive: true });
      expect([await codeOf(chainTo(2)), await codeOf(chainTo(3))]).toEqual([
        'backup_unsigned',
        'taken',
      ]);
    });
  });

  it('is where a restore starts only if it is the horizon, is asked for, or nothing is before it', async () => {
    const startOf = async (start: ChainStart, point: CutPoint = null) =>
      (await chainOf(start, point)).base?.epoch ?? 0;
    expect([await startOf('horizon'), await startOf({ epoch: 3 }, { epoch: 4 })]).toEqual([0, 3]);
    expect(await codeOf(startOf({ epoch: 5 }, { epoch: 4 }))).toBe('no_base');
    await adopt(bases[0]!);
    expect([await startOf('horizon'), await startOf('first')]).toEqual([3, 0]);
    expect(await codeOf(foldersBefore(await chainOf({ epoch: 5 }), () => {}))).toBe('no_base');
    await adopt(bases[1]!);
    const folders = await foldersBefore(await chainOf({ epoch: 5 }), () => {});
    expect(folders.map((name) => /epochs-(\d+-\d+(-base)?)/.exec(name)![1]).join()).toBe(
      '0-1,1-2,2-3-base,2-3,3-4,4-5',
    );
    remove([folders[4]!]);
    await expect(startOf('first')).rejects.toThrow(/^backup_cut_short.*--from 5/);
    remove(folders.toSpliced(4, 1));
    expect([await startOf('first'), await startOf('horizon', { epoch: 5 })]).toEqual([5, 5]);
    await adopt(bases[1]!);
    await (await chainOf('first')).verify(() => {});
  });

  it('inherits rules, and adds one from the beginning unless the cluster has archived', async () => {
    const rulesOf = ({ about, horizon }: BaseBackup) => [
      about.from?.epoch,
      ...horizon.rules.map(
        (rule) => `${isRemoteNotesRule(rule) ? 'notes' : rule.codeFrom} ${rule.since}`,
      ),
    ];
    const first = ['7 0', 'notes 0'];
    expect(rulesOf(bases[1]!)).toEqual([3, ...first]);
    expect(rulesOf(await baseIn(copy, 6, { rules: [keep(8)] }))).toEqual([
      undefined,
      ...first,
      '8 0',
    ]);
    await adopt(bases[1]!);
    expect(await codeOf(baseIn(copy, 5))).toBe('no_cut');
    const { time } = bases[1]!.horizon;
    expect(rulesOf(await baseIn(copy, 6, { rules: [keep(8)] }))).toEqual([
      5,
      ...first,
      `8 ${time}`,
    ]);
  });

  const NONE = { epoch: 0, baseHash: '' };
  const toArchive = async (present: typeof NONE, isDeep = false) => {
    const place = await placeOf(copy);
    return verifyToArchive(place, await place.baseAt(5, []), present, isDeep, () => {});
  };
  const changeUserData = (chunks: BooksChunk[]) => {
    chunks.find(({ table }) => table === SnapshotTable.accounts)!.rows[AccountWord.userData64]! ^=
      1;
    return chunks;
  };

  it('is archived only with all records since the present horizon, and all its own files', async () => {
    const [older, { cut }] = bases as [BaseBackup, BaseBackup];
    truncateSync(join(copy, cutFolders()[0]!, 'unit-1/block-1.zst'), 9);
    expect(await codeOf(toArchive(NONE))).toBe('backup_changed');
    expect(await toArchive(older.horizon)).toBe(cut.records - older.cut.records);
    rmSync(join(copy, cut.folder, 'unit-2/crossings.zst'));
    expect(await codeOf(toArchive(older.horizon))).toBe('backup_cut_short');
  });

  it('is archived only if its records lead to it, whichever base it was made from', async () => {
    expect(await toArchive(NONE, true)).toBe(bases[1]!.cut.records);
    await forge(bases[1]!, changeUserData);
    expect(await codeOf(toArchive(NONE, true))).toBe('base_differs');
  });

  it('is not archived with another time than its cut', async () => {
    const { text, cut, horizon } = bases[1]!;
    const forged = Buffer.from(text).toString().replace(`"${horizon.time}"`, '"1"');
    writeFileSync(join(copy, cut.folder, 'base.json'), forged);
    expect(await codeOf((await placeOf(copy)).baseAt(5, []))).toBe('base_differs');
  });

  it('is not asked for at a cut that an overlapping run has left aside', async () => {
    remove(cutFolders().filter((name) => Number(/epochs-(\d+)/.exec(name)![1]) >= 3));
    await backUp(copy, (request) => piecesOf(request, 5));
    const aside = readdirSync(sound).find((name) => name.includes('epochs-3-4'))!;
    cpSync(join(sound, aside), join(copy, aside), { recursive: true });
    const place = await placeOf(copy);
    const timeNs = BigInt(Date.parse((await place.folders.choose({ epoch: 4 })).time)) * 1_000_000n;
    const cluster = {
      ...NONE,
      clusterId: bases[0]!.cut.about.cluster,
      minimumDays: -1e6,
      timeMs: 0,
    };
    expect((await baseToArchive(place, { timeNs }, cluster, [])).epoch).toBe(3);
  });

  it('is made anew by a deep check, which alone finds changed user data before it is adopted', async () => {
    expect(await verify(true)).toEqual({ bases: 2, remade: 2 });
    await forge(bases[1]!, changeUserData);
    expect([await codeOf(verify(false)), await codeOf(verify(true))]).toEqual([
      'taken',
      'base_differs',
    ]);
    await adopt(bases[1]!);
    expect(await codeOf(open(copy))).toBe('base_differs');
  });

  it('is refused with the states of another seal', async () => {
    const partsOf = (chunks: BooksChunk[]) =>
      chunks.flatMap(({ table, rows }) =>
        table === SnapshotTable.baseParts ? [...decodeBaseParts(rows)] : [],
      );
    const [file] = await Array.fromAsync(bases[0]!.filesOf(1));
    const older = partsOf(chunksIn(file!)).find(({ kind }) => kind === BasePartKind.states)!;
    await forge(bases[1]!, (chunks) => {
      partsOf(chunks)
        .find(({ kind }) => kind === BasePartKind.states)!
        .words.set(older.words);
      return chunks;
    });
    await expect(restored(await chainOf({ epoch: 5 }))).rejects.toThrow(
      /^base_differs.*not those of their seal/,
    );
    expect(existsSync(into)).toBe(false);
  });

  it('is refused if it is that of another seal', async () => {
    const [older, { about, cut, text }] = bases as [BaseBackup, BaseBackup];
    for (const unit of UNITS) {
      const [from, to] = [older.cut, cut].map(({ folder }) =>
        join(copy, folder, `unit-${unit}/books-1.zst`),
      );
      cpSync(from!, to!);
    }
    const forged = { ...about, units: older.about.units };
    writeFileSync(join(copy, cut.folder, 'base.json'), JSON.stringify(forged));
    await expect(verify(false)).rejects.toThrow(/^base_differs.*not the signed one/);
    writeFileSync(join(copy, cut.folder, 'base.json'), text);
    await expect(verify(false)).rejects.toThrow(
      /^base_differs.*does not match its entry in base.json/,
    );
  });

  it('does not count before its last file is there', async () => {
    rmSync(join(copy, bases[1]!.cut.folder, 'base.json'));
    expect(await codeOf(chainOf({ epoch: 5 }))).toBe('no_base');
    expect((await baseIn(copy, 6)).about.from?.epoch).toBe(3);
    // Release 0.2.0 takes only names of this form for cuts.
    const cuts = cutFolders().filter((name) => /-epochs-\d+-\d+-[0-9a-f]+$/.test(name));
    expect(cuts).toHaveLength(epochs.length);
  });

  it('keeps closed accounts, holds and notes, and begins the backup of the restored cluster', async () => {
    const [old, next] = [join(root, 'old'), join(root, 'next')];
    const [asked, unasked, lagging] = ['asked', 'unasked', 'lagging'].map((name) =>
      join(root, name),
    ) as [string, string, string];
    type Work = (
      client: EvenkeelClient,
      cut: (to: string) => Promise<unknown>,
      ask: FetchCut,
    ) => Promise<void>;
    const on = async (chain: BackupChain, work: Work) => {
      rmSync(into, { recursive: true, force: true });
      const faults: unknown[] = [];
      const server = await start(await restored(chain), faults);
      const [client, calls] = [
        new EvenkeelClient({ addresses: [server.address] }),
        new AuditCalls(),
      ];
      const ask = (request: BackupRequest) =>
        calls.backup(server.address, request, new AbortController().signal);
      try {
        await server.ready();
        await work(
          client,
          (to) => addCut({ store: new FolderStore(to), ask, policy: null, ...QUIET }),
          ask,
        );
      } finally {
        calls.close();
        client.close();
        await server.stop();
      }
      expect(faults).toEqual([]);
    };
    const [a, b, closed] = [accountId(), accountId(), accountId()];
    const move = (more: object = {}) => {
      return {
        id: id(),
        debitAccountId: a,
        creditAccountId: b,
        amount: 5n,
        ledger: 978,
        code: 1,
        ...more,
      };
    };
    const { pending, closingDebit, postPendingTransfer } = TransferFlag;
    const hold = move({ flags: pending });
    const [plain, noted, erased] = [
      move(),
      move({ code: 7, note: { text: 'stays' } }),
      move({ code: 7, note: { text: 'secret' } }),
    ];
    const book = async (client: EvenkeelClient, ...transfers: ReturnType<typeof move>[]) =>
      (await client.createTransfers(transfers)).map(({ status }) => status);
    let base!: BaseBackup;
    const copyTo = async (to: string, more: Partial<CopyBaseOptions>) => {
      const chain = await chainOf({ epoch: base.epoch }, null, old);
      await copyBase(chain, new FolderStore(to), undefined, { ...QUIET, ...more });
    };
    await on(await open(sound, { epoch: 1 }), async (client, cut, ask) => {
      await client.createAccounts([a, b, closed].map((one) => ({ id: one, ledger: 978, code: 1 })));
      const closing = move({ debitAccountId: closed, flags: pending | closingDebit });
      await book(client, hold, plain, noted, erased, closing);
      await book(client, ...Array.from({ length: 200 }, (_, i) => move({ id: BigInt(9e9 + i) })));
      await cut(old);
      expect(await codeOf(baseIn(old, null, { keepsIds: false }))).toBe('ids_not_timed');
      await book(client, ...Array.from({ length: 500 }, () => move()));
      await cut(old);
      base = await baseIn(old, null, { rules: [keep(7)], keepsIds: false });
      expect(base.horizon.idsToMs).toBe(Date.parse(base.cut.about.time) - 86_400_000);
      await client.eraseNotes([erased.id]);
      await copyTo(lagging, { ask });
      await cut(old);
    });
    const from = { epoch: base.epoch };
    const textsIn = async (folder: string, start = from) => {
      const { base: one } = await chainOf(start, null, folder);
      const files = await Promise.all(UNITS.map((unit) => Array.fromAsync(one!.filesOf(unit))));
      const all = Buffer.concat(files.flat().map(({ bytes }) => zstdDecompressSync(bytes)));
      return (all.toString('latin1').match(/stays|secret/g) ?? []).sort();
    };
    const expectNotes = async (client: EvenkeelClient) => {
      const found = await client.lookupTransfers([noted.id, erased.id], { notes: true });
      expect(found.map((one) => one?.note)).toMatchObject([{ text: 'stays' }, { erased: true }]);
    };
    await on(await chainOf(from, from, old), async (client, cut, ask) => {
      await expectNotes(client);
      const retired = move({ id: BigInt(base.horizon.idsToMs - 1) << 80n });
      expect(await book(client, move({ debitAccountId: closed }), plain, retired)).toEqual([
        'debit_account_already_closed',
        'exists_archived',
        'id_too_old',
      ]);
      expect(await book(client, move({ pendingId: hold.id, flags: postPendingTransfer }))).toEqual([
        'created',
      ]);
      await expect(cut(next)).rejects.toThrow(`--copy-base OLD --from ${base.epoch}`);
      await copyTo(next, { ask });
      await cut(next);

      // The old place knows nothing of what the successor erases.
      await client.eraseNotes([noted.id]);
      await copyTo(asked, { ask });
      const onWarning = vi.fn();
      await copyTo(unasked, { onWarning });
      expect(onWarning.mock.calls).toEqual([[expect.stringMatching(/erased after .*--servers/)]]);
      await cut(unasked);
    });
    expect([await textsIn(lagging), await textsIn(asked)]).toEqual([['stays'], []]);
    const ofOthers: FetchCut = async function* () {
      yield* await Promise.resolve(
        piecesOf({ clusterId: '', fromEpoch: 2, withSettings: false }, 3),
      );
    };
    expect(await codeOf(copyTo(join(root, 'refused'), { ask: ofOthers }))).toBe('backup_foreign');
    expect(existsSync(join(root, 'refused'))).toBe(false);
    // The note is erased in a cluster that is restored from a copy of the backup that still has its
    // text.
    await on(await chainOf(from, from, unasked), async (client) => {
      const [found] = await client.lookupTransfers([noted.id], { notes: true });
      expect(found?.note).toMatchObject({ erased: true });
    });
    const { epoch: later } = await baseIn(unasked, null);
    expect([await textsIn(unasked), await textsIn(unasked, { epoch: later })]).toEqual([
      ['stays'],
      [],
    ]);
    expect([await textsIn(old), await textsIn(next)]).toEqual([['secret', 'stays'], ['stays']]);
    const chain = await open(next);
    expect([chain.base?.horizon, chain.hasUnsignedBase]).toEqual([base.horizon, false]);
    await on(chain, async (client) => {
      await expectNotes(client);
      expect((await client.trialBalance()).wrong).toEqual([]);
    });
  });
});

describe('an encrypted backup', async () => {
  const newPair = async () => {
    const secret = await generateX25519Identity();
    return { secret, key: await identityToRecipient(secret) };
  };
  const [ann, bob, eve] = [await newPair(), await newPair(), await newPair()];
  type Pair = typeof ann;
  const to = (pairs: readonly Pair[]) =>
    recipientsOf(pairs.map(({ key }) => ({ key, source: '' })));
  const add = async (epoch: number, ...pairs: Pair[]) =>
    backUp(copy, (request) => piecesOf(request, epoch), null, await to(pairs));
  const openBy = async ({ secret }: Pair) => {
    const identities = await identitiesOf([{ key: secret, source: '' }]);
    return BackupChain.open(new FolderStore(copy), null, Buffer.from(logs.policy), identities);
  };
  const verifyBy = async (pair: Pair) => (await openBy(pair)).verify(() => {});

  it('grows without a secret key, and each recipient restores the same books', async () => {
    await add(1, ann, bob);
    expect((await add(epochs.length, ann, bob)).about.fromEpoch).toBe(1);
    await verifyBy(ann);
    await restored(await openBy(bob));
    for (const { unit, books } of units) {
      const reader = new BooksReader(booksFile(join(into, 'data', 'books'), unit));
      const all = { source: { kind: 'all' }, ...EVER } as const;
      expect(concat(reader.scan(all))).toEqual(concat(books.scan(all)));
      reader.close();
    }
  });

  it('has bases that every reader can decrypt, and grows from one without a secret key', async () => {
    await add(2, ann, bob);
    const identities = await identitiesOf([{ key: ann.secret, source: '' }]);
    const place = await Backup.open(new FolderStore(copy), null, identities);
    expect(await codeOf(baseIn(place, 2))).toBe('backup_encrypted');
    expect(await codeOf(baseIn(place, 2, { recipients: await to([ann]) }))).toBe(
      'other_recipients',
    );
    const [cut] = cutFolders();
    await baseIn(place, 2, { recipients: await to([ann, bob]) });
    rmSync(join(copy, cut!), { recursive: true });
    expect(filesIn('').filter((file) => !/(\.age|index\.json)$/.test(file))).toEqual([]);
    expect((await add(3, ann, bob)).about.fromEpoch).toBe(2);
    await restored(await openBy(bob));
  });

  it('shows no more than its index, and names the key that is needed', async () => {
    const { about } = await add(1, ann);
    const [index, ...others] = filesIn('').filter(
      (file) => !readFileSync(file, 'latin1').startsWith('age-encryption.org/v1\n'),
    );
    expect(others).toEqual([]);
    expect(JSON.parse(readFileSync(index!, 'utf8'))).toEqual({
      format: 2,
      cluster: about.cluster,
      epoch: 1,
      units: about.units.map(({ size, root }) => ({ size, root })),
      readers: [ann.key],
      files: filesIn('')
        .slice(1)
        .map(() => expect.stringMatching(/^[\w./-]+\.age$/)),
    });
    const refusal = new RegExp(`^backup_encrypted: .*${ann.key}`);
    await expect(open(copy)).rejects.toThrow(refusal);
    await expect(openBy(eve)).rejects.toThrow(refusal);
  });

  it('takes no cut in the clear, even if its only run broke off', async () => {
    const brokenOff = (request: BackupRequest) => [...piecesOf(request, 1)].slice(0, -2);
    await codeOf(backUp(copy, brokenOff, null, await to([ann])));
    const inTheClear = () => codeOf(backUp(copy, (request) => piecesOf(request, 2)));
    expect(await inTheClear()).toBe('backup_encrypted');
    await add(1, ann);
    expect(await inTheClear()).toBe('backup_encrypted');
    // Release 0.2.0 refuses a place in which no name has this form.
    expect(cutFolders().filter((name) => /-epochs-\d+-\d+-[0-9a-f]+$/.test(name))).toEqual([]);
  });

  it('is not begun behind cuts in the clear', async () => {
    await backUp(copy, (request) => piecesOf(request, 1));
    expect(await codeOf(add(2, ann))).toBe('other_recipients');
  });

  it('changes its recipients only while one key can decrypt all cuts', async () => {
    await add(1, ann, bob);
    expect(await add(2, bob, eve)).toMatchObject({
      readers: [bob.key],
      droppedRecipients: [ann.key],
    });
    expect(await codeOf(add(3, ann, eve))).toBe('other_recipients');
    const codes = [ann, bob, eve].map((pair) => codeOf(verifyBy(pair)));
    expect(await Promise.all(codes)).toEqual(['backup_encrypted', 'taken', 'backup_encrypted']);
  });

  it('is refused if any file is short, missing, or replaced by another to the same key', async () => {
    await add(1, ann);
    const other = await (await to([ann])).encrypt(Buffer.from('{}'));
    for (const file of filesIn('')) {
      const bytes = readFileSync(file);
      for (const damaged of [bytes.subarray(0, -9), other]) {
        writeFileSync(file, damaged);
        expect(await codeOf(verifyBy(ann)), file).toBe('backup_changed');
      }
      rmSync(file);
      expect(await codeOf(verifyBy(ann)), file).toBe('backup_cut_short');
      if (file.endsWith('.age')) expect(await codeOf(add(2, ann)), file).toBe('backup_cut_short');
      writeFileSync(file, bytes);
    }
  });

  it('is neither verified nor added to with an index of another log', async () => {
    const { about } = await add(1, ann);
    const file = join(copy, cutFolders()[0]!, 'index.json');
    const [one, other] = about.units;
    writeFileSync(file, readFileSync(file, 'utf8').replace(one!.root, other!.root));
    expect(await codeOf(verifyBy(ann))).toBe('backup_changed');
    expect(await codeOf(add(2, ann))).toBe('backup_changed');
  });

  it('reads no index or text that is too deep or too large', async () => {
    await add(1, ann);
    const fileOf = (name: string) => join(copy, cutFolders()[0]!, name);
    truncateSync(fileOf('cut.json.age'), 70 << 20);
    await expect(openBy(ann)).rejects.toThrow(/^backup_changed: .*cut.json.age has more than/);
    writeFileSync(fileOf('index.json'), '['.repeat(100));
    await expect(add(2, ann)).rejects.toThrow(/^backup_changed: .*more than 64 levels/);
  });

  it('keeps the settings, and shows nothing of them', async () => {
    await add(2, ann);
    expect(await (await openBy(ann)).settings()).toEqual(SETTINGS);
    for (const file of filesIn(''))
      expect(readFileSync(file, 'latin1'), file).not.toMatch(/survives|localhost|diskReserve/);
  });

  it('becomes an unencrypted backup with the program age', async ({ skip }) => {
    skip(spawnSync('age', ['--version']).status !== 0, '`age` is not on the PATH');
    await add(1, ann, bob);
    for (const file of filesIn('').filter((path) => path.endsWith('.age')))
      execFileSync('age', ['-d', '-i', '-', '-o', file.slice(0, -4), file], { input: bob.secret });
    const folder = join(copy, cutFolders()[0]!);
    renameSync(folder, folder.replace(/-encrypted$/, ''));
    await (await open(copy)).verify(() => {});
  });
});
