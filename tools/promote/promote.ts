import { existsSync, lstatSync, readdirSync, statSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { openUntouched } from '../../server/books/file/untouched.ts';
import { assertFreeSpace, planConversion } from '../../server/books/upgrade/plan.ts';
import { EvenkeelError } from '../../server/core/error.ts';
import type { LogIdentity } from '../../server/core/log/log.ts';
import { successorWriteBatch } from '../../server/core/promotion/successor.ts';
import { REGISTRY_UNIT } from '../../server/core/topology.ts';
import { loadConfig, type ServerConfig } from '../../server/system/config/config.ts';
import {
  checkIdentity,
  type DataFolder,
  identityFor,
  noticeIn,
  openDataFolder,
} from '../../server/system/files/data-folder.ts';
import {
  assertNotPromoted,
  FORMER_CLUSTER_PREFIX,
  formerFolderOf,
  PROMOTION_FILE,
} from '../../server/system/files/promoted-folder.ts';
import { type ArbiterOverride, claimArbiter } from './arbiter.ts';
import { assertRewritable, secretFileOf, secretNameOf } from './config-file.ts';
import { asRefusal, examineServer } from './examine.ts';
import { beginPromotion, FormerFile, finishPromotion } from './execute.ts';
import { makePlan, type PromotionPlan, readPlan } from './plan.ts';
import {
  confirmationOf,
  type PromotionFindings,
  type PromotionReport,
  readReport,
} from './report.ts';
import { booksFileOf, identityIn, StoppedFolder, serverRunning } from './stopped-folder.ts';

/**
 * Options of `evenkeel promote`, which after a disaster turns a stopped server that holds all units
 * into a new cluster of its own.
 */
export interface PromoteOptions {
  readonly configFile: string;
  /**
   * Confirms the failover; without it nothing is changed. `code` is the confirmation code that a
   * dry run prints. It may be omitted only if the tie-breaker between cities confirms that this
   * server has every commit.
   */
  readonly confirm?: { readonly code?: string; readonly reason: string } | undefined;
  readonly override?: ArbiterOverride | undefined;
  /**
   * Whether to leave the configuration file alone, and write the new one and its secret into the
   * data folder for the operator to install.
   */
  readonly keepConfig?: boolean | undefined;
  /**
   * Progress callback, called before each step. If it throws, the folder is left as after a crash.
   */
  readonly onStep?: (step: string) => void;
}

export interface PromotionFiles {
  readonly report: string;
  readonly cutOff: string;
  readonly formerCheckpoint: string | null;
  /** Path of the successor cluster's audit secret, or null if it has none. */
  readonly secret: string | null;
  /**
   * With `--keep-config`, the folder with the files that the operator must install. Otherwise null.
   */
  readonly successor: string | null;
}

export type PromotionOutcome =
  | {
      readonly state: 'proposed';
      readonly report: PromotionFindings & { readonly confirmation: string };
    }
  | {
      /**
       * `unfinished`: an earlier run was interrupted. `already_promoted`: an earlier run completed
       * the promotion.
       */
      readonly state: 'unfinished' | 'promoted' | 'already_promoted';
      readonly report: PromotionReport;
      readonly files: PromotionFiles;
    };

/**
 * Forced failover (promotion): turns a stopped server into a new cluster of its own after a
 * disaster. Without `confirm` it only reports what would be kept and lost; with it, it carries that
 * out or resumes it. A refusal changes nothing.
 */
export async function promote(options: PromoteOptions): Promise<PromotionOutcome> {
  const { configFile, confirm } = options;
  const config = loadConfig(configFile);
  const path = resolve(config.dataDir);
  const identity = identityIn(path);
  const plan = readPlan(path);
  try {
    // Resume only if the folder has the new id. Until then nothing else has changed, and an older
    // release may have run on it.
    if (plan?.report.clusterId === identity.clusterId) return await resume(options, config, plan);
    const done = reportsIn(path).find(({ confirmation }) => confirmation === confirm?.code);
    if (done !== undefined) return outcomeOf('already_promoted', done, configFile, path);
    return await promoteAnew(options, config, identity);
  } catch (error) {
    throw asRefusal(plan === null ? error : withWayOut(error, path));
  }
}

/**
 * Extends a `former_server_answers` error with the advice to delete a leftover promotion.json. That
 * error says to restart the server, which the file would prevent.
 */
function withWayOut(error: unknown, path: string): unknown {
  if (!(error instanceof EvenkeelError) || error.code !== 'former_server_answers') return error;
  const text = `${error.message}. An earlier run was interrupted before it changed any data: delete ${join(path, PROMOTION_FILE)} before you start this server`;
  return new EvenkeelError(error.code, text, { cause: error });
}

async function promoteAnew(
  { configFile, confirm, override, keepConfig = false, onStep = () => {} }: PromoteOptions,
  config: ServerConfig,
  identity: LogIdentity,
): Promise<PromotionOutcome> {
  const path = resolve(config.dataDir);
  assertPromotable(path, config, identity);
  onStep('reading the log');
  const stopped = StoppedFolder.open(path);
  let folder: DataFolder | undefined;
  try {
    const founded = reportsIn(path).find(({ clusterId }) => clusterId === identity.clusterId);
    // A script that fetches the code and confirms it may be run twice, and must not promote twice.
    const hasNeverRun = stopped.log.unit(REGISTRY_UNIT).hardState().term === 1;
    if (founded !== undefined && hasNeverRun) {
      if (confirm !== undefined) throw confirmationDiffers(configFile);
      return outcomeOf('already_promoted', founded, configFile, path);
    }
    if (confirm !== undefined) assertRewritable(configFile, config, keepConfig);
    const examined = await examineServer(config, stopped, onStep, override);
    const confirmation = confirmationOf(examined.findings);
    if (confirm === undefined) {
      return { state: 'proposed', report: { ...examined.findings, confirmation } };
    }
    const says = examined.findings.arbiter?.says ?? 'ignored';
    if (confirm.code === undefined ? says !== 'both' : confirm.code !== confirmation)
      throw confirmationDiffers(configFile);
    assertSpaceToConvert(path, examined.findings);
    const plan = makePlan(examined, confirm.reason);
    const writeBatches = examined.survivor.units.map((unit) =>
      successorWriteBatch(config.server, unit),
    );
    stopped.unlock();
    folder = lock(path, identity);
    if (says !== 'ignored') {
      onStep('recording the promotion at the arbiter');
      await claimArbiter(identity.clusterId, examined.survivor, says === 'alone');
    }
    const job = { configFile, config, keepConfig, folder, plan, onStep };
    beginPromotion(job);
    await finishPromotion(job, { log: stopped.log, writeBatches, close: () => stopped.close() });
    return outcomeOf('promoted', plan.report, configFile, path);
  } finally {
    stopped.close();
    folder?.release();
  }
}

async function resume(
  { configFile, confirm, keepConfig = false, onStep = () => {} }: PromoteOptions,
  config: ServerConfig,
  plan: PromotionPlan,
): Promise<PromotionOutcome> {
  const [path, { report }] = [resolve(config.dataDir), plan];
  const isOwn = [report.formerClusterId, report.clusterId].includes(config.clusterId);
  checkIdentity(path, { ...identityFor(config), ...(isOwn && { clusterId: report.clusterId }) });
  if (confirm === undefined) return outcomeOf('unfinished', report, configFile, path);
  if ((confirm.code ?? report.confirmation) !== report.confirmation)
    throw confirmationDiffers(configFile);
  assertRewritable(configFile, config, keepConfig);
  const folder = lock(path, identityIn(path));
  try {
    // Another run may have held the lock until a moment ago.
    if (!existsSync(join(path, PROMOTION_FILE))) {
      return outcomeOf('already_promoted', report, configFile, path);
    }
    await finishPromotion({ configFile, config, keepConfig, folder, plan, onStep });
    return outcomeOf('promoted', report, configFile, path);
  } finally {
    folder.release();
  }
}

function assertPromotable(path: string, config: ServerConfig, identity: LogIdentity): void {
  if (identity.clusterId !== config.clusterId) assertNotPromoted(path, config.clusterId);
  checkIdentity(path, identityFor(config));
  if (noticeIn(path) !== null) {
    const text = `superseded: another server of cluster ${identity.clusterId} has been promoted already, and a second promotion would make two banks (split brain); use 'evenkeel salvage' on ${path}`;
    throw new EvenkeelError('superseded', text);
  }
  const log = lstatSync(join(path, 'log'), { throwIfNoEntry: false });
  if (log !== undefined && log.dev !== statSync(path).dev) {
    const text = `data_folder_foreign: ${join(path, 'log')} is a mount point, and can't be set aside; copy its files into a plain directory of that name`;
    throw new EvenkeelError('data_folder_foreign', text);
  }
}

/**
 * Throws unless there is enough disk space to convert the units' databases from an earlier
 * release's format, which a failover does on the way.
 */
function assertSpaceToConvert(path: string, { units }: PromotionFindings): void {
  const files = units.map(({ unit }) => booksFileOf(path, unit));
  assertFreeSpace(planConversion(files, openUntouched), 'free some space, and run this again');
}

function lock(path: string, identity: LogIdentity): DataFolder {
  try {
    return openDataFolder(path, identity, []);
  } catch (error) {
    const isHeld = error instanceof EvenkeelError && error.code === 'data_folder_locked';
    throw isHeld ? serverRunning(path, error) : error;
  }
}

/** Returns the reports of all promotions that this data folder has been through. */
function reportsIn(path: string): PromotionReport[] {
  return readdirSync(path)
    .filter((name) => name.startsWith(FORMER_CLUSTER_PREFIX))
    .map((name) => join(path, name, FormerFile.report))
    .filter(existsSync)
    .map(readReport);
}

function outcomeOf(
  state: Exclude<PromotionOutcome['state'], 'proposed'>,
  report: PromotionReport,
  configFile: string,
  path: string,
): PromotionOutcome {
  const fileOf = (name: string): string => join(formerFolderOf(path, report.formerClusterId), name);
  const successor = existsSync(fileOf(FormerFile.successor)) ? fileOf(FormerFile.successor) : null;
  const secret = successor
    ? join(successor, secretNameOf(report))
    : secretFileOf(configFile, report);
  const files = {
    report: fileOf(FormerFile.report),
    cutOff: fileOf(FormerFile.cutOff),
    formerCheckpoint: report.formerCheckpoint && fileOf(FormerFile.checkpoint),
    secret: report.hasSecret ? secret : null,
    successor,
  };
  return { state, report, files };
}

function confirmationDiffers(configFile: string): EvenkeelError {
  const text = `confirmation_differs: the code does not match this server's report, which changes whenever the server runs; read the current report with 'evenkeel promote --config ${configFile}'`;
  return new EvenkeelError('confirmation_differs', text);
}
