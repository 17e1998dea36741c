// Executes a promotion's plan: turns a stopped server's data folder into that of the successor
// cluster. Each step is idempotent, and durable before the next begins, so after a crash anywhere
// the same plan leads to the same result.
// Older releases don't know promotion.json. The order of the steps locks them out: the folder gets
// the new cluster id before anything else changes, and the configuration gets it last.

import {
  appendFileSync,
  existsSync,
  lchownSync,
  lstatSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  renameSync,
  rmSync,
  statSync,
  writeFileSync,
} from 'node:fs';
import { basename, join } from 'node:path';
import { votersOnly } from '../../consensus/membership.ts';
import type { WriteBatch } from '../../ledger/write-batch.ts';
import { AuditKeys } from '../../server/audit/signing/keys.ts';
import { openToWrite } from '../../server/books/file/connection.ts';
import { nextGeneration, removeGeneration } from '../../server/books/file/generation.ts';
import { recoverWal } from '../../server/books/file/leftover-wal.ts';
import { readMeta, writeMeta } from '../../server/books/file/schema.ts';
import { convertInPlace } from '../../server/books/storage/convert-in-place.ts';
import { BooksWriter } from '../../server/books/write/writer.ts';
import { EvenkeelError } from '../../server/core/error.ts';
import type { Log } from '../../server/core/log/log.ts';
import { successorWriteBatch } from '../../server/core/promotion/successor.ts';
import { StoppedUnit } from '../../server/core/promotion/survivor.ts';
import { decodeRegistryEntry } from '../../server/core/registry/entry.ts';
import type { ServerConfig } from '../../server/system/config/config.ts';
import { writeAtomic, writeAtomicText } from '../../server/system/files/atomic-file.ts';
import {
  type DataFolder,
  LOCK_FILE,
  reassignFolder,
} from '../../server/system/files/data-folder.ts';
import { writeFirstLog } from '../../server/system/files/first-log.ts';
import {
  formerFolderOf,
  PROMOTION_FILE,
  SUCCESSOR_CONFIG,
} from '../../server/system/files/promoted-folder.ts';
import { syncPath } from '../../server/system/files/sync-path.ts';
import { firstKeyOf, handOverStore } from './audit-stores.ts';
import { rewriteConfig, secretNameOf, successorConfig, writeSecret } from './config-file.ts';
import { cutOffLines } from './cut-off.ts';
import type { PromotionPlan } from './plan.ts';
import type { PromotionReport } from './report.ts';
import { booksFileOf, identityIn, metaOf, StoppedFolder } from './stopped-folder.ts';

/**
 * Names of the files in `former-cluster-ID/`, where a forced failover (promotion) keeps the records
 * of the old cluster.
 */
export const FormerFile = {
  report: 'report.json',
  cutOff: 'cut-off.jsonl',
  checkpoint: 'former-checkpoint',
  config: 'config.json',
  secret: 'audit-secret.txt',
  log: 'log',
  /**
   * With `--keep-config`: the folder with the new configuration and secret, which the operator must
   * install.
   */
  successor: 'successor',
} as const;

/**
 * Files that a forced failover moves into the old cluster's subfolder, because they don't apply to
 * the new cluster. They record the old servers' disks and logs, and what was signed in the old
 * cluster's name.
 */
const SET_ASIDE = [
  'peer-disks.json',
  'peer-logs.json',
  'histories.json',
  'refused',
  'diverged',
  'signed-sizes',
  'audit/other-cosigners.txt',
];
const OWNER_ONLY = 0o600;

/** The inputs for executing a forced failover (promotion) on a locked data folder. */
export interface PromotionJob {
  readonly configFile: string;
  /**
   * The server's configuration as loaded. When an interrupted failover resumes, it may already have
   * been rewritten for the new cluster.
   */
  readonly config: ServerConfig;
  readonly keepConfig: boolean;
  readonly folder: DataFolder;
  readonly plan: PromotionPlan;
  /**
   * Progress callback, called before each step. If it throws, the folder is left as after a crash.
   */
  readonly onStep: (step: string) => void;
}

/** What a forced failover (promotion) still needs from the old cluster's Raft log and databases. */
export interface FormerState {
  readonly log: Log;
  /**
   * For each unit that still needs them, the changes to write to its SQLite database to bring it to
   * the last log entry that the failover keeps.
   */
  readonly writeBatches: readonly WriteBatch[];
  /** Closes the old cluster's log and databases, which were opened for reading. */
  close(): void;
}

/**
 * Starts a forced failover (promotion) by writing its plan to promotion.json. No server starts on
 * the folder while that file exists.
 */
