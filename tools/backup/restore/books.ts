import { encodeMembership } from '../../../consensus/membership.ts';
import type { Membership } from '../../../consensus/types.ts';
import { crossingsForBooks } from '../../../ledger/backup/crossings.ts';
import type { Chain } from '../chain.ts';
import { buildUnits } from '../replay/threads.ts';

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
  const crossings = crossingsForBooks(await chain.crossings());
  const erasures = await chain.erasures(options.onWarning);
  const membership = encodeMembership(options.membership);
  return buildUnits(chain, { ...options, erasures }, (unit) => {
    return { crossings: crossings[unit - 1]!, membership };
  });
}
