import { join } from 'node:path';
import { parseVerifierKey } from '../../ledger/audit/key.ts';
import { bundleName } from '../../server/audit/signing/keys.ts';
import { EvenkeelError } from '../../server/core/error.ts';
import { identityOf } from '../../server/system/files/data-folder.ts';
import {
  confirmationOf,
  type PromotionReport,
  readReport,
  signersOfReport,
} from '../promote/report.ts';
import { identityIn, StoppedFolder } from '../promote/stopped-folder.ts';
import { MisuseError } from '../terminal/exit.ts';
import type { OldDisk, PromotionBounds } from './old-cluster.ts';

/**
 * Reads a promotion report, and checks its confirmation code and signatures. Throws `bad_report` if
 * it was changed.
 */
export function readUnchangedReport(file: string): PromotionReport {
  const report = readReport(file);
  if (confirmationOf(report) === report.confirmation && isSigned(report)) return report;
  const text = `bad_report: ${file} was changed after the promotion; take former-cluster-ID/report.json from the promoted server's data folder`;
  throw new EvenkeelError('bad_report', text);
}

function isSigned(report: PromotionReport): boolean {
  if (!report.hasSecret) return true;
  try {
    const signers = signersOfReport(report, report.keys.map(parseVerifierKey));
    const names = [report.formerClusterId, report.clusterId].map(bundleName);
    return names.every((name) => signers.some((key) => key.name === name));
  } catch {
    return false;
  }
}

export function boundsOf({ server, resendFrom, units }: PromotionReport): PromotionBounds {
  return {
    survivor: server,
    resendFrom: BigInt(resendFrom),
    units: units.map(({ index, lastRowTimestamp, accounts, logIndex, logTerm }) => ({
      index,
      lastRowTimestamp: BigInt(lastRowTimestamp),
      accounts,
      logEnd: { index: logIndex, term: logTerm },
    })),
  };
}

/**
 * Opens the data folders of the lost cluster's servers read-only, and runs `work` on them. No
 * server can start on them meanwhile. Throws `other_cluster`, and the errors of
 * `StoppedFolder.open`. The folders must be of `formerClusterId`. For diverged servers, that is the
 * running cluster's own id.
 */
export async function withOldFolders<T>(
  named: readonly string[],
  {
    formerClusterId,
    clusterId: successorId,
  }: Pick<PromotionReport, 'formerClusterId' | 'clusterId'>,
  work: (folders: readonly StoppedFolder[]) => Promise<T>,
): Promise<T> {
  // The folders of `evenkeel up` have a server's data one level down.
  const paths = named.map((path) =>
    identityOf(path) === null && identityOf(join(path, 'data')) !== null
      ? join(path, 'data')
      : path,
  );
  const servers = new Set<number>();
  for (const path of paths) {
    const { clusterId, server } = identityIn(path);
    if (clusterId !== formerClusterId) {
      const whose = clusterId === successorId ? 'the successor' : `cluster ${clusterId}`;
      const hint = formerClusterId === successorId ? ', or give the --report of its promotion' : '';
      const text = `other_cluster: ${path} belongs to ${whose}; name the data folder of a lost server of cluster ${formerClusterId}${hint}`;
      throw new EvenkeelError('other_cluster', text);
    }
    if (servers.has(server)) throw new MisuseError(`two folders belong to server ${server}`);
    servers.add(server);
  }
  const folders: StoppedFolder[] = [];
  try {
    for (const path of paths) folders.push(StoppedFolder.open(path));
    return await work(folders);
  } finally {
    for (const folder of folders) folder.close();
  }
}

export function diskOf(folder: StoppedFolder): OldDisk {
  const { identity, log } = folder;
  return { server: identity.server, log, booksOf: (unit) => folder.booksOf(unit) };
}
