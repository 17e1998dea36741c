/**
 * Finds where the history on a diverged server's disk forks from the running cluster's.
 *
 * Raft positions can't show that: a cluster that has forgotten entries may reuse their indexes and
 * terms. Timestamps can. A transfer within one unit gets its timestamp from the entry that books it,
 * and a new one if it is sent again. So if the cluster has it with the same timestamp, the unit's
 * histories agree up to there.
 *
 *   disk      a@1  b@2  c@3  d@4
 *   cluster   a@1  b@2            x@7  d@8      the last shared transfer is b
 *
 * Other transfers prove nothing. An import brings its own timestamp, and a cross-unit transfer keeps
 * the timestamp from its first unit when the other unit books it a second time.
 */
import { AccountFlag, AccountWord, RECORD_WORDS, TransferWord } from '../../ledger/layout.ts';
import { getWords, unpackAccount } from '../../ledger/model/unpack.ts';
import { isImported, isTransfer } from '../../ledger/row-kind.ts';
import { isHighHalfMax } from '../../ledger/u128.ts';
import { TIMESTAMP_MAX } from '../../server/core/reads/source.ts';
import { TimeRows } from '../../server/core/reads/time-rows.ts';
import { timestampOf } from './crossing-rows.ts';
import {
  loadOldCluster,
  type OldCluster,
  type OldDisk,
  type OldUnit,
  type ProgressYield,
  startOfReading,
} from './old-cluster.ts';
import { isLocal } from './old-transfers.ts';
import { lookUpUnarchived, type SuccessorClient } from './successor.ts';

/** Maximum number of rows whose ids go into one lookup. */
const ROWS_AT_ONCE = 1_024;

/**
 * Replays the disks of diverged servers in memory, and bounds each unit to what the running
 * `cluster` may lack. Throws `nothing_to_salvage` if no unit can be read.
 */
export async function loadDiverged(
  disks: readonly OldDisk[],
  cluster: SuccessorClient,
  pause: ProgressYield,
): Promise<OldCluster> {
  const old = await loadOldCluster(disks, null, pause);
  const units: OldUnit[] = [];
  for (const unit of old.units) {
    const shared = await lastSharedTime(unit, cluster, pause);
    const { fromRow, fromAccount } = startOfReading(unit.machine, shared);
    units.push({ ...unit, fromRow, fromAccount: beforeImports(unit, fromAccount) });
  }
  return { ...old, units };
}

/**
 * Returns the time (ns) of the newest transfer that proves the unit's history to be shared with the
 * cluster, or 0 if none does.
 */
async function lastSharedTime(
  unit: OldUnit,
  cluster: SuccessorClient,
  pause: ProgressYield,
): Promise<bigint> {
  const range = { from: unit.fromRow, to: TIMESTAMP_MAX, reversed: true };
  const rows = new TimeRows(unit, { kind: 'all' }, range);
  const idOf = (row: Uint32Array): bigint => getWords(row, TransferWord.id, 4);
  for (let page = rows.next(ROWS_AT_ONCE); page.length > 0; page = rows.next(ROWS_AT_ONCE)) {
    await pause(`unit ${unit.unit}: looking for the fork`);
    const local = page.filter((row) => isTransfer(row) && isLocal(row) && !isImported(row));
    const found = local.length === 0 ? [] : await lookUpUnarchived(cluster, local.map(idOf));
    const times = new Map(found.map(({ id, timestamp }) => [id, timestamp]));
    const shared = local.find((row) => times.get(idOf(row)) === timestampOf(row));
    if (shared !== undefined) return timestampOf(shared);
  }
  return 0n;
}

/**
 * Moves an account handle back over the imported accounts directly before it, and any clearing
 * accounts among them. Their timestamps are in the past, so they may have come after the fork.
 */
function beforeImports({ machine }: OldUnit, from: number): number {
  const record = new Uint32Array(RECORD_WORDS);
  for (let handle = from - 1; handle >= 0; handle -= 1) {
    machine.readAccount(handle, record, 0);
    const isClearing = isHighHalfMax(record, AccountWord.id);
    if (!isClearing && (unpackAccount(record, 0).flags & AccountFlag.imported) === 0)
      return handle + 1;
  }
  return 0;
}
