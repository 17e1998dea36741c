import { TILE_HASHES } from '../../../ledger/audit/hash-store.ts';
import { assertIntact } from './corruption.ts';
import { assertMark, type LogWithBooks } from './entries.ts';
import { checkGeneration, provedSeal } from './proved-seal.ts';
import { SealStates } from './seal-states.ts';
import type { AuditStore } from './store.ts';

/**
 * The audit log's sizes at its newest balance snapshot and its newest checkpoint, as its writer
 * knows them from memory. The background check for corruption compares the file with them to detect
 * lost rows.
 */
export interface WrittenSizes {
  readonly sealedSize: number;
  readonly checkpointSize: number;
}

/**
 * One phase of the background check (scrub) of an audit log's SQLite file. It reads one kind of row
 * in steps of milliseconds, and throws if one is wrong or missing. A step may yield a key, which a
 * later process can pass as `from` to resume.
 */
export type CheckPhase = (from: number) => Generator<number | undefined>;

export function unitPhases(log: LogWithBooks, written: WrittenSizes): CheckPhase[] {
  return [
    ...treePhases(log.store, written),
    (from) => checkMarks(log, from, written),
    (from) => checkSeals(log, from, written),
  ];
}

/**
 * Returns the phases of the background check for corruption of the cluster-wide audit log, whose
 * file has the entries from number `first` on.
 */
export function epochsPhases(
  store: AuditStore,
  written: WrittenSizes,
  first: number,
): CheckPhase[] {
  function* entries(from: number): Generator<number> {
    for (let epoch = Math.max(from, first); epoch <= written.sealedSize; yield ++epoch)
      assertIntact(store.provedEntry(epoch) !== null, `the entry of epoch ${epoch} is lost`);
  }
  return [...treePhases(store, written), entries];
}

function treePhases(store: AuditStore, { checkpointSize }: WrittenSizes): CheckPhase[] {
  function* checkpoints(from: number): Generator<number> {
    assertIntact(store.checkpointSize >= checkpointSize, `checkpoint ${checkpointSize} is lost`);
    for (let size = from; size < checkpointSize; yield size) {
      const checkpoint = store.checkpointOver(size + 1);
      assertIntact(checkpoint !== null, `checkpoint ${checkpointSize} is lost`);
      store.assertLeadsTo(checkpoint);
      size = checkpoint.size;
    }
  }
  function* tiles(from: number): Generator<number> {
    const first = Math.max(from, Math.floor((store.base()?.seal.leaf ?? 0) / TILE_HASHES));
    for (let number = first; (number + 1) * TILE_HASHES <= checkpointSize; yield ++number) {
      const last = (number + 1) * TILE_HASHES - 1;
      // Reading a tile also verifies the tiles above it.
      if (store.tiles.storesAllLeaves || store.tiles.hasLeaf(last)) store.tiles.read(0, last, 1);
      else store.tiles.read(1, number, 1);
    }
  }
  return [checkpoints, tiles];
}

function* checkMarks(log: LogWithBooks, from: number, written: WrittenSizes): Generator<number> {
  for (let leaf = from; leaf < Math.max(written.sealedSize, written.checkpointSize); yield leaf) {
    // Reading 2 index entries also checks that they are in order.
    const [, mark] = log.store.marks(leaf, 2);
    if (mark === undefined) return;
    assertMark(log, mark);
    leaf = mark.leaf;
  }
}

function* checkSeals(
  log: LogWithBooks,
  from: number,
  written: WrittenSizes,
): Generator<number | undefined> {
  const { store } = log;
  const first = Math.max(from, store.base()?.seal.epoch ?? 0);
  let seal = first === 0 ? null : provedSeal(log, first);
  while ((seal?.leaf ?? -1) + 1 < written.sealedSize) {
    const epoch: number = (seal?.epoch ?? 0) + 1;
    seal = provedSeal(log, epoch);
    assertIntact(seal !== null, `the seal of epoch ${epoch} is lost`);
    yield* checkGeneration(log, seal);
    yield* new SealStates(log, seal).check();
    yield seal.epoch;
  }
}
