import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { EvenkeelError } from '../../core/error.ts';

/** The file that exists in a data folder while its disaster promotion is unfinished. */
export const PROMOTION_FILE = 'promotion.json';
export const FORMER_CLUSTER_PREFIX = 'former-cluster-';
/**
 * The file with a copy of the configuration that a disaster promotion wrote for the new cluster.
 */
export const SUCCESSOR_CONFIG = 'successor-config.json';

/**
 * Returns the folder in which a disaster promotion keeps its report, and what it set aside of the
 * predecessor cluster.
 */
export function formerFolderOf(dataDir: string, formerClusterId: string): string {
  return join(dataDir, `${FORMER_CLUSTER_PREFIX}${formerClusterId}`);
}

/**
 * Throws `promotion_unfinished` during a disaster promotion of the data folder, or
 * `folder_promoted` if one has moved it out of cluster `clusterId`.
 */
export function assertNotPromoted(dataDir: string, clusterId: string, configFile = 'FILE'): void {
  if (existsSync(join(dataDir, PROMOTION_FILE))) {
    const text = `promotion_unfinished: the promotion of ${dataDir} is running or was interrupted; run the same 'evenkeel promote' command again to finish it`;
    throw new EvenkeelError('promotion_unfinished', text);
  }
  const former = formerFolderOf(dataDir, clusterId);
  if (!existsSync(former)) return;
  const text = `folder_promoted: ${dataDir} was promoted, and never runs in cluster ${clusterId} again; start it with 'evenkeel server --config ${configFile}' and the configuration that 'evenkeel promote' wrote, of which ${join(former, SUCCESSOR_CONFIG)} is a copy`;
  throw new EvenkeelError('folder_promoted', text);
}
