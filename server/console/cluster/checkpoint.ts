export interface Checkpoint {
  /** The checkpoint covers so many records of its log. */
  readonly size: number;
  readonly signers: readonly { readonly zone: string; readonly server: number }[];
  /** The time of the newest cosignature is null if no server has signed. */
  readonly signedMs: number | null;
}

const COSIGNATURE = /^— evenkeel\/[\da-f]+\/([^/\s]+)\/server-(\d+) (\S+)$/gm;
/** A cosignature has the id of its key, and then its time in seconds. */
const TIME_AT = 4;

/** Reads a signed note as docs/reference/audit-format.md describes it. It checks no signature. */
export function checkpointOf(note: string): Checkpoint {
  const lines = [...note.matchAll(COSIGNATURE)];
  const times = lines.map(([, , , signature]) => {
    const bytes = Uint8Array.from(atob(signature!), (char) => char.charCodeAt(0));
    return Number(new DataView(bytes.buffer).getBigUint64(TIME_AT)) * 1_000;
  });
  return {
    size: Number(note.split('\n')[1]),
    signers: lines
      .map(([, zone, server]) => ({ zone: zone!, server: Number(server) }))
      .sort((a, b) => a.server - b.server),
    signedMs: times.length === 0 ? null : Math.max(...times),
  };
}
