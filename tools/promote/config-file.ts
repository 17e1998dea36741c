import {
  accessSync,
  constants,
  existsSync,
  readFileSync,
  realpathSync,
  type Stats,
  statSync,
} from 'node:fs';
import { basename, dirname, join } from 'node:path';
import { EvenkeelError } from '../../server/core/error.ts';
import type { ServerConfig } from '../../server/system/config/config.ts';
import type { ConfigInput } from '../../server/system/config/schema.ts';
import { replaceOwned } from '../../server/system/files/atomic-file.ts';
import { syncPath } from '../../server/system/files/sync-path.ts';
import { readJsonFile } from '../../server/system/text/text-file.ts';
import type { PromotionPlan } from './plan.ts';
import type { PromotionReport } from './report.ts';

/**
 * Environment variables that override the configuration file, and so would undo a promotion's
 * changes to it.
 */
const OVERRIDING_VARS = ['EVENKEEL_CLUSTER_ID', 'EVENKEEL_ZONES', 'EVENKEEL_AUDIT_SECRET_FILE'];

/**
 * Throws `config_read_only` if a promotion could not rewrite the server's configuration: an
 * environment variable overrides it, or this process lacks the permissions. With `keepConfig` the
 * operator installs the file, so permissions are not checked.
 */
export function assertRewritable(file: string, { audit }: ServerConfig, keepConfig = false): void {
  const refuse = (why: string, cause?: unknown): never => {
    const text = `config_read_only: ${file} must be rewritten, but ${why}`;
    throw new EvenkeelError('config_read_only', text, { cause });
  };
  // A plain list of addresses in that variable is meant for clients, and overrides nothing.
  const hasServers = process.env.EVENKEEL_SERVERS?.trim().match(/^\[\s*\{/) != null;
  const set = hasServers ? 'EVENKEEL_SERVERS' : OVERRIDING_VARS.find((name) => name in process.env);
  if (set !== undefined) refuse(`${set} overrides it; move that setting into the file`);
  if (keepConfig) return;
  const folder = dirname(realpathSync(file));
  try {
    accessSync(folder, constants.W_OK);
  } catch (cause) {
    const todo =
      'run this as root. If it is mounted read-only, as a Kubernetes Secret is, promote with --confirm and --keep-config';
    refuse(`you can't write in ${folder}; ${todo}`, cause);
  }
  const models = [file, audit.secretFile].flatMap((one) => (one && statOf(one)) || []);
  if (!models.every(canChownTo))
    refuse('that file or the audit secret belongs to another user; run this as root');
}

/**
 * Returns the path of the new cluster's secret for audit-log signing keys, beside the
 * configuration. It is a new file, because other servers on this machine may share the old one.
 */
export function secretFileOf(configFile: string, report: PromotionReport): string {
  return join(dirname(realpathSync(configFile)), secretNameOf(report));
}

export function secretNameOf({ clusterId }: PromotionReport): string {
  return `audit-secret-${clusterId.slice(0, 8)}.txt`;
}

/**
 * In a forced failover, writes the secret from which the new cluster derives its audit-log signing
 * keys, if it has one, beside the configuration `file`. It gets the old secret file's owner, group
 * and permissions, except that other users get no access.
 */
export function writeSecret(
  file: string,
  config: ServerConfig,
  { report, secret }: PromotionPlan,
): void {
  if (secret === null) return;
  const model = statOf(config.audit.secretFile ?? file) ?? statSync(file);
  replaceOwned(secretFileOf(file, report), secret, model, model.mode & 0o660);
}

/**
 * Returns the configuration text for the new cluster that a forced failover makes of this server.
 * It is the old configuration with a new cluster id and audit secret file, and without the other
 * servers and zones.
 */
export function successorConfig(
  file: string,
  { report, secret }: PromotionPlan,
  keepConfig: boolean,
): string {
  const { clusterId, server, zone, city } = report;
  const { join: _, ...old } = readJsonFile(file) as ConfigInput;
  // Keep the folder's path as it was written, so that a joining server's files can be modelled on
  // these.
  const [before, path] = [dirname(old.audit?.secretFile ?? '/'), secretFileOf(file, report)];
  const isBeside = existsSync(before) && realpathSync(before) === dirname(path);
  // With `keepConfig` the operator puts the new secret beside the old one.
  const secretFile = isBeside || keepConfig ? join(before, basename(path)) : path;
  const config: ConfigInput = {
    ...old,
    clusterId,
    zones: [{ name: zone, city, leaderWeight: 1 }],
    servers: old.servers.filter(({ id }) => id === server),
    ...(secret !== null && { audit: { ...old.audit, secretFile } }),
  };
  return `${JSON.stringify(config, null, 2)}\n`;
}

/** Atomically replaces the configuration file's text, and keeps its owner and mode. */
export function rewriteConfig(file: string, text: string): void {
  const path = realpathSync(file);
  const model = statSync(path);
  if (readFileSync(path, 'utf8') === text) syncPath(dirname(path));
  else replaceOwned(path, text, model, model.mode);
}

function statOf(path: string): Stats | undefined {
  return statSync(path, { throwIfNoEntry: false });
}

function canChownTo({ uid, gid }: Stats): boolean {
  const self = process.geteuid!();
  return self === 0 || (uid === self && process.getgroups!().includes(gid));
}