export function beginPromotion({ folder: { path }, plan, onStep }: PromotionJob): void {
  onStep('recording the promotion');
  // A killed server may have left log entries only in the page cache, and the plan depends on them.
  const log = join(path, 'log');
  for (const name of [...readdirSync(log), '.']) syncPath(join(log, name));
  writeAtomicText(path, PROMOTION_FILE, `${JSON.stringify(plan, null, 2)}\n`, OWNER_ONLY);
}

/**
 * Executes or resumes the plan of a forced failover (promotion), and finally deletes
 * promotion.json. Without `state`, the old cluster's log and databases are read again if they are
 * still needed.
 */
export async function finishPromotion(job: PromotionJob, state?: FormerState): Promise<void> {
  const { configFile, config, keepConfig, folder, plan, onStep } = job;
  const { report } = plan;
  const former = formerFolderOf(folder.path, report.formerClusterId);
  onStep('giving the data directory to the new cluster');
  reassignFolder(folder, report.clusterId);
  mkdirSync(former, { recursive: true, mode: 0o700 });
  syncPath(folder.path);
  keepOwner(folder.path);
  if (!existsSync(join(former, FormerFile.log))) {
    leaveFormerCluster(job, former, state ?? readFormerState(folder.path, report));
  }
  syncPath(former);
  onStep('beginning the new log');
  if (!existsSync(join(folder.path, 'log'))) await writeLog(job);
  syncPath(folder.path);
  onStep('writing the new secret');
  if (!keepConfig) writeSecret(configFile, config, plan);
  onStep('rewriting the configuration');
  const text = successorConfig(configFile, plan, keepConfig);
  writeAtomicText(former, SUCCESSOR_CONFIG, text);
  keepOwner(folder.path);
  if (keepConfig) writeSuccessorFiles(job, join(former, FormerFile.successor), text);
  else rewriteConfig(configFile, text);
  onStep('writing the report');
  writeAtomic(former, FormerFile.report, report);
  keepOwner(folder.path);
  onStep('ending the promotion');
  rmSync(join(folder.path, PROMOTION_FILE));
  syncPath(folder.path);
}

function writeSuccessorFiles(
  { configFile, plan }: PromotionJob,
  folder: string,
  text: string,
): void {
  const { report, secret } = plan;
  mkdirSync(folder, { recursive: true, mode: 0o700 });
  if (secret !== null) writeAtomicText(folder, secretNameOf(report), secret, OWNER_ONLY);
  writeAtomicText(folder, basename(configFile), text, OWNER_ONLY);
}

/**
 * Runs the first half of a forced failover, which still needs the old cluster's Raft log. It saves
 * the old configuration and the dropped requests in the folder `former`, and converts each shard's
 * database and audit log for the new cluster. Finally it moves the old Raft log into `former` too.
 */
function leaveFormerCluster(job: PromotionJob, former: string, state: FormerState): void {
  const { folder, plan, onStep } = job;
  try {
    onStep('keeping the records of the former cluster');
    keepRecords(job, former, state.log);
  } finally {
    state.close();
  }
  for (const { unit } of plan.report.units) {
    onStep(`bringing the books of unit ${unit} to the cut`);
    const writeBatch = state.writeBatches.find((one) => one.unit === unit);
    handOverBooks(job, unit, writeBatch);
  }
  handOverStores(job);
  onStep('setting the former log aside');
  for (const name of SET_ASIDE.filter((one) => existsSync(join(folder.path, one)))) {
    renameSync(join(folder.path, name), join(former, basename(name)));
  }
  for (const path of [former, join(folder.path, 'audit'), folder.path].filter(existsSync)) {
    syncPath(path);
  }
  renameSync(join(folder.path, 'log'), join(former, FormerFile.log));
}

/**
 * When an interrupted failover resumes, replays each unfinished unit to exactly the log index in
 * the report. Computing those indexes again would not work, because some units' databases are
 * already past them.
 */
function readFormerState(path: string, report: PromotionReport): FormerState {
  const identity = { ...identityIn(path), clusterId: report.formerClusterId };
  const stopped = new StoppedFolder(path, identity, () => {});
  try {
    const due = report.units.filter(({ unit, index }) => metaOf(path, unit)?.index !== index + 1);
    const writeBatches = due.map(({ unit, index, digest }) => {
      const books = stopped.booksOf(unit);
      if (books === null) throw changedSince(path, unit);
      const replica = new StoppedUnit(unit, books, stopped.log);
      const { machine } = replica;
      while (machine.index < index && replica.next !== null) replica.applyNext();
      if (machine.index !== index || machine.digest !== digest) throw changedSince(path, unit);
      return successorWriteBatch(report.server, replica);
    });
    return { log: stopped.log, writeBatches, close: () => stopped.close() };
  } catch (error) {
    stopped.close();
    throw error;
  }
}

