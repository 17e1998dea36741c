import { existsSync, readdirSync } from 'node:fs';
import { join } from 'node:path';
import { checkConfig } from '../../server/system/config/config.ts';
import type { ConfigInput } from '../../server/system/config/schema.ts';
import { readJsonFile } from '../../server/system/text/text-file.ts';
import { MisuseError, misuseOnError } from '../terminal/exit.ts';
import { CERTS_FOLDER, CONFIG_FILE } from './cluster-files.ts';

/** The server whose files one that joins is modelled on. */
export interface Model {
  readonly folder: string;
  readonly config: ConfigInput;
  /** No file in the cluster's folder names a higher server id, nor one of a former cluster. */
  readonly lastId: number;
  /** The cluster's folder also has servers from before a promotion. */
  readonly isSuccessor: boolean;
  /** `up` has written the folder, so its servers run right there. */
  readonly isLocal: boolean;
  readonly certsFolder: string;
}

/**
 * Finds the server with the highest id, which knows of all that were written before it. `localCerts`
 * is the folder of certificates if `up` has written `root`.
 */
export function modelIn(root: string, localCerts: string | null): Model {
  const isLocal = localCerts !== null;
  const certsFolder = localCerts ?? join(root, CERTS_FOLDER);
  const found = (isLocal || existsSync(certsFolder) ? readdirSync(root) : [])
    .map((name) => join(root, name))
    .filter((folder) => existsSync(join(folder, CONFIG_FILE)))
    .map((folder) => ({ folder, config: readConfig(join(folder, CONFIG_FILE)) }));
  const configs = found.map(({ config }) => config);
  // A cluster has been succeeded if one of its servers now belongs to another.
  const hasLeft = (clusterId: string, id: number): boolean =>
    configs.some((other) => other.server === id && other.clusterId !== clusterId);
  const formerIds = configs
    .filter(({ clusterId, servers }) => servers.some(({ id }) => hasLeft(clusterId, id)))
    .map(({ clusterId }) => clusterId);
  const [newest] = found
    .filter(({ config }) => !formerIds.includes(config.clusterId))
    .toSorted((a, b) => b.config.server - a.config.server);
  const isSuccessor = configs.some(({ clusterId }) => clusterId !== newest?.config.clusterId);
  // Until a promotion `up` owns its folder, and gives its servers other ports whenever it is told to.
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
