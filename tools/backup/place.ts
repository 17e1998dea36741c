import type { Files, Store } from '../../server/node/store/store.ts';
import { Base } from './base.ts';
import { type Cut, getFile } from './cut.ts';
import { INDEX_FILE, parseIndex } from './cut-index.ts';
import {
  basesTo,
  type CutPoint,
  chooseCut,
  isUpTo,
  type ListedCut,
  lineTo,
  listFolders,
  type NamedCut,
} from './cuts.ts';
import { decrypting } from './decrypting.ts';
import { baseDiffers, noBase } from './errors.ts';
import type { Identities } from './keys.ts';

/** What a backup's location holds, and the keys by which it is read and checked. */
export class Place {
  readonly store: Store;
  readonly policy: Uint8Array | null;
  /** These are all cuts and bases, oldest first. */
  readonly listed: readonly ListedCut[];
  readonly finished: readonly ListedCut[];
  readonly #identities: Identities | undefined;

  static async open(store: Store, policy: Uint8Array | null, keys?: Identities): Promise<Place> {
    return new Place(store, policy, await listFolders(store), keys);
  }

  private constructor(
    store: Store,
    policy: Uint8Array | null,
    listed: readonly ListedCut[],
    identities?: Identities,
  ) {
    this.store = store;
    this.policy = policy;
    this.listed = listed;
    this.finished = listed.filter(({ isFinished }) => isFinished);
    this.#identities = identities;
  }

  /** A run may be under way after this cut. Throws `no_cut`. */
  get newest(): NamedCut {
    return chooseCut(this.store, this.finished, null);
  }

  /** A base stands in for its cut once that is gone. Fails as `chooseCut` does. */
  choose(point: CutPoint): NamedCut {
    const cuts = this.listed.filter(({ isBase, isFinished }) => isFinished || !isBase);
    return chooseCut(this.store, cuts, point);
  }

  filesOf({ isEncrypted, folder }: NamedCut): Files {
    return isEncrypted ? decrypting(this.store, folder, this.#identities) : this.store;
  }

  /** These recipients can decrypt this cut and all before it. */
  async readersOf({ isEncrypted, folder }: NamedCut): Promise<readonly string[]> {
    if (!isEncrypted) return [];
    return parseIndex(folder, await getFile(this.store, `${folder}/${INDEX_FILE}`)).readers;
  }

  /** Gives the epoch from which a chain to this cut starts (`ChainStart`). Throws `no_base`. */
  epochOf(start: 'horizon' | 'first' | CutPoint, last: NamedCut, horizon?: number): number {
    const bases = basesTo(this.finished, last);
    if (typeof start === 'object') {
      if (start !== null && 'epoch' in start && start.epoch === 0) return 0;
      const base = bases.findLast((one) => isUpTo(one, start));
      if (base !== undefined) return base.epoch;
      const what = `${this.store.name} has no such base that leads to the cut of ${last.time}`;
      throw noBase(what, "'evenkeel backup --list' shows all, and --base makes one");
    }
    const isThere = this.finished.some(({ isBase, epoch }) => isBase && epoch === horizon);
    if (start === 'horizon' && isThere) return horizon!;
    // Cuts are deleted from the oldest on, so one behind a gap shows that something is lost.
    const reached = lineTo(this.finished, last)[0]?.fromEpoch ?? last.epoch;
    const hasOlder = this.finished.some(({ isBase, epoch }) => !isBase && epoch < reached);
    if (!hasOlder) return reached === 0 ? 0 : (bases[0]?.epoch ?? 0);
    const oldest = this.finished.find(({ isBase, fromEpoch }) => isBase || fromEpoch === 0);
    return oldest?.isBase ? oldest.epoch : 0;
  }

  /**
   * Of the bases at an epoch, this gives the one that is the horizon of one of these cuts, or else the
   * newest. Throws `base_differs`, and as `Base.read` does.
   */
  async baseAt(epoch: number, cuts: readonly Cut[], hash = signedHash(epoch, cuts)): Promise<Base> {
    const all = this.finished.filter((named) => named.isBase && named.epoch === epoch);
    const endOf = ({ about }: Cut): string => about.units.map(({ root }) => root).join();
    for (const named of all.toReversed()) {
      const base = await Base.read(this.filesOf(named), named);
      if (hash !== undefined && base.horizon.baseHash !== hash) continue;
      if (cuts.every((cut) => cut.about.epoch !== epoch || endOf(cut) === endOf(base.cut)))
        return base;
    }
    const folder = all.at(-1)?.folder ?? `epoch ${epoch}`;
    throw baseDiffers(folder, 'it is not the base that the cuts have signed');
  }
}

/** A cut's signed manifest covers its horizon, and so the manifest of that base. */
export function signedHash(epoch: number, cuts: readonly Cut[]): string | undefined {
  const horizons = cuts.map(({ about }) => about.registry.horizon);
  return horizons.find((horizon) => horizon?.epoch === epoch)?.baseHash;
}
