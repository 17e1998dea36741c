// In a round, one external witness cosigns the newest checkpoint of every audit log. The
// cluster-wide log alone, which has the units' roots at each snapshot, would not do: a witness does
// not read its entries, so two of them could name different histories of a unit.
// Checkpoints and proofs come from an ordinary audit export of the scope `consistency`, so no
// server knows about witnesses, or ever waits for one.

import {
  parseCheckpoint,
  type SignedCheckpoint,
  verifyConsistency,
} from '../../ledger/audit/bundle/verify.mjs';
import { formatCheckpoint } from '../../ledger/audit/checkpoint.ts';
import { formatNote } from '../../ledger/audit/note.ts';
import { FailedError } from '../terminal/exit.ts';
import { addCheckpoint, forkError, isWitnessRefusal, type Witness } from './protocol.ts';
import type { WitnessState, WitnessStateFile } from './state.ts';

/**
 * Maximum number of attempts to have a witness cosign all audit logs. A witness refuses a request
 * that does not start at the log size that it last saw, and reports that size. So the first attempt
 * may only learn the sizes, and a concurrent job may change them before the second.
 */
const ATTEMPTS_MAX = 3;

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

/** The result of having one witness cosign all audit logs. */
export interface WitnessRound {
  /**
   * The number of the cluster-wide snapshot (epoch) up to which the witness has cosigned the logs.
   */
  readonly epoch: number;
  readonly logs: readonly WitnessedLog[];
  /**
   * Ids of earlier clusters, replaced after a disaster, for which the current audit logs can't be
   * proved to begin with everything that the witness saw.
   */
  readonly notContinued: readonly string[];
}

const headOf = (note: string): SignedCheckpoint => parseCheckpoint(Buffer.from(note));
const clusterOf = (note: string): string => note.split('/')[1]!;

/**
 * Has one external witness cosign the newest checkpoint of every audit log, and records that in
 * `file`. To produce evidence for an earlier audit export, pass that export's checkpoint of the
 * cluster-wide log as `bundled`. The result then also proves that the cosigned log extends it.
 */
export async function witnessOnce(
  witness: Witness,
  file: WitnessStateFile,
  logs: CheckpointSource,
  bundled?: string,
): Promise<WitnessRound> {
  const unlock = file.lock(witness.timeoutMs);
  try {
    const state = file.read();
    for (const [origin, note] of Object.entries(state.offered))
      if ((await cosignAgain(witness, note)) !== null) state.cosigned[origin] = note;
    const predecessors = Map.groupBy(Object.values(state.cosigned), clusterOf);
    // Predecessor clusters matter only in their successor's first round, and to auditors.
    if (predecessors.delete(logs.clusterId) && bundled === undefined) predecessors.clear();
    const since = bundled === undefined ? [] : [bundled];
    if (bundled !== undefined) await assertOwn(logs, bundled);
    const notContinued = new Set<string>();
    for (const [cluster, notes] of predecessors) {
      const heads = notes.map(headOf).map(({ origin, size, root }) => unsigned(origin, size, root));
      if ((await proofsFrom(logs, heads)) === null) notContinued.add(cluster);
      else since.push(...heads);
    }
    const own = await cosignNewest(witness, logs, since, state, () => file.write(state));
    // A fresh cosignature shows auditors that the witness has seen no more of a predecessor's log.
    const ended: WitnessedLog[] = [];
    for (const note of [...predecessors.values()].flat()) {
      const checkpoint = await cosignAgain(witness, note);
      if (checkpoint === null) notContinued.add(clusterOf(note));
      ended.push({ checkpoint: checkpoint ?? note, proofs: {} });
    }
    return {
      epoch: headOf(own[0]!.checkpoint).size,
      logs: [...own, ...ended],
      notContinued: [...notContinued],
    };
  } finally {
    unlock();
  }
}

