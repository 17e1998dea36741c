/** The head of an audit log at some time: its number of leaves, and their Merkle root. */
export interface LogHead {
  readonly log: number;
  readonly size: number;
  readonly root: Uint8Array;
}

/** A server's response to a request to cosign a log head. */
export interface Cosignature {
  /**
   * The signature as a line of a C2SP signed note. Empty if the server did not sign, such as when
   * it is behind or has another root.
   */
  readonly line: string;
  /** The cosigner's public key, as a C2SP vkey. */
  readonly key: string;
  readonly differs: boolean;
  /**
   * 0 normally. Otherwise the larger size that the cosigner has already signed, because it never
   * signs a smaller tree. Any `line` is then for that larger tree.
   */
  readonly signedSize: number;
}

export interface CosignedHead {
  readonly head: LogHead;
  readonly cosignatures: readonly Cosignature[];
}
