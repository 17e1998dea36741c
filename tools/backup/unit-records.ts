import { toBase64 } from '../../ledger/audit/base64.ts';
import { Frontier } from '../../ledger/audit/frontier.ts';
import type { Hasher } from '../../ledger/audit/hasher.ts';
import { type Block, decodeBlock } from '../../ledger/backup/block.ts';
import { blockFile } from '../../ledger/backup/cut.ts';
import type { CutAbout } from '../../server/node/audit/export/cut-about.ts';
import type { Files } from '../../server/node/store/store.ts';
import { bytesOf64, type Cut } from './cut.ts';
import type { CutEnd } from './cut-index.ts';
import { nameOf } from './cuts.ts';
import { changed } from './errors.ts';
import { unpack } from './unpack.ts';

/** Holds the blocks of one unit in one cut against the roots of its audit log at both ends. */
export class RecordsCheck {
  readonly #name: string;
  readonly #end: CutAbout['units'][number];
  readonly #frontier: Frontier;

  /** `before` is the cut from which this one goes on. Throws `backup_changed` if it doesn't. */
  constructor(hasher: Hasher, unit: number, about: CutAbout, before: CutEnd | null) {
    this.#name = `unit ${unit} of ${nameOf(about)}`;
    this.#end = about.units[unit - 1]!;
    const { saltKey, fromSize, frontier } = this.#end;
    this.#frontier = new Frontier(hasher, bytesOf64(saltKey), fromSize, frontier.map(bytesOf64));
    const start = before?.units[unit - 1];
    const goesOn = before === null ? fromSize === 0 : start !== undefined && this.#isAt(start);
    if (!goesOn) throw changed(`${this.#name} does not continue from the cut before it`);
  }

  add(bytes: Uint8Array): Block {
    const block = decodeBlock(unpack(`a block of ${this.#name}`, bytes));
    if (block === null) throw changed(`a block of ${this.#name} is malformed`);
    this.#frontier.add(block.records);
    return block;
  }

  finish(): void {
    if (this.#isAt(this.#end)) return;
    throw changed(`the records of ${this.#name} are not those that the audit log has signed`);
  }

  #isAt({ size, root }: { readonly size: number; readonly root: string }): boolean {
    return this.#frontier.size === size && toBase64(this.#frontier.root()) === root;
  }
}

/**
 * Yields all blocks of a unit from the beginning of its books. Each is as its manifest lists it,
 * but only the end shows that all are what was signed: nothing made of them counts before.
 */
export async function* blocksOf(
  store: Files,
  chain: readonly Cut[],
  unit: number,
  hasher: Hasher,
): AsyncGenerator<Block> {
  for (const [i, cut] of chain.entries()) {
    const check = new RecordsCheck(hasher, unit, cut.about, chain[i - 1]?.about ?? null);
    for (let block = 1; cut.files.has(blockFile(unit, block)); block += 1) {
      yield check.add(await cut.get(store, blockFile(unit, block)));
    }
    check.finish();
  }
}
