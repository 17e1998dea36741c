/** The size of a log at some time, and the root over its leaves. */
export interface LogHead {
  readonly log: number;
  readonly size: number;
  readonly root: Uint8Array;
}

export interface Cosignature {
  /**
   * The line of a signature in a note. It is empty if this server is not as far, or has another
   * root.
   */
  readonly line: string;
  /** The verifier key of this server, in the form of C2SP's vkey. */
  readonly key: string;
  readonly differs: boolean;
  /**
   * If this is not 0, the server has signed this many leaves before, and never signs a smaller
   * tree. `line` is then for the larger one.
   */
  readonly signedSize: number;
}

export interface CosignedHead {
  readonly head: LogHead;
  readonly cosignatures: readonly Cosignature[];
}
