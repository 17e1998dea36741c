export type BundleScope =
  | { readonly kind: 'all' | 'trial-balance' | 'consistency' }
  | { readonly kind: 'ledger'; readonly ledger: number }
  /** An `account` comes with its statement and all postings, a `balance` without. */
  | { readonly kind: 'account' | 'balance'; readonly account: bigint }
  | { readonly kind: 'transfer'; readonly transfer: bigint };

/** The point is an epoch, or a time in ns since 1970, which stands for the seals around it. */
export type BundlePoint = { readonly epoch: number } | { readonly timeNs: bigint };

export interface BundleRequest {
  readonly scope: BundleScope;
  /** Null is the beginning of the books, or the horizon once records are archived. */
  readonly from: BundlePoint | null;
  /** Null is the newest epoch that has a checkpoint. */
  readonly to: BundlePoint | null;
  /** The auditor has these checkpoints: the bundle proves that its logs go on from them. */
  readonly since: readonly string[];
  /** The bundle also has the notes of its transfers. Only a scope with transfers may ask for them. */
  readonly notes?: boolean;
  /** A backup has given these entries of the scope's transfer, which servers no longer have. */
  readonly archived?: readonly ArchivedEntry[];
}

export interface ArchivedEntry {
  readonly unit: number;
  readonly leaf: number;
  /** The entry is the salt and the record. */
  readonly entry: Uint8Array;
  /** The hashes of all leaves in the entry's tile, or none if the tile holds a seal. */
  readonly tile: Uint8Array;
}

/** A part has the next bytes of a file of the bundle. */
export interface BundlePart {
  /** The path is relative, with `/` between folder and file. */
  readonly path: string;
  readonly bytes: Uint8Array;
}
