import { randomInt } from 'node:crypto';
import { encodeMembership } from '../../../consensus/membership.ts';
import type { Membership } from '../../../consensus/types.ts';
import { AUDIT_RECORD_WORDS } from '../../../ledger/audit-layout.ts';
import { crossingsForBooks } from '../../../ledger/backup/crossings.ts';
import { Rebuild } from '../../../ledger/backup/rebuild.ts';
import { RuleVersion } from '../../../ledger/layout.ts';
import { booksFile, prepareFile } from '../../../server/node/books/file/connection.ts';
import { verifyBooks } from '../../../server/node/books/verify/verify.ts';
import { BooksWriter } from '../../../server/node/books/write/writer.ts';
import type { Chain } from '../chain.ts';
import { restoreFailed } from '../errors.ts';

export interface BooksOptions {
  /** The files are made in this folder. */
  readonly folder: string;
  readonly clusterId: string;
  readonly membership: Membership;
  /** This may throw, which ends the work. */
  readonly onProgress: (done: number, total: number) => void;
  readonly onWarning: (text: string) => void;
}

/** The books of one unit, ready to be given to each server of the new cluster. */
export interface RestoredBooks {
  readonly unit: number;
  readonly file: string;
  /** The unit's log must begin after this index. */
  readonly index: number;
  readonly keyGeneration: number;
}

/**
 * Makes the books of all units at the chain's last cut, and verifies each as `verify-books` does.
 * Fails as the chain does, and with `restore_failed`; the files are of no use then.
 */
export async function restoreBooks(chain: Chain, options: BooksOptions): Promise<RestoredBooks[]> {
  const { folder, clusterId, membership, onProgress } = options;
  const crossings = crossingsForBooks(await chain.crossings());
  const erasures = await chain.erasures(options.onWarning);
  const restored: RestoredBooks[] = [];
  let done = 0;
  for (const unit of chain.units) {
    const file = booksFile(folder, unit);
    prepareFile(file, unit, clusterId);
    // Years of records may be of older rules, whose formats are many times slower to write.
    const writer = new BooksWriter(file, unit, { formatRules: RuleVersion.last });
    try {
      const rebuild = new Rebuild(unit, randomInt(2 ** 31), erasures[unit - 1]!);
      for await (const block of chain.blocksOf(unit)) {
        writing(unit, () => {
          writer.commit(rebuild.add(block));
          writer.keepUpWal();
        });
        done += block.records.length / AUDIT_RECORD_WORDS;
        onProgress(done, chain.records);
      }
      writing(unit, () => {
        const fold = rebuild.finish(crossings[unit - 1]!, encodeMembership(membership));
        writer.commit(fold);
        restored.push({ unit, file, index: fold.throughIndex, keyGeneration: fold.keyGeneration });
      });
    } finally {
      writer.close();
    }
    const { difference } = verifyBooks(file, () => onProgress(done, chain.records));
    if (difference !== null) {
      const { table, row, expected, found } = difference;
      const why = new Error(`${table} ${row} should be ${expected}, and is ${found}`);
      throw restoreFailed(`the books of unit ${unit} don't verify`, why);
    }
  }
  return restored;
}

function writing(unit: number, write: () => void): void {
  try {
    write();
  } catch (error) {
    throw restoreFailed(`no books of unit ${unit} were made`, error);
  }
}
