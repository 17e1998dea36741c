// After a restore or a promotion, the books go on in logs with new names. The former cluster's logs
// must then end at the witness, or the bank could show each cluster's past to another auditor.
// `closedLog` in the verifier defines how. The former cluster's keys may be lost, so the job signs the
// closed logs with keys of its own, which the witness's operator must add.

import { randomBytes } from 'node:crypto';
import { toBase64 } from '../../ledger/audit/base64.ts';
import { CLOSED_SIZE, closedLog } from '../../ledger/audit/bundle/verify.mjs';
import { formatCheckpoint } from '../../ledger/audit/checkpoint.ts';
import {
  formatVerifierKey,
  KEY_TYPE,
  SEED_BYTES,
  type SignerKey,
  signerKey,
} from '../../ledger/audit/key.ts';
import { formatNote, signText } from '../../ledger/audit/note.ts';
import { FailedError, MisuseError } from '../terminal/exit.ts';
import { addCheckpoint, type Witness } from './protocol.ts';
import { type CheckpointSource, headOf, logsIn, proofsFrom, unsigned } from './source.ts';
import { frontierKey, type LogClosing, type WitnessState } from './state.ts';

/**
 * Maximum number of requests to close one log. The first may only learn the size that the witness
 * saw, and a job of the former cluster may change that once more.
 */
const ATTEMPTS_MAX = 3;

interface Job {
  readonly witness: Witness;
  /** The successor's logs. */
  readonly logs: CheckpointSource;
  readonly state: WitnessState;
  readonly save: () => void;
}

interface ClosingJob extends Job {
  /** The names of a cluster's logs, such as `epochs` and `unit-1`. */
  readonly names: readonly string[];
}

const originOf = (cluster: string, name: string): string => `evenkeel/${cluster}/${name}`;

function keyOf({ closingSeed }: WitnessState, origin: string): SignerKey {
  return signerKey(origin, KEY_TYPE.ed25519, Buffer.from(closingSeed!, 'hex'));
}

/**
 * Runs `work`, which closes the logs of `formers`. If the witness lacks a key, the error lists the
 * closing keys for its operator.
 */
export async function withClosingKeys(
  job: Job,
  formers: readonly string[],
  work: (job: ClosingJob) => Promise<void>,
): Promise<void> {
  const { logs, state } = job;
  if (formers.includes(logs.clusterId))
    throw new MisuseError(
      `--close: ${logs.clusterId} is this cluster; give the id of the former cluster that it replaces`,
    );
  state.closingSeed ??= randomBytes(SEED_BYTES).toString('hex');
  job.save();
  const names = logsIn(await logs.consistency([])).map(
    ({ checkpoint }) => headOf(checkpoint).origin.split('/')[2]!,
  );
  await work({ ...job, names }).catch((error: FailedError) => {
    if (error.facts?.code !== 'witness_unregistered') throw error;
    const origins = formers.flatMap((former) => names.map((name) => originOf(former, name)));
    const lines = origins.map((origin) => `log ${formatVerifierKey(keyOf(state, origin))}`);
    throw new FailedError(error.message, {
      code: 'witness_unregistered',
      hint: `give the witness's operator the 'log' lines of 'evenkeel audit policy' and the following ones, and run this again with the same --state\n${lines.join('\n')}`,
    });
  });
}

/** Closes all logs of a former cluster at the witness, in favour of the job's cluster. */
export async function closeCluster(job: ClosingJob, former: string): Promise<void> {
  for (const name of job.names)
    await closeLog(job, former, name).catch((error: FailedError) => {
      throw error.facts?.code === 'witness_fork' ? unclosable(originOf(former, name)) : error;
    });
}

async function closeLog(job: ClosingJob, former: string, name: string): Promise<void> {
  const { witness, logs, state } = job;
  const origin = originOf(former, name);
  if (state.closings[origin]?.checkpoint !== undefined) return;
  // An earlier run's request may have got through. Otherwise an empty log is the first guess. The
  // witness answers a wrong one with the size that it saw.
  let closing = state.closings[origin] ?? { size: 0, frontier: [], successor: logs.clusterId };
  let seenSize = origin in state.closings ? CLOSED_SIZE : 0;
  for (let attempt = 0; attempt < ATTEMPTS_MAX; attempt += 1) {
    // Saved first, because the witness may accept it and its response be lost.
    state.closings[origin] = closing;
    job.save();
    const { root, proof } = closedLogOf(closing);
    const text = formatCheckpoint({ origin, size: CLOSED_SIZE, root });
    const note = formatNote({ text, signatures: [signText(text, keyOf(state, origin))] });
    const reply = await addCheckpoint(
      witness,
      note,
      seenSize,
      seenSize === CLOSED_SIZE ? [] : proof.map(toBase64),
    );
    if (typeof reply === 'string') {
      closing.checkpoint = reply;
      return job.save();
    }
    seenSize = reply;
    if (seenSize === CLOSED_SIZE) continue;
    const frontier =
      seenSize === 0
        ? []
        : (state.frontiers[frontierKey(origin, seenSize)] ??
          (await ownFrontier(job, name, seenSize)));
    if (frontier === undefined) break;
    closing = { size: seenSize, frontier, successor: logs.clusterId };
  }
  throw unclosable(origin);
}

/** Returns the frontier of the successor's log at `size`. It equals the former log's if the successor continues that. */
async function ownFrontier(
  { logs, names }: ClosingJob,
  name: string,
  size: number,
): Promise<string[] | undefined> {
  const exported = await proofsFrom(logs, [unsigned(originOf(logs.clusterId, name), size)]);
  return exported?.[names.indexOf(name)]?.frontiers[size];
}

/** Returns a stand-in for the last checkpoint that the witness cosigned before the log was closed. */
export function closedHeadOf(origin: string, closing: LogClosing): string {
  return unsigned(origin, closing.size, closedLogOf(closing).head);
}

function closedLogOf({ size, frontier, successor }: LogClosing): ReturnType<typeof closedLog> {
  return closedLog(
    size,
    frontier.map((hash) => Buffer.from(hash, 'base64')),
    successor,
  );
}

function unclosable(origin: string): FailedError {
  return new FailedError(
    `${origin} can't be closed: it is closed already, or neither this cluster nor the --state folder has what the witness last saw of it`,
    {
      code: 'witness_unclosable',
      hint: "use the --state of the former cluster's job. If the logs are closed already, copy a file that --output wrote to NAME.json.closed in the --state folder. Otherwise have the witness's operator remove the former logs, and confirm the removal to your auditors",
    },
  );
}
