export interface CheckpointInfo {
  /** Number of audit log records that the checkpoint covers. */
  readonly size: number;
  readonly signers: readonly { readonly zone: string; readonly server: number }[];
  /** Time of the newest server's signature, in ms since 1970, or null if no server has signed. */
  readonly signedMs: number | null;
}

const COSIGNATURE = /^— evenkeel\/[\da-f]+\/([^/\s]+)\/server-(\d+) (\S+)$/gm;
/** Byte offset of the time (in seconds) within a cosignature. The key id precedes it. */
const TIME_AT = 4;

/**
 * Parses an audit log checkpoint from its signed text, without verifying the signatures.
 * `docs/reference/audit-format.md` describes the format.
 */
export function checkpointOf(note: string): CheckpointInfo {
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
