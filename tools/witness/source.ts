// Checkpoints and proofs come from an ordinary audit export of the scope `consistency`, so no
// server knows about witnesses, or ever waits for one.

import { parseCheckpoint, type SignedCheckpoint } from '../../ledger/audit/bundle/verify.mjs';
import { formatCheckpoint } from '../../ledger/audit/checkpoint.ts';
import { formatNote } from '../../ledger/audit/note.ts';

/** A cluster's audit logs, as the source of the checkpoints that a witness cosigns. */
export interface CheckpointSource {
  readonly clusterId: string;
  /**
   * Exports each log's newest checkpoint, with consistency proofs from the checkpoints `since`, as
   * an audit bundle. Returns its files by path.
   */
  consistency(since: readonly string[]): Promise<ReadonlyMap<string, string>>;
}

/**
 * One audit log's checkpoint with a witness's cosignatures, as an item of the file for auditors
 * (docs/reference/audit-format.md).
 */
export interface WitnessedLog {
  readonly checkpoint: string;
  /** The Merkle consistency proofs that lead to the checkpoint, by the older tree size. */
  readonly proofs: Readonly<Record<number, readonly string[]>>;
}

/** One audit log in an export. */
export interface ExportedLog extends WitnessedLog {
  /** The roots of the log's full subtrees, by tree size. Servers of release 0.5.0 send none. */
  readonly frontiers: Readonly<Record<number, string[]>>;
}

export const headOf = (note: string): SignedCheckpoint => parseCheckpoint(Buffer.from(note));
export const clusterOf = (note: string): string => note.split('/')[1]!;

/**
 * Builds a stand-in checkpoint with a dummy signature, to ask the servers for a Merkle consistency
 * proof from `size`. A witness reports only the size that it last saw. That is enough, because the
 * servers ignore the signature, and need `root` only for an earlier cluster's log.
 */
export function unsigned(
  origin: string,
  size: number,
  root: Uint8Array = new Uint8Array(32),
): string {
  const signatures = [{ name: 'none', keyId: 0, signature: new Uint8Array(1) }];
  return formatNote({ text: formatCheckpoint({ origin, size, root }), signatures });
}

/**
 * Returns each log's newest checkpoint with consistency proofs from `since`, or null if the servers
 * can't prove those.
 */
export function proofsFrom(
  logs: CheckpointSource,
  since: readonly string[],
): Promise<ExportedLog[] | null> {
  return logs.consistency(since).then(logsIn, (error: Error) => {
    if (/\b(log_unknown|archived|no_checkpoint): /.test(error.message)) return null;
    throw error;
  });
}

/**
 * Extracts each log's checkpoint, consistency proofs and frontiers from an audit export's files. The
 * cluster-wide log comes first, before the units' logs.
 */
export function logsIn(files: ReadonlyMap<string, string>): ExportedLog[] {
  const logs = new Map<
    string,
    { checkpoint: string } & Record<'proofs' | 'frontiers', Record<number, string[]>>
  >();
  for (const [path, text] of files) {
    const [folder = '', name = ''] = path.split('/');
    const [, kind, size] = /^(consistency|frontier)-(\d+)$/.exec(name) ?? [];
    if (name === 'checkpoint') logs.set(folder, { checkpoint: text, proofs: {}, frontiers: {} });
    else if (size !== undefined)
      logs.get(folder)![kind === 'frontier' ? 'frontiers' : 'proofs'][Number(size)] = text
        .trim()
        .split('\n');
  }
  return [...logs.values()];
}
