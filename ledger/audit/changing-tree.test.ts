import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { ChangingTree, type NodeRow, ROW_NODES } from './changing-tree.ts';
import { root } from './testing/expected-seal.ts';

/** Any function will do for which it matters what is left and what is right. */
const join = (left: number, right: number) => (Math.imul(left, 31) + (right ^ 0x5bd1)) >>> 0;

class NumberRow implements NodeRow {
  readonly nodeWords = 1;
  readonly words = new Uint32Array(4 + ROW_NODES);
  readonly start = 4;
  readonly leaves: number[] = [];
  readonly #picked = new Uint32Array(ROW_NODES);

  pickLeaves(first: number, count: number, place: number): void {
    this.#picked.set(this.leaves.slice(first, first + count), place);
  }

  writeLeaves(count: number): void {
    this.words.set(this.#picked.subarray(0, count), this.start);
  }

  joinPairs(pairs: number): void {
    for (let i = 0; i < pairs; i += 1) {
      const left = this.start + 2 * i;
      this.words[this.start + i] = join(this.words[left]!, this.words[left + 1]!);
    }
    // A hasher writes over what follows its results, too.
    this.words.fill(0xffff_ffff, this.start + pairs, this.start + Math.ceil(pairs / 4) * 4);
  }
}

test('its root equals the root over all leaves, whichever leaves are added or changed', async () => {
  const changes = fc.record({
    added: fc.oneof(fc.nat(20), fc.nat(300), fc.nat(9_000)),
    changed: fc.array(fc.nat(), { maxLength: 20 }),
  });
  await fc.assert(
    fc.property(fc.array(changes, { minLength: 1, maxLength: 6 }), (steps) => {
      const row = new NumberRow();
      const tree = new ChangingTree(row);
      for (const [i, { added, changed }] of steps.entries()) {
        const before = row.leaves.length;
        const touched = new Set(before === 0 ? [] : changed.map((leaf) => leaf % before));
        for (const leaf of touched) row.leaves[leaf] = i * 1_000_003 + leaf;
        for (let leaf = before; leaf <= before + added; leaf += 1) {
          row.leaves.push(leaf * 7);
          touched.add(leaf);
        }
        tree.update(
          row.leaves.length,
          [...touched].sort((a, b) => a - b),
        );
        expect(tree.root()[0]).toBe(root(row.leaves, join));
      }
    }),
  );
});
