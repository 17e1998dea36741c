import { existsSync, readdirSync } from 'node:fs';
import { join } from 'node:path';
import { checkConfig } from '../../server/system/config/config.ts';
import type { ConfigInput } from '../../server/system/config/schema.ts';
import { readJsonFile } from '../../server/system/text/text-file.ts';
import { MisuseError, misuseOnError } from '../terminal/exit.ts';
import { CERTS_FOLDER, CONFIG_FILE } from './cluster-files.ts';

/** The existing server whose files are the template for a joining server. */
export interface ServerTemplate {
  readonly folder: string;
  readonly config: ConfigInput;
  /**
   * The highest server id in any configuration in the cluster's folder, including servers lost in a
   * disaster. Ids are never reused, so a joining server needs a higher one.
   */
  readonly lastId: number;
  /**
   * Whether this cluster replaced an earlier one in a forced failover (`evenkeel promote`), as
   * shown by configurations with another cluster id in its folder.
   */
  readonly isSuccessor: boolean;
  /** Whether `evenkeel up` wrote the folder, so that its servers run directly from it. */
  readonly isLocal: boolean;
  readonly certsFolder: string;
}

/**
 * Picks the existing server whose files are copied and adapted for a server that joins the cluster.
 * `root` is the folder with all servers' files. It takes the current cluster's server with the
 * highest id, whose configuration lists all earlier ones. `localCerts` is the certificate folder if
 * `evenkeel up` wrote `root`, otherwise null.
 */
export function templateIn(root: string, localCerts: string | null): ServerTemplate {
  const isLocal = localCerts !== null;
  const certsFolder = localCerts ?? join(root, CERTS_FOLDER);
  const found = (isLocal || existsSync(certsFolder) ? readdirSync(root) : [])
    .map((name) => join(root, name))
    .filter((folder) => existsSync(join(folder, CONFIG_FILE)))
    .map((folder) => ({ folder, config: readConfig(join(folder, CONFIG_FILE)) }));
  const configs = found.map(({ config }) => config);
  // A cluster has been replaced by a promotion if one of its servers now belongs to another
  // cluster.
  const hasLeft = (clusterId: string, id: number): boolean =>
    configs.some((other) => other.server === id && other.clusterId !== clusterId);
  const formerIds = configs
    .filter(({ clusterId, servers }) => servers.some(({ id }) => hasLeft(clusterId, id)))
    .map(({ clusterId }) => clusterId);
  const [newest] = found
    .filter(({ config }) => !formerIds.includes(config.clusterId))
    .toSorted((a, b) => b.config.server - a.config.server);
  const isSuccessor = configs.some(({ clusterId }) => clusterId !== newest?.config.clusterId);
  // Until a promotion, `evenkeel up` owns its folder and may reassign its servers' ports.
  if (newest === undefined || (isLocal && !isSuccessor)) {
    throw new MisuseError(`--join: ${root} is not a folder that 'evenkeel init' has written`);
  }
  const lastId = Math.max(...configs.flatMap(({ servers }) => servers.map(({ id }) => id)));
  return { ...newest, lastId, isSuccessor, isLocal, certsFolder };
}

function readConfig(file: string): ConfigInput {
  return misuseOnError(`--join: ${file} can't be read`, () => {
    const config = readJsonFile(file) as ConfigInput;
    const { zones } = checkConfig(config, file);
    return { ...config, zones: [...zones] };
  });
}
