export type BundleScope =
  | { readonly kind: 'all' | 'trial-balance' | 'consistency' }
  | { readonly kind: 'ledger'; readonly ledger: number }
  /**
   * One account: `account` exports its statement with all postings, and `balance` only its
   * balances.
   */
  | { readonly kind: 'account' | 'balance'; readonly account: bigint }
  | { readonly kind: 'transfer'; readonly transfer: bigint };

/**
 * One end of an audit bundle's period: an epoch, or a time in ns since 1970, which is resolved to a
 * nearby epoch.
 */
export type BundlePoint = { readonly epoch: number } | { readonly timeNs: bigint };

export interface BundleRequest {
  readonly scope: BundleScope;
  /**
   * Start of the period. Null means the beginning of the books, or the archive horizon if records
   * have been archived.
   */
  readonly from: BundlePoint | null;
  /** End of the period. Null means the newest epoch that has a signed checkpoint. */
  readonly to: BundlePoint | null;
  /** Signed checkpoints that the auditor has kept. The bundle proves that its logs extend them. */
  readonly since: readonly string[];
  /**
   * Whether to include the transfers' notes (remittance data). Allowed only for a scope that
   * contains transfers.
   */
  readonly notes?: boolean;
  /**
   * Audit log entries of the requested transfer, taken from a backup because the servers have
   * archived them.
   */
  readonly archived?: readonly ArchivedEntry[];
  /**
   * Whether to add each log's frontier (the roots of its full subtrees) at its checkpoint and at those
   * in `since`. Only for the scope `consistency`.
   */
  readonly frontiers?: boolean;
}

export interface ArchivedEntry {
  readonly unit: number;
  readonly leaf: number;
  /** The audit log entry: salt, then record. */
  readonly entry: Uint8Array;
  /**
   * The hashes of all leaves in the entry's tile (256 leaves of the Merkle tree). Empty if the tile
   * contains a seal, because servers keep those tiles.
   */
  readonly tile: Uint8Array;
}

/** The next chunk of one file of an audit bundle that is being streamed. */
export interface BundlePart {
  /** The file's path within the bundle, with `/` as the separator. */
  readonly path: string;
  readonly bytes: Uint8Array;
}
