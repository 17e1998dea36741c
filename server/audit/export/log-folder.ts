import { hashLines, proofFile } from '../../../ledger/audit/bundle/files.ts';
import type { BundlePart } from '../../../ledger/audit/bundle/request.ts';
import { parseCheckpoint } from '../../../ledger/audit/checkpoint.ts';
import type { HashStore } from '../../../ledger/audit/hash-store.ts';
import { parseNote } from '../../../ledger/audit/note.ts';
import { consistencyProof, frontierAt, inclusionProof } from '../../../ledger/audit/tree.ts';
import { EvenkeelError } from '../../core/error.ts';
import type { AuditStore } from '../log/store.ts';

/**
 * Produces one audit log's folder in an export for auditors: a signed checkpoint, and the Merkle
 * proofs that lead to it.
 */
export class LogFolder {
  readonly folder: string;
  readonly #store: AuditStore;
  readonly #note: string;
  /** The number of leaves that the checkpoint covers. */
  readonly size: number;
  readonly #proved = new Set<number>();

  /**
   * Uses the first checkpoint that covers `size` leaves, unless one is given. Throws
   * `no_checkpoint` if there is none.
   */
  constructor(
    folder: string,
    store: AuditStore,
    size: number,
    checkpoint = store.checkpointOver(size),
  ) {
    if (checkpoint === null) {
      const message = `no_checkpoint: no checkpoint of ${folder} covers ${size} leaves: a running cluster that has those leaves makes a checkpoint when you export up to the present`;
      throw new EvenkeelError('no_checkpoint', message);
    }
    store.assertLeadsTo(checkpoint);
    this.folder = folder;
    this.#store = store;
    this.#note = checkpoint.note;
    this.size = parseCheckpoint(parseNote(checkpoint.note).text).size;
  }

  checkpoint(): BundlePart {
    return this.text('checkpoint', this.#note);
  }

  entry(
    name: string,
    entry: Uint8Array,
    index: number,
    tiles: HashStore = this.#store.tiles,
  ): BundlePart {
    const proof = inclusionProof(tiles, index, this.size);
    return this.text(`${name}.tlog-proof`, proofFile(entry, index, proof, this.#note));
  }

  /**
   * Yields the file with the consistency proof from `size` leaves to the checkpoint. Yields nothing
   * if no proof is needed, or if it was already yielded.
   */
  *consistency(size: number): Generator<BundlePart> {
    if (size === 0 || size >= this.size || this.#proved.has(size)) return;
    this.#proved.add(size);
    const proof = consistencyProof(this.#store.tiles, size, this.size);
    yield this.text(`consistency-${size}`, hashLines(proof));
  }

  /** Yields the roots of the log's full subtrees at these sizes and at the checkpoint, a file for each. */
  *frontiers(sizes: readonly number[]): Generator<BundlePart> {
    for (const size of new Set([...sizes, this.size]))
      yield this.text(`frontier-${size}`, hashLines(frontierAt(this.#store.tiles, size)));
  }

  text(name: string, text: string): BundlePart {
    return { path: `${this.folder}/${name}`, bytes: Buffer.from(text) };
  }
}
