import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { EvenkeelError } from '../../core/error.ts';

/**
 * After a disaster, a surviving server can be promoted to found a new cluster. This file exists in
 * its data folder while that is unfinished.
 */
export const PROMOTION_FILE = 'promotion.json';
export const FORMER_CLUSTER_PREFIX = 'former-cluster-';
/**
 * File name for a copy of the new configuration that is written when a surviving server is promoted
 * to found a new cluster after a disaster.
 */
export const SUCCESSOR_CONFIG = 'successor-config.json';

/**
 * After a disaster, a surviving server can be promoted to found a new cluster. Returns the
 * subfolder that then keeps the promotion's report and the files set aside from the old cluster.
 */
export function formerFolderOf(dataDir: string, formerClusterId: string): string {
  return join(dataDir, `${FORMER_CLUSTER_PREFIX}${formerClusterId}`);
}

/**
 * Guards against using a data folder in its old cluster after the server was promoted to found a
 * new one. Throws `promotion_unfinished` if a promotion is running or was interrupted, and
 * `folder_promoted` if one has taken the folder out of cluster `clusterId`.
 */
export function assertNotPromoted(dataDir: string, clusterId: string, configFile = 'FILE'): void {
  if (existsSync(join(dataDir, PROMOTION_FILE))) {
    const text = `promotion_unfinished: the promotion of ${dataDir} is running or was interrupted; run the same 'evenkeel promote' command again to finish it`;
    throw new EvenkeelError('promotion_unfinished', text);
  }
  const former = formerFolderOf(dataDir, clusterId);
  if (!existsSync(former)) return;
  const text = `folder_promoted: ${dataDir} was promoted, and never runs in cluster ${clusterId} again; start it with 'evenkeel server --config ${configFile}' and the configuration that 'evenkeel promote' wrote. A copy of that configuration is in ${join(former, SUCCESSOR_CONFIG)}`;
  throw new EvenkeelError('folder_promoted', text);
}
