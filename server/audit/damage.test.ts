import { createHash, hash } from 'node:crypto';
import {
  cpSync,
  mkdirSync,
  mkdtempSync,
  readFileSync,
  rmSync,
  statSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import Sqlite from 'better-sqlite3';
import { afterAll, describe, expect, it, onTestFinished, vi } from 'vitest';
import type { BundlePart, BundleRequest } from '../../ledger/audit/bundle/request.ts';
import type { AuditCursor } from '../../ledger/audit/source.ts';
import { booksFile } from '../books/file/connection.ts';
import { DAMAGES, type DamageKind, damagePage } from '../books/file/page-damage.ts';
import { exportBundle } from './export/bundle.ts';
import type { ClusterLogs } from './export/cluster-logs.ts';
import { reportCorruption, requestLocal } from './export/local-replica.ts';
import { type LogsLocation, openEpochs } from './export/open-logs.ts';
import type { RequestUnit, UnitRequest } from './export/unit-requests.ts';
import { blamingBooks, type CorruptionReport } from './log/corruption.ts';
import { AuditStore, storeFile } from './log/store.ts';
import { originOf } from './signing/keys.ts';
import { Signatures } from './signing/signatures.ts';
import { MadeUpUnit, slotsOf } from './testing/made-up-logs.ts';
import { Auditor } from './thread/auditor.ts';

vi.mock('../books/read/audit-reader.ts', () => ({ AuditReader: vi.fn(booksAt) }));

const IS_EXHAUSTIVE = process.env.EVENKEEL_EXHAUSTIVE === '1';
const SEED = process.env.EVENKEEL_SEED ?? '1';
const PAGE_BYTES = 4_096;
const CHECK_MS = 7 * 86_400_000;
const LOGS = [0, 1, 2];
/** The disk fails after this epoch, and one more follows. */
const EPOCH = 12;

const root = mkdtempSync(join(tmpdir(), 'evenkeel-audit-damage-'));
afterAll(() => rmSync(root, { recursive: true }));
const secretFile = join(root, 'secret');
writeFileSync(secretFile, `${'5'.repeat(64)}\n`);

/** Makes four days of a unit, with the number of its records at each epoch. */
function historyOf(unit: number, firstId = 0n): { books: MadeUpUnit; ends: number[] } {
  const books = new MadeUpUnit(unit, slotsOf());
  const ends = [0];
  for (let id = 1n; id <= 60n; id += 1n) books.account(id);
  for (let epoch = 1, id = firstId; epoch <= EPOCH + 1; epoch += 1) {
    for (let i = 0; i < (epoch === 2 ? 4_100 : 40 + unit); i += 1) {
      id += 1n;
      const [debit, credit] = [1n + (id % 7n), 8n + (id % 53n)];
      books.transfer({ id, debit, credit, amount: id, moves: [0n, id] });
    }
    books.seal(epoch);
    ends.push(books.records.length);
    if (epoch % 3 === 0) books.passDays(1);
  }
  return { books, ends };
}

const world = { units: [historyOf(1), historyOf(2)], epoch: 0, failure: null as Error | null };

function booksAt(file: string) {
  const { books, ends } = world.units[Number(/unit-(\d)/.exec(file)![1]) - 1]!;
  return {
    read(after: AuditCursor, limit: number) {
      if (world.failure !== null) throw world.failure;
      return books.read(after, Math.max(0, Math.min(limit, ends[world.epoch]! - after.event)));
    },
    handleOf: (account: bigint) => books.handleOf(account),
    base: () => null,
    transfers: () => 0,
    transfersAfter: () => 0,
    close: () => {},
  };
}

let folders = 0;

class Server {
  readonly place: LogsLocation;
  readonly findings: CorruptionReport[] = [];
  nowMs = 10 * CHECK_MS;
  /** Each look at the clock takes this long. */
  tickMs = 0;
  auditor!: Auditor;

  /** The files are those that the other server would leave if it were killed now. */
  constructor(from?: Server) {
    const dataDir = join(root, `${++folders}`);
    this.place = { clusterId: 'c', units: 2, dataDir, secretFile };
    mkdirSync(join(dataDir, 'books'), { recursive: true });
    for (const unit of [1, 2]) writeFileSync(booksFile(join(dataDir, 'books'), unit), '');
    if (from) cpSync(from.place.dataDir, dataDir, { recursive: true });
  }

  start(checkMs = CHECK_MS): this {
    const task = { ...this.place, server: 1, zone: 'a', feed: null as never, lagMax: 1e6, checkMs };
    this.auditor = new Auditor(task, {
      openBooks: (file) => blamingBooks(file, booksAt(file)),
      found: (finding) => this.findings.push(finding),
      nowMs: () => (this.nowMs += this.tickMs),
      clusterTimeMs: () => this.nowMs,
      isCrowded: () => false,
      log: () => {},
    });
    this.auditor.hold(LOGS);
    return this;
  }

  /** Follows the books up to an epoch, while the other servers send its checkpoints. */
  follow(epoch: number): this {
    world.epoch = epoch;
    for (let round = 0; round < 8; round += 1) {
      this.nowMs += 11_000;
      this.auditor.notify([1, 2]);
      while (this.auditor.work());
      for (const { log, size, checkpointSize } of this.auditor.progress) {
        const note = notes[epoch]?.[log];
        if (note && size > checkpointSize) orRefusal(() => this.auditor.notary.keep([note]));
      }
    }
    return this;
  }

  file(log: number): string {
    return storeFile(this.place.dataDir, log);
  }

  /** Gives a digest of each export, or the code of its error. */
  answers(found: (finding: CorruptionReport) => void = () => {}): string[] {
    const host = { found, assertWanted: () => {}, pause: () => {}, crossings: () => undefined };
    const { place } = this;
    // Unit 2 is never damaged, so its folder would only take time.
    const ask = function* (unit: number, question: UnitRequest) {
      return unit === 2 && question.kind === 'folder'
        ? null
        : yield* requestLocal(place, unit, question, host);
    } as RequestUnit;
    return REQUESTS.map((request) =>
      orRefusal(() => {
        let logs: ReturnType<typeof openEpochs> | undefined;
        try {
          logs = openEpochs(this.place);
          const all: ClusterLogs = { ...logs, ask, unitsOf: () => [1, 2], made: new Date(0) };
          const whole = { scope: { kind: 'all' }, from: null, to: null, since: [] } as const;
          return digestOf(exportBundle(all, { ...whole, ...request }, world.epoch));
        } catch (error) {
          throw reportCorruption(error as Error, 0, host);
        } finally {
          logs?.close();
        }
      }),
    );
  }
}

const REQUESTS: readonly Partial<BundleRequest>[] = [
  {},
  { from: { epoch: 1 }, to: { epoch: 5 } },
  { from: { timeNs: 2n * 86_400_000_000_000n }, to: { timeNs: 3n * 86_400_000_000_000n } },
  { scope: { kind: 'account', account: 9n }, from: { epoch: 3 }, to: { epoch: 11 } },
  { scope: { kind: 'trial-balance' }, to: { epoch: 8 } },
];

function digestOf(parts: Iterable<BundlePart>): string {
  const files = new Map<string, ReturnType<typeof createHash>>();
  for (const { path, bytes } of parts)
    files.set(path, (files.get(path) ?? createHash('sha256')).update(bytes));
  return hash('sha256', [...files.values()].map((file) => file.digest('hex')).join());
}

function orRefusal<T>(work: () => T): T | string {
  try {
    return work();
  } catch (error) {
    return `refused: ${(error as { code?: string }).code ?? String(error)}`;
  }
}

function inFile<T>(file: string, sql: string): T[] {
  const database = new Sqlite(file);
  try {
    return database.prepare(sql).pluck().all() as T[];
  } finally {
    database.close();
  }
}

const EMPTY_WAL = 'PRAGMA wal_checkpoint(TRUNCATE)';

/** A sound server has these checkpoints, files and answers after each epoch. */
const notes: string[][] = [];
const past: Server[] = [];
const right: string[][] = [];
const sound = new Server().start();
const elsewhere = new Server().place;
const second = new Signatures({ ...elsewhere, server: 2, zone: 'b' }, elsewhere.dataDir);
// The first release has written the first seal, so that its table has rows too.
const upgrade = vi.spyOn(AuditStore.prototype, 'upgrade').mockReturnValue();
for (let epoch = 1; epoch <= EPOCH + 1; epoch += 1) {
  const { notary } = sound.follow(epoch).auditor;
  upgrade.mockRestore();
  notes[epoch] = notary.sign(
    notary.heads(LOGS).map((head) => {
      const line = second.cosign({ ...head, origin: originOf('c', head.log) }, 1);
      return {
        head,
        cosignatures: [{ line, key: second.cosignerKey, differs: false, signedSize: 0 }],
      };
    }),
  );
  for (const log of LOGS) inFile(sound.file(log), EMPTY_WAL);
  past[epoch] = new Server(sound);
  if (epoch >= EPOCH) right[epoch] = sound.answers();
}
sound.auditor.close();

function drawing(name: string): (end: number) => number {
  let draws = 0;
  return (end) => hash('sha256', `${SEED} ${name} ${++draws}`, 'buffer').readUInt32LE() % end;
}

function started(checkMs = CHECK_MS): Server {
  const server = new Server(past[EPOCH]).start(checkMs).follow(EPOCH);
  onTestFinished(() => server.auditor.close());
  return server;
}

/** Damages a page of a table or of the WAL, and tells what came of it. */
function outcomeOf(log: number, table: string, kind: DamageKind, round: number): string {
  const below = drawing(`${log} ${table} ${kind} ${round}`);
  const running = new Server(past[EPOCH - 1]).start().follow(EPOCH);
  const end = table === 'WAL' ? '-wal' : '';
  if (end === '') inFile(running.file(log), EMPTY_WAL);
  const pages = inFile<number>(
    running.file(log),
    `SELECT pageno - 1 FROM dbstat WHERE name = '${table}'`,
  );
  const server = below(2) === 0 ? running : new Server(running);
  const file = server.file(log) + end;
  const page = pages[below(pages.length)] ?? below(Math.ceil(statSync(file).size / PAGE_BYTES));
  const older = past.slice(1, EPOCH).map((one) => readFileSync(one.file(log)));
  const others = [readFileSync(server.file(2) + end)];
  damagePage(file, {
    kind,
    offset: page * PAGE_BYTES,
    pageBytes: PAGE_BYTES,
    older,
    others,
    below,
  });
  try {
    if (server !== running) server.start().follow(EPOCH);
    // What these exports find is dropped, so the check has to find it too.
    const changed = server.answers().filter((answer, i) => answer !== right[EPOCH]![i]);
    if (changed.some((answer) => !answer.startsWith('refused'))) return 'wrong export';
    server.nowMs += CHECK_MS;
    if (server.follow(EPOCH).answers().join() !== right[EPOCH]!.join()) return 'not mended';
    // A wrong pointer to a page's free space harms no row until the next one is written.
    const later = server.follow(EPOCH + 1).answers();
    changed.push(...later.filter((answer, i) => answer !== right[EPOCH + 1]![i]));
    if (later.join() !== right[EPOCH + 1]!.join()) {
      server.nowMs += CHECK_MS;
      if (
        server
          .follow(EPOCH + 1)
          .answers()
          .join() !== right[EPOCH + 1]!.join()
      )
        return 'not mended';
    }
    if (changed.some((answer) => answer !== 'refused: unavailable')) return 'wrong refusal';
    if (server.findings.some((one) => one.log !== log || one.what !== 'store'))
      return 'wrong blame';
    return server.findings.length > 0 ? 'mended' : 'harmless';
  } finally {
    for (const { auditor, place } of new Set([server, running])) {
      auditor.close();
      rmSync(place.dataDir, { recursive: true });
    }
  }
}

describe('a damaged page of a store changes no export, and needs no operator', () => {
  const counts: Record<string, Record<string, number>> = {};
  afterAll(() => {
    if (IS_EXHAUSTIVE) process.stdout.write(`${JSON.stringify(counts)}\n`);
  });
  const targets = [0, 1].flatMap((log) => {
    const tables = inFile<string>(sound.file(log), 'SELECT name FROM sqlite_schema');
    return [...tables, 'sqlite_schema', 'WAL', 'any page'].map((table) => [log, table] as const);
  });

  it.each(targets)('log %i, %s', { timeout: 600_000 }, (log, table) => {
    const kinds = IS_EXHAUSTIVE ? DAMAGES : [DAMAGES[drawing(`${log} ${table}`)(DAMAGES.length)]!];
    for (const kind of kinds) {
      for (let round = 0; round < (IS_EXHAUSTIVE && kind === 'flipped' ? 4 : 1); round += 1) {
        const outcome = outcomeOf(log, table, kind, round);
        counts[kind] = { ...counts[kind], [outcome]: (counts[kind]?.[outcome] ?? 0) + 1 };
        expect.soft(`${kind} ${round}: ${outcome}`).toMatch(/: (mended|harmless)$/);
      }
    }
  });
});

const WRONG_STATES = 'UPDATE state SET state = zeroblob(128) WHERE account = 8 RETURNING 1';

it('an intact store is checked once per period without a finding, and never with 0', () => {
  expect(right.flat().filter((answer) => answer.startsWith('refused'))).toEqual([]);
  for (const checkMs of [CHECK_MS, 0]) {
    const server = started(checkMs);
    server.nowMs += CHECK_MS;
    const dueMs = server.nowMs;
    const { progress } = server.follow(EPOCH).auditor;
    expect(progress.map(({ checkedMs }) => checkedMs > dueMs)).toEqual(LOGS.map(() => checkMs > 0));
    expect(server.findings).toEqual([]);
  }
});

it('the check ends on a server that never runs for long enough', () => {
  const server = started();
  server.nowMs += CHECK_MS;
  const dueMs = server.nowMs;
  server.tickMs = 1_000;
  let starts = 0;
  for (; server.auditor.progress.some(({ checkedMs }) => checkedMs < dueMs); starts += 1) {
    expect(starts).toBeLessThan(100);
    server.auditor.close();
    server.start();
    for (let steps = 0; steps < 15; steps += 1) server.auditor.work();
  }
  expect(starts).toBeGreaterThan(5);
});

it.each([
  WRONG_STATES,
  'UPDATE seal SET generation = 1 WHERE epoch = 5 RETURNING 1',
  'UPDATE seal SET event = event + 1 WHERE epoch = 5 RETURNING 1',
  'UPDATE mark SET event = event - 1 WHERE leaf > 0 RETURNING 1',
  'DELETE FROM seal WHERE epoch = 5 RETURNING 1',
  "UPDATE checkpoint SET note = replace(note, 'server-1', 'server-3') RETURNING 1",
  "UPDATE log SET key = replace(key, '+A', '+C') RETURNING 1",
])('an export starts the repair after %s', (sql) => {
  const server = started(0);
  inFile(server.file(1), sql);
  expect(server.answers((one) => server.auditor.found(one))).toContain('refused: unavailable');
  expect(server.follow(EPOCH).answers()).toEqual(right[EPOCH]);
  expect(server.findings).toMatchObject([{ log: 1, what: 'store' }]);
});

it('corrupt books are reported, sign nothing, and are followed again once they are replaced', () => {
  const server = started();
  const { auditor, findings } = server;
  world.failure = Object.assign(new Error('malformed'), { code: 'SQLITE_CORRUPT' });
  auditor.notify([1]);
  auditor.work();
  world.failure = null;
  expect(findings).toMatchObject([{ log: 1, what: 'books' }]);
  auditor.booksChanged({ unit: 1, generation: 0, isUsable: false });
  server.follow(EPOCH + 1);
  expect([auditor.notary.heads([1]), auditor.notary.checkpoint(1)]).toEqual([[], null]);
  auditor.booksChanged({ unit: 1, generation: 2, isUsable: true });
  expect(server.follow(EPOCH + 1).answers()).toEqual(right[EPOCH + 1]);
});

it('a checkpoint of one server alone outvotes nobody', () => {
  const [own] = world.units.splice(0, 1, historyOf(1, 1n));
  const alone = notes[EPOCH]!.map((note) => note.replace(/.*\n$/, ''));
  const [cosigned] = notes.splice(EPOCH, 1, alone);
  const server = new Server().start(0).follow(EPOCH).follow(EPOCH);
  onTestFinished(() => server.auditor.close());
  [world.units[0], notes[EPOCH]] = [own!, cosigned!];
  expect(server.findings).toEqual([]);
});

it('a store of books that differ is rebuilt once, and again when they are replaced', () => {
  const [own] = world.units.splice(0, 1, historyOf(1, 1n));
  const server = new Server().start(0).follow(EPOCH).follow(EPOCH);
  onTestFinished(() => server.auditor.close());
  world.units[0] = own!;
  expect(server.findings.filter(({ log }) => log === 1)).toHaveLength(1);
  server.auditor.booksChanged({ unit: 1, generation: 2, isUsable: true });
  expect(server.follow(EPOCH).answers()).toEqual(right[EPOCH]);
});

describe.each([
  'signed-sizes',
  'audit/cosigner.key',
  'audit/cosigner.key.copy',
  'audit/unit-1.sqlite-checked',
])('%s', (name) => {
  it.each(DAMAGES)('may be %s, and the server signs as before', (kind) => {
    const server = new Server(past[EPOCH]);
    const [file, old] = [server, past[1]!].map(({ place }) => join(place.dataDir, name));
    const [older, others] = [[readFileSync(old!)], [readFileSync(server.file(1))]];
    // Of the places that a page may have come from, the last is the other file.
    const below = kind === 'misplaced' ? (end: number) => end - 1 : drawing(name + kind);
    damagePage(file!, { kind, offset: 0, pageBytes: PAGE_BYTES, older, others, below });
    const { auditor } = server.start().follow(EPOCH);
    onTestFinished(() => auditor.close());
    expect(auditor.signatures.cosignerKey).toBe(sound.auditor.signatures.cosignerKey);
    expect(auditor.notary.heads(LOGS)).toEqual([]);
    world.epoch += 1;
    auditor.notify([1, 2]);
    while (auditor.work());
    expect(auditor.notary.heads(LOGS)).toHaveLength(LOGS.length);
  });
});