function changedSince(path: string, unit: number): EvenkeelError {
  const text = `log_damaged: log and books of unit ${unit} in ${path} no longer lead to the cut at which the promotion began; put the missing files back, or run 'evenkeel restore'`;
  return new EvenkeelError('log_damaged', text);
}

function keepRecords({ configFile, config, plan }: PromotionJob, former: string, log: Log): void {
  const { formerCheckpoint, units } = plan.report;
  const keep = (name: string, file: string): void =>
    writeAtomicText(former, name, readFileSync(file, 'utf8'), OWNER_ONLY);
  keep(FormerFile.config, configFile);
  if (plan.secret !== null) keep(FormerFile.secret, config.audit.secretFile!);
  if (formerCheckpoint !== null) writeAtomicText(former, FormerFile.checkpoint, formerCheckpoint);
  const cutOff = join(former, FormerFile.cutOff);
  writeFileSync(cutOff, '');
  for (const lines of cutOffLines(log, units)) {
    if (lines.length > 0) appendFileSync(cutOff, lines.join(''));
  }
  syncPath(cutOff);
}

function handOverBooks(
  { folder, plan, onStep }: PromotionJob,
  unit: number,
  writeBatch?: WriteBatch,
): void {
  const file = booksFileOf(folder.path, unit);
  recoverWal(file);
  for (const _ of convertInPlace(file));
  if (writeBatch !== undefined) {
    const writer = new BooksWriter(file, unit);
    try {
      writer.commit(writeBatch);
    } finally {
      writer.close();
    }
  }
  onStep(`giving the books of unit ${unit} to the new cluster`);
  // If the writer's last SQLite checkpoint failed silently, the changes just written are still in
  // the WAL.
  recoverWal(file);
  const database = openToWrite(file);
  try {
    database.pragma('synchronous = FULL');
    writeMeta(database, { ...readMeta(database), clusterId: plan.report.clusterId });
  } finally {
    database.close();
  }
  // A partly fetched snapshot belongs to the predecessor cluster.
  removeGeneration(nextGeneration(file));
  syncPath(join(folder.path, 'books'));
}

function handOverStores({
  folder: { path },
  plan: { report, secret },
  onStep,
}: PromotionJob): void {
  if (secret === null) return;
  const keys = new AuditKeys(secret, PROMOTION_FILE);
  const metas = report.units.map(({ unit }) => metaOf(path, unit)!);
  const epochs = Math.min(...metas.map(({ epoch }) => epoch));
  for (const [log, kept] of [epochs, ...metas.map(({ eventCount }) => eventCount)].entries()) {
    onStep(`giving audit log ${log} to the new cluster`);
    const firstKey = firstKeyOf(keys, report.clusterId, log);
    handOverStore(path, log, { formerClusterId: report.formerClusterId, firstKey, kept });
  }
}

async function writeLog({ folder: { path }, config, plan, onStep }: PromotionJob): Promise<void> {
  const { server, units } = plan.report;
  const draft = join(path, 'log.tmp');
  rmSync(draft, { recursive: true, force: true });
  const snapshots = units.map(({ unit }) => {
    const { index, term } = metaOf(path, unit)!;
    return { index, term, membership: votersOnly([server]) };
  });
  const registry = [decodeRegistryEntry(Buffer.from(plan.succession))];
  await writeFirstLog(draft, identityIn(path), config.limits, registry, snapshots);
  onStep('putting the new log in force');
  renameSync(draft, join(path, 'log'));
}

/**
 * When run as root, gives the files that root has created to the data folder's owner. Links are not
 * followed.
 */
function keepOwner(dataDir: string): void {
  const { uid, gid } = statSync(dataDir);
  if (process.geteuid!() !== 0 || uid === 0) return;
  const chownAll = (folder: string): void => {
    for (const name of readdirSync(folder).filter((one) => one !== 'lost+found')) {
      const path = join(folder, name);
      const stats = lstatSync(path);
      if (stats.isDirectory()) chownAll(path);
      // A file with a second hard link may also be outside the folder.
      const isOwn = stats.isDirectory() || (stats.isFile() && stats.nlink === 1);
      if (stats.uid !== 0 || !isOwn) continue;
      lchownSync(path, uid, gid);
      // Closing any descriptor of a file would release this process's POSIX lock on it.
      if (name !== LOCK_FILE) syncPath(path);
    }
  };
  chownAll(dataDir);
}
