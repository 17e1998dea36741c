import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { EvenkeelError } from '../../core/error.ts';

/** While a data folder has this file, its promotion has begun and not ended. */
export const PROMOTION_FILE = 'promotion.json';
export const FORMER_CLUSTER_PREFIX = 'former-cluster-';
/** A copy of the configuration as the promotion wrote it. */
export const SUCCESSOR_CONFIG = 'successor-config.json';

/** Names the folder in which a promotion keeps its report and what it has set aside. */
export function formerFolderOf(dataDir: string, formerClusterId: string): string {
  return join(dataDir, `${FORMER_CLUSTER_PREFIX}${formerClusterId}`);
}

/** Throws `promotion_unfinished`, or `folder_promoted` if the folder has left this cluster. */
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
