/**
 * A bundle of version 3 has the notes of its transfers. A note lies in the unit that gave the transfer
 * its timestamp, which need not be in the bundle, and it may have been erased long after the period.
 * So each unit with such notes gets a folder of its own, whose proofs lead to the newest checkpoint of
 * its log. docs/reference/audit-format.md specifies the files.
 */
import type { BundlePart } from '../../../ledger/audit/bundle/request.ts';
import { OwedNotes } from '../../../ledger/audit/bundle/verify.mjs';
import { ENTRY_BYTES } from '../../../ledger/audit-layout.ts';
import { EvenkeelError } from '../../core/error.ts';
import { archived } from '../log/base.ts';
import type { ClusterLogs } from './bundle.ts';
import { STILL_SEARCHING, wordsOf } from './notes-folder.ts';
import { idAt } from './scope.ts';

/** Exporter and verifier keep something of each note, and of each older hold, in memory. */
export const BUNDLE_NOTES_MAX = 1_000_000;
/** One question has at most this many ids or keys. */
const KEYS_AT_ONCE = 16_384;

/** Collects the transfers of a bundle while it is made, and then yields their notes. */
export class NotesExport {
  readonly #owed = new OwedNotes();
  /** A piece from another server may end within an entry. */
  #rest: Uint8Array = new Uint8Array(0);

  /** Takes the next entries that the bundle has of a unit. Throws `bad_range` for too many notes. */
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
   * Returns the units that have a folder. `epoch` is the last one in the bundle's checkpoint of
   * epochs. Throws `unavailable` if no checkpoint covers the erasure of a note yet.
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
    // A chain may have begun in any unit.
    for (const { unit } of folders) yield* find(unit, [...left]);
    const [lost] = left;
    if (lost !== undefined) {
      for (const { unit } of folders) {
        const { base } = yield* ask(unit, { kind: 'survey', epoch });
        if (base !== null)
          throw archived(base, 'a note of this bundle is among them, so leave out --notes');
      }
      throw new Error(`no unit has the note of transfer ${idAt(wordsOf(lost), 0)}`);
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