async function cosignNewest(
  witness: Witness,
  logs: CheckpointSource,
  since: readonly string[],
  state: WitnessState,
  save: () => void,
): Promise<WitnessedLog[]> {
  const known = Object.values(state.cosigned).filter((note) => clusterOf(note) === logs.clusterId);
  const sizes = new Map(known.map(headOf).map(({ origin, size }) => [origin, size]));
  for (let attempt = 0; attempt < ATTEMPTS_MAX; attempt += 1) {
    const older = [...sizes].filter(([, size]) => size > 0).map((head) => unsigned(...head));
    const newest = await logs.consistency([...since, ...older]).then(logsIn, (error: Error) => {
      const [, log] = /no checkpoint of (\S+) covers/.exec(error.message) ?? [];
      throw log === undefined
        ? error
        : forkError(`evenkeel/${logs.clusterId}/${log}`, 'more leaves than there are');
    });
    state.offered = Object.fromEntries(
      newest.map(({ checkpoint }) => [headOf(checkpoint).origin, checkpoint]),
    );
    save();
    const cosigned: WitnessedLog[] = [];
    for (const { checkpoint, proofs } of newest) {
      const { origin, size } = headOf(checkpoint);
      const old = sizes.get(origin) ?? 0;
      const reply = await addCheckpoint(witness, checkpoint, old, proofs[old]);
      sizes.set(origin, typeof reply === 'number' ? reply : size);
      if (typeof reply === 'number') continue;
      state.cosigned[origin] = checkpoint;
      cosigned.push({ checkpoint: reply, proofs });
    }
    if (cosigned.length < newest.length) continue;
    Object.assign(state, { offered: {}, cosignedMs: Date.now() });
    save();
    return cosigned;
  }
  throw new FailedError(`${witness.url} answered 409 with another size ${ATTEMPTS_MAX} times`, {
    code: 'witness_refused',
    hint: 'run one job for each witness, and give all commands for it the same --state',
  });
}

/**
 * Asks the witness for a fresh cosignature on a signed checkpoint (`note`), and returns the
 * cosigned text. Returns null unless that checkpoint is the newest that the witness has seen of its
 * log.
 */
async function cosignAgain(witness: Witness, note: string): Promise<string | null> {
  try {
    const reply = await addCheckpoint(witness, note, headOf(note).size);
    return typeof reply === 'string' ? reply : null;
  } catch (error) {
    if (isWitnessRefusal(error)) return null;
    throw error;
  }
}

/**
 * Builds a stand-in checkpoint with a dummy signature, to ask the servers for a Merkle consistency
 * proof from `size`. A witness reports only the size that it last saw. That is enough, because the
 * servers ignore the signature, and need `root` only for an earlier cluster's log.
 */
function unsigned(origin: string, size: number, root: Uint8Array = new Uint8Array(32)): string {
  const signatures = [{ name: 'none', keyId: 0, signature: new Uint8Array(1) }];
  return formatNote({ text: formatCheckpoint({ origin, size, root }), signatures });
}

/**
 * Returns each log's newest checkpoint with consistency proofs from `since`, or null if the servers
 * can't prove those.
 */
function proofsFrom(
  logs: CheckpointSource,
  since: readonly string[],
): Promise<WitnessedLog[] | null> {
  return logs.consistency(since).then(logsIn, (error: Error) => {
    if (/\b(log_unknown|archived|no_checkpoint): /.test(error.message)) return null;
    throw error;
  });
}

async function assertOwn(logs: CheckpointSource, bundled: string): Promise<void> {
  const [epochs] =
    (clusterOf(bundled) === logs.clusterId && (await proofsFrom(logs, [bundled]))) || [];
  const foreign = new FailedError("the bundle is not of this cluster's history", {
    code: 'log_foreign',
    hint: 'export it again from these servers',
  });
  if (epochs === undefined) throw foreign;
  const [old, now] = [headOf(bundled), headOf(epochs.checkpoint)];
  const proof = (epochs.proofs[old.size] ?? []).map((hash) => Buffer.from(hash, 'base64'));
  try {
    verifyConsistency(old.size, now.size, old.root, now.root, proof);
  } catch {
    throw foreign;
  }
}

/**
 * Extracts each log's checkpoint and consistency proofs from an audit export's files. The
 * cluster-wide log comes first, before the units' logs.
 */
function logsIn(files: ReadonlyMap<string, string>): WitnessedLog[] {
  const logs = new Map<string, { checkpoint: string; proofs: Record<number, string[]> }>();
  for (const [path, text] of files) {
    const [folder = '', name = ''] = path.split('/');
    const [, size] = /^consistency-(\d+)$/.exec(name) ?? [];
    if (name === 'checkpoint') logs.set(folder, { checkpoint: text, proofs: {} });
    else if (size !== undefined) logs.get(folder)!.proofs[Number(size)] = text.trim().split('\n');
  }
  return [...logs.values()];
}
