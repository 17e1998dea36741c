// In a round, one external witness cosigns the newest checkpoint of every audit log. The
// cluster-wide log alone, which has the units' roots at each snapshot, would not do: a witness does
// not read its entries, so two of them could name different histories of a unit.

import { CLOSED_SIZE, verifyConsistency } from '../../ledger/audit/bundle/verify.mjs';
import { formatNote, parseNote } from '../../ledger/audit/note.ts';
import { FailedError } from '../terminal/exit.ts';
import { closeCluster, closedHeadOf, withClosingKeys } from './closing.ts';
import { addCheckpoint, forkError, isWitnessRefusal, type Witness } from './protocol.ts';
import {
  type CheckpointSource,
  clusterOf,
  headOf,
  logsIn,
  proofsFrom,
  unsigned,
  type WitnessedLog,
} from './source.ts';
import {
  closedIn,
  frontierKey,
  type LogClosing,
  type WitnessState,
  type WitnessStateFile,
} from './state.ts';

/**
 * Maximum number of attempts to have a witness cosign all audit logs. A witness refuses a request
 * that does not start at the log size that it last saw, and reports that size. So the first attempt
 * may only learn the sizes, and a concurrent job may change them before the second.
 */
const ATTEMPTS_MAX = 3;

/** What to do in a round, besides having the newest checkpoints cosigned. */
export interface RoundOptions {
  /** An earlier audit export, for which to produce evidence that the witness has seen it. */
  readonly bundle?: { readonly checkpoint: string; readonly fromEpoch: number } | undefined;
  /** Ids of former clusters whose logs to close in favour of this one. That can't be undone. */
  readonly close?: readonly string[] | undefined;
}

/** The result of having one witness cosign all audit logs. */
export interface WitnessRound {
  /**
   * The number of the cluster-wide snapshot (epoch) up to which the witness has cosigned the logs.
   */
  readonly epoch: number;
  /** The content of the file for auditors (docs/reference/audit-format.md). */
  readonly evidence: {
    readonly version: 1;
    readonly logs: readonly WitnessedLog[];
    readonly closed: readonly LogClosing[];
    readonly earlier: readonly string[];
  };
  /**
   * Ids of earlier clusters, replaced after a disaster, for which the current audit logs can't be
   * proved to begin with everything that the witness saw.
   */
  readonly notContinued: readonly string[];
  /** Ids of earlier clusters whose logs the witness would still cosign. */
  readonly notClosed: readonly string[];
}

/** Has one external witness cosign the newest checkpoint of every audit log, and records that in `file`. */
export async function witnessOnce(
  witness: Witness,
  file: WitnessStateFile,
  logs: CheckpointSource,
  { bundle, close = [] }: RoundOptions = {},
): Promise<WitnessRound> {
  const unlock = file.lock(witness.timeoutMs);
  try {
    const state = file.read();
    const save = (): void => file.write(state);
    for (const [origin, note] of Object.entries(state.offered))
      if ((await cosignAgain(witness, note)) !== null) state.cosigned[origin] = note;
    // Former clusters matter only in their successor's first round, and to auditors.
    const isFirst = !Object.keys(state.cosigned).map(clusterOf).includes(logs.clusterId);
    const reportsFormers = isFirst || bundle !== undefined || close.length > 0;
    if (bundle !== undefined) await assertOwn(logs, bundle.checkpoint);
    if (close.length > 0)
      await withClosingKeys({ witness, logs, state, save }, close, async (job) => {
        // Closing can't be undone, so first make sure that the witness accepts the successor.
        await cosignNewest(witness, logs, [], state, save);
        for (const former of close) await closeCluster(job, former);
      });
    const { since, open, notContinued } = await formersOf(
      reportsFormers ? state : NO_FORMERS,
      logs,
    );
    if (bundle !== undefined) since.push(bundle.checkpoint);
    const own = await cosignNewest(witness, logs, since, state, save);
    file.addToHistory(
      state,
      own.map(({ checkpoint }) => withoutBankSignatures(checkpoint)),
      Date.now(),
    );
    save();
    const earlier: string[] = [];
    for await (const [epochs, ...units] of bundle === undefined ? [] : file.history())
      if (headOf(epochs!).size > bundle!.fromEpoch) earlier.push(...units);
    return {
      epoch: headOf(own[0]!.checkpoint).size,
      evidence: {
        version: 1,
        logs: [...own, ...open.map((checkpoint) => ({ checkpoint, proofs: {} }))],
        closed: closedIn(state),
        earlier,
      },
      notContinued,
      notClosed: [...new Set(open.map(clusterOf))],
    };
  } finally {
    unlock();
  }
}

const NO_FORMERS = { cosigned: {}, closings: {} };

/**
 * Returns what the witness has seen of former clusters: the checkpoints that the current logs extend
 * (`since`), the last ones of logs that are not closed (`open`), and the clusters not continued.
 */
async function formersOf(
  { cosigned, closings }: Pick<WitnessState, 'cosigned' | 'closings'>,
  logs: CheckpointSource,
): Promise<{ since: string[]; open: string[]; notContinued: string[] }> {
  const open = Object.entries(cosigned).flatMap(([origin, note]) =>
    clusterOf(origin) === logs.clusterId || closings[origin]?.checkpoint ? [] : note,
  );
  const closed = Object.entries(closings).flatMap(([origin, closing]) =>
    closing.checkpoint && closing.size > 0 ? closedHeadOf(origin, closing) : [],
  );
  const [since, notContinued]: [string[], string[]] = [[], []];
  for (const [cluster, heads] of Map.groupBy([...open, ...closed], clusterOf)) {
    if ((await proofsFrom(logs, heads)) === null) notContinued.push(cluster);
    else since.push(...heads);
  }
  return { since, open, notContinued };
}

function withoutBankSignatures(checkpoint: string): string {
  const { text, signatures } = parseNote(checkpoint);
  return formatNote({
    text,
    signatures: signatures.filter(({ name }) => !name.startsWith('evenkeel/')),
  });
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
    for (const { checkpoint, frontiers } of newest) {
      const { origin, size } = headOf(checkpoint);
      if (frontiers[size]) state.frontiers[frontierKey(origin, size)] = frontiers[size];
    }
    dropUnusedFrontiers(state);
    save();
    const cosigned: WitnessedLog[] = [];
    for (const { checkpoint, proofs } of newest) {
      const { origin, size } = headOf(checkpoint);
      const old = sizes.get(origin) ?? 0;
      const reply = await addCheckpoint(witness, checkpoint, old, proofs[old]);
      if (reply === CLOSED_SIZE) throw closedError(origin);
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

function dropUnusedFrontiers(state: WitnessState): void {
  const heads = [...Object.values(state.cosigned), ...Object.values(state.offered)].map(headOf);
  const used = new Set(heads.map(({ origin, size }) => frontierKey(origin, size)));
  state.frontiers = Object.fromEntries(
    Object.entries(state.frontiers).filter(([key]) => used.has(key)),
  );
}

function closedError(origin: string): FailedError {
  return new FailedError(`the witness has closed ${origin} in favour of another cluster`, {
    code: 'witness_closed',
    hint: 'this cluster was restored or promoted elsewhere: stop it, and point the job at its successor',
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
