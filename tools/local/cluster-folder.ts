import { randomBytes } from 'node:crypto';
import { existsSync, mkdirSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { z } from 'zod';
import type { LogsLocation } from '../../server/audit/export/open-logs.ts';
import { EvenkeelError } from '../../server/core/error.ts';
import type { UnitCounts } from '../../server/core/topology.ts';
import type { ConfigInput } from '../../server/system/config/schema.ts';
import { writeAtomic, writeAtomicText } from '../../server/system/files/atomic-file.ts';
import { readJsonFile } from '../../server/system/text/text-file.ts';

export const CLUSTER_FILE = 'cluster.json';
const SECRET_FILE = 'audit-secret.txt';
const CONFIG_FILE = 'config.json';
/** Format version of a local cluster's folder layout and its cluster.json. */
const CLUSTER_VERSION = 1;

const clusterSchema = z.strictObject({
  version: z.literal(CLUSTER_VERSION),
  clusterId: z.string().regex(/^[0-9a-f]{32}$/),
  units: z.int(),
  spareUnits: z.int().optional(),
  /** The zone of each server, in order of server id. */
  zones: z.array(z.string()),
  /** The initial ledgers of a cluster restored from a backup, which replace the default ones. */
  ledgers: z
    .array(z.strictObject({ ledger: z.int(), currency: z.string(), scale: z.int() }))
    .optional(),
});
type ClusterFile = z.infer<typeof clusterSchema>;

/**
 * Returns the description of the local cluster in `root`. If there is none, returns one with a new
 * random id, without writing it. Throws `data_folder_foreign` if the folder was made with other
 * units or zones.
 */
export function clusterIn(
  root: string,
  { units, spareUnits = 0 }: UnitCounts,
  zones: readonly string[],
): ClusterFile {
  const found = readCluster(root);
  if (found === null) {
    const clusterId = randomBytes(16).toString('hex');
    return {
      version: CLUSTER_VERSION,
      clusterId,
      units,
      ...(spareUnits > 0 && { spareUnits }),
      zones: [...zones],
    };
  }
  if (found.units !== units) {
    throw foreignFolder(
      `${root} was made with ${found.units} units, not ${units}`,
      'leave out --units and --spare-units',
    );
  }
  if ((found.spareUnits ?? 0) !== spareUnits) {
    throw foreignFolder(
      `${root} was made with ${found.spareUnits ?? 0} spare units, not ${spareUnits}`,
      'leave out --units and --spare-units',
    );
  }
  if (found.zones.join() !== zones.join()) {
    const [was, wanted] = [found.zones.join(', '), zones.join(', ')];
    throw foreignFolder(`${root} was made with zones ${was}, not ${wanted}`);
  }
  return found;
}

/**
 * Writes a local cluster's cluster.json and audit secret, unless they exist. An existing secret is
 * kept, because a different one would mean a different audit log.
 */
export function writeCluster(
  root: string,
  cluster: ClusterFile,
  secret = `${randomBytes(32).toString('hex')}\n`,
): void {
  mkdirSync(root, { recursive: true });
  if (!existsSync(join(root, CLUSTER_FILE))) writeAtomic(root, CLUSTER_FILE, cluster);
  if (existsSync(secretFileOf(root))) return;
  writeAtomicText(root, SECRET_FILE, secret, 0o600);
}

export function secretFileOf(root: string): string {
  return join(root, SECRET_FILE);
}

/** Returns the path of the folder for a local server's configuration, data and log output. */
export function serverFolderOf(root: string, zone: string, id: number): string {
  return join(root, `${zone}-${id}`);
}

/** Returns the path of the configuration that a local server reads at its next start. */
export function configFileOf(serverFolder: string): string {
  return join(serverFolder, CONFIG_FILE);
}

export function writeConfig(serverFolder: string, config: ConfigInput): void {
  mkdirSync(serverFolder, { recursive: true });
  writeAtomic(serverFolder, CONFIG_FILE, config);
}

/**
 * Returns where each server of a local cluster keeps its audit logs. Throws `data_folder_foreign`
 * if the folder holds no cluster.
 */
export function auditLocations(dataDir: string): LogsLocation[] {
  const root = resolve(dataDir);
  const cluster = readCluster(root);
  if (cluster === null) {
    throw foreignFolder(`${root} has no ${CLUSTER_FILE}, so no cluster has kept its data there`);
  }
  const { clusterId, units, spareUnits, zones } = cluster;
  return zones.map((zone, i) => ({
    clusterId,
    units,
    spareUnits,
    dataDir: join(serverFolderOf(root, zone, i + 1), 'data'),
    secretFile: secretFileOf(root),
  }));
}

/** Reads a local cluster's cluster.json. Returns null if the folder has none. */
export function readCluster(root: string): ClusterFile | null {
  const file = join(root, CLUSTER_FILE);
  if (!existsSync(file)) return null;
  let value: unknown;
  try {
    value = readJsonFile(file);
  } catch (cause) {
    throw foreignFolder(`${file} can't be read: ${(cause as Error).message}`);
  }
  const version = (value as { version?: unknown } | null)?.version;
  if (version !== CLUSTER_VERSION) {
    throw foreignFolder(
      `${root} has version ${String(version)}, and this program makes ${CLUSTER_VERSION}`,
    );
  }
  const parsed = clusterSchema.safeParse(value);
  if (!parsed.success) throw foreignFolder(`${file}: ${z.prettifyError(parsed.error)}`);
  return parsed.data;
}

function foreignFolder(what: string, todo = 'use another folder'): EvenkeelError {
  const message = `data_folder_foreign: ${what}; nothing was changed: ${todo}`;
  return new EvenkeelError('data_folder_foreign', message);
}
