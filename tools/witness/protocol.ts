import type { NoteSignature, VerifierKey } from '../../ledger/audit/key.ts';
import { formatNote, parseNote, signersOf } from '../../ledger/audit/note.ts';
import { FailedError } from '../terminal/exit.ts';

/** Size limit on a witness's response. It fits 10 ML-DSA-44 cosignatures. */
const RESPONSE_BYTES_MAX = 64 * 1_024;
/** Size of an Ed25519 cosignature: an 8-byte time and a 64-byte signature. */
const COSIGNATURE_BYTES = 72;

/** An external service that cosigns audit-log checkpoints, by the protocol C2SP tlog-witness. */
export interface Witness {
  /** The witness's submission prefix, without a trailing slash. */
  readonly url: string;
  /** The witness's public key. If null, only the form of a cosignature is checked. */
  readonly key: VerifierKey | null;
  readonly timeoutMs: number;
  readonly signal: AbortSignal;
}

/**
 * Error codes which mean that the witness has certainly not cosigned, and that retrying will not
 * help.
 */
const REFUSALS = ['witness_fork', 'witness_closed', 'witness_unregistered', 'witness_refused'];

export function isWitnessRefusal(error: unknown): boolean {
  return error instanceof FailedError && REFUSALS.includes(error.facts.code!);
}

export function forkError(origin: string, what: string): FailedError {
  return new FailedError(`the witness has cosigned ${what} of ${origin}`, {
    code: 'witness_fork',
    hint: 'the servers were set back to older disks, or somebody else signs with their keys: keep all disks, and tell your auditors',
  });
}

/**
 * Asks the witness to cosign a checkpoint, with the Merkle consistency proof from `oldSize` leaves.
 * Returns the checkpoint with the new cosignatures or, if the witness last saw a size other than
 * `oldSize`, that size.
 */
export async function addCheckpoint(
  witness: Witness,
  checkpoint: string,
  oldSize: number,
  proof: readonly string[] = [],
): Promise<string | number> {
  const [origin = ''] = checkpoint.split('\n', 1);
  const { status, text } = await post(
    witness,
    [`old ${oldSize}`, ...proof, '', checkpoint].join('\n'),
  );
  const reply = `${witness.url} answered ${status} ${JSON.stringify(text.trim().slice(0, 100))} for ${origin}`;
  if (status === 200) return addCosignatures(witness, checkpoint, text, reply);
  const size = status === 409 && /^\d{1,16}\n?$/.test(text) ? Number(text) : null;
  if ((status === 422 || size === oldSize) && oldSize > 0)
    throw forkError(
      origin,
      `a different version of the first ${oldSize} leaves (${witness.url} answered ${status})`,
    );
  if (size !== null && size !== oldSize) return size;
  if (status === 403 || status === 404) {
    const hint =
      "check the URL, and give the witness's operator the 'log' lines of 'evenkeel audit policy', which change with a key rotation, a restore or a promotion";
    throw new FailedError(reply, { code: 'witness_unregistered', hint });
  }
  if (status >= 500 || status === 408 || status === 429) throw unreachable(reply);
  throw new FailedError(reply, {
    code: 'witness_refused',
    hint: "check the URL, and ask the witness's operator",
  });
}

async function post(
  { url, signal, timeoutMs }: Witness,
  body: string,
): Promise<{ status: number; text: string }> {
  const timeout = AbortSignal.timeout(timeoutMs);
  try {
    const response = await fetch(`${url}/add-checkpoint`, {
      method: 'POST',
      body,
      redirect: 'manual',
      signal: AbortSignal.any([signal, timeout]),
    });
    let bytes = Buffer.alloc(0);
    for await (const chunk of response.body ?? []) {
      bytes = Buffer.concat([bytes, chunk]);
      if (bytes.length > RESPONSE_BYTES_MAX)
        return { status: response.status, text: 'too long an answer' };
    }
    return { status: response.status, text: bytes.toString() };
  } catch (error) {
    signal.throwIfAborted();
    const { message, code } = ((error as Error).cause ?? error) as NodeJS.ErrnoException;
    const why = timeout.aborted ? ` within ${timeoutMs / 1_000} s` : `: ${message || code}`;
    throw unreachable(`${url} did not answer${why}`);
  }
}

function unreachable(message: string): FailedError {
  const hint =
    "check the URL, or ask the witness's operator; bookings go on, and the next run catches up";
  return new FailedError(message, { code: 'witness_unreachable', hint });
}

function addCosignatures(
  { url, key }: Witness,
  checkpoint: string,
  lines: string,
  reply: string,
): string {
  const { text, signatures: own } = parseNote(checkpoint);
  let signatures: readonly NoteSignature[];
  try {
    ({ signatures } = parseNote(`${text}\n${lines}`));
    if (key !== null && signersOf({ text, signatures }, [key]).length === 0)
      throw new Error(`it has no cosignature of the key ${key.name}`);
  } catch (error) {
    const hint = "check that the URL is a witness's, and that --key is its key";
    throw new FailedError(`${reply}: ${(error as Error).message}`, {
      code: 'witness_bad_answer',
      hint,
    });
  }
  const usable = signatures.filter(({ signature }) => signature.length === COSIGNATURE_BYTES);
  if (usable.length > 0) return formatNote({ text, signatures: [...own, ...usable] });
  throw new FailedError(
    `${url} cosigns with a type of key that the verifier can't check, such as ML-DSA-44`,
    {
      code: 'witness_key_type',
      hint: "ask the witness's operator to cosign with an Ed25519 key too",
    },
  );
}
