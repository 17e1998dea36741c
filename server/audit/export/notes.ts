/**
 * Adds transfers' remittance information (notes) to an audit export. A note is stored in the unit
 * that gave the transfer its timestamp, which need not be in the export, and it may have been
 * erased long after the period. So each unit with such notes gets its own folder, whose proofs lead
 * to the newest checkpoint of its log. docs/reference/audit-format.md specifies the files.
 */

import type { BundlePart } from '../../../ledger/audit/bundle/request.ts';
import { OwedNotes } from '../../../ledger/audit/bundle/verify.mjs';
import { ENTRY_BYTES } from '../../../ledger/audit-layout.ts';
import { toBigInt } from '../../../ledger/u128.ts';
import { EvenkeelError } from '../../core/error.ts';
import { archived } from '../log/base.ts';
import type { ClusterLogs } from './cluster-logs.ts';
import { keyWords, STILL_SEARCHING } from './notes-folder.ts';

/**
 * Limit for one audit export on the number of notes (transfers' remittance information), plus the
 * earlier pending transfers that must be looked up for their notes. Exporter and verifier track
 * each in memory.
 */
export const BUNDLE_NOTES_MAX = 1_000_000;
/**
 * Maximum number of transfers whose remittance information or pending transfer is looked up in one
 * request to a unit.
 */
const KEYS_AT_ONCE = 16_384;

/**
 * Collects the transfers of an audit export as they are streamed, and then yields the files with
 * their remittance information (notes).
 */
export class NotesExport {
  readonly #owed = new OwedNotes();
  /**
   * The incomplete last entry of the previous chunk. A chunk from another server may end within an
   * entry.
   */
  #rest: Uint8Array = new Uint8Array(0);

  /**
   * Scans the next bytes of a unit's exported audit log entries for transfers with remittance
   * information (notes). Throws `bad_range` if the export would have too many notes.
   */
  add(unit: number, bytes: Uint8Array): void {
    const { notes, holds } = this.#owed;
    const entries = Buffer.concat([this.#rest, bytes]);
    let at = 0;
    for (; at + ENTRY_BYTES <= entries.length; at += ENTRY_BYTES) {
      this.#owed.add(unit, entries.subarray(at, at + ENTRY_BYTES));
    }
    this.#rest = entries.subarray(at);
    if (holds.values().reduce((sum, { size }) => sum + size, notes.size) <= BUNDLE_NOTES_MAX)
      return;
    const text = `bad_range: a bundle takes ${BUNDLE_NOTES_MAX} notes at most; export a shorter period, or one ledger or account at a time`;
    throw new EvenkeelError('bad_range', text);
  }

  /**
   * Yields one folder of remittance information (notes) for each unit that stores some for the
   * exported transfers, and returns those units. `epoch` is the last snapshot that the export's
   * cluster-wide checkpoint covers. Throws `unavailable` if no checkpoint covers a note's erasure
   * yet.
   */
  *parts({ ask, unitsOf }: ClusterLogs, epoch: number): Generator<BundlePart, number[]> {
    const owed = this.#owed;
    const folders = unitsOf(null).map((unit) => ({
      unit,
      holds: [] as number[],
      notes: [] as number[],
    }));
    for (const [unit, all] of owed.holds) {
      for (const ids of batchesOf([...all])) {
        for (const { leaf, entry } of yield* ask(unit, { kind: 'holds', epoch, ids })) {
          owed.addHold(unit, Buffer.from(entry, 'latin1'));
          folders[unit - 1]!.holds.push(leaf);
        }
      }
    }
    const left = new Set(owed.notes.keys());
    function* find(unit: number, all: readonly string[]): Generator<BundlePart> {
      for (const keys of batchesOf(all)) {
        const sequences = yield* ask(unit, { kind: 'sequences', epoch, keys });
        for (const [i, sequence] of sequences.entries()) {
          if (sequence !== null && left.delete(keys[i]!)) folders[unit - 1]!.notes.push(sequence);
        }
        yield STILL_SEARCHING;
      }
    }
    const likely = Map.groupBy(left, (key) => owed.notes.get(key)!);
    for (const [unit, keys] of likely) yield* find(unit, keys);
    // A linked chain may have begun in any unit.
    for (const { unit } of folders) yield* find(unit, [...left]);
    const [lost] = left;
    if (lost !== undefined) {
      for (const { unit } of folders) {
        const { base } = yield* ask(unit, { kind: 'survey', epoch });
        if (base !== null)
          throw archived(base, 'a note of this bundle is among them, so leave out --notes');
      }
      throw new Error(`no unit has the note of transfer ${toBigInt(keyWords(lost), 0)}`);
    }
    const needed = folders.filter(({ holds, notes }) => holds.length + notes.length > 0);
    for (const { unit, holds, notes } of needed) {
      const [holdLeaves, sequences] = [differencesOf(holds), differencesOf(notes)];
      yield* ask(unit, { kind: 'notes', epoch, holdLeaves, sequences });
    }
    return needed.map(({ unit }) => unit);
  }
}

function* batchesOf(keys: readonly string[]): Generator<string[]> {
  for (let at = 0; at < keys.length; at += KEYS_AT_ONCE) yield keys.slice(at, at + KEYS_AT_ONCE);
}

function differencesOf(numbers: readonly number[]): number[] {
  return numbers.toSorted((a, b) => a - b).map((number, i, all) => number - (all[i - 1] ?? 0));
}
