import type { BundlePart } from '../../../ledger/audit/bundle/request.ts';
import { EvenkeelError } from '../../core/error.ts';
import {
  encodeRequest,
  type RequestUnit,
  tapChunks,
  toJson,
  type UnitRequest,
  type UnitStream,
} from './unit-requests.ts';

/** How an export reaches the servers that have a replica of a unit. */
export interface UnitReplicas {
  /** Returns the ids of the servers with a replica of `unit`, in order of preference. */
  of(unit: number): readonly number[];
  /**
   * Sends the request to one server, and streams its response. Throws `unavailable` if that server
   * can't serve it now.
   */
  request(server: number, unit: number, request: UnitRequest): UnitStream;
  pause(ms: number): void;
}

/** How long an export waits for some replica to be able to respond, such as after an election. */
const WAIT_MS = 30_000;
const PAUSE_MS = 200;
/** Maximum size of a compressed request to another server, which accepts no much larger message. */
const REQUEST_BYTES_MAX = 1_300_000;
/**
 * The pseudo file path that marks the last chunks of another server's response, which hold the
 * result or the error as JSON.
 */
const OUTCOME = '';

/**
 * Returns a function that sends each request to a unit's replicas in turn, until one serves it.
 * Replicas have different checkpoints and chunk boundaries, so none can resume another's response.
 * If one fails after sending any bytes, the export fails with `unavailable`, and the command starts
 * over.
 */
export function withFailover(holders: UnitReplicas): RequestUnit {
  /** Servers that have failed a request, which are tried last. */
  const failed = new Set<number>();
  function* askEach(unit: number, request: UnitRequest): UnitStream {
    const untilMs = performance.now() + WAIT_MS;
    let why = 'it has no replica';
    for (; performance.now() < untilMs; holders.pause(PAUSE_MS)) {
      const servers = holders.of(unit).toSorted((a, b) => +failed.has(a) - +failed.has(b));
      for (const server of servers) {
        let sentBytes = 0;
        try {
          return yield* tapChunks(holders.request(server, unit, request), ({ bytes }) => {
            sentBytes += bytes.length;
          });
        } catch (error) {
          if ((error as EvenkeelError).code !== 'unavailable') throw error;
          why = `server ${server}: ${(error as Error).message}`;
          if (sentBytes > 0) throw unavailable(`unit ${unit} was interrupted on ${why}`);
          failed.add(server);
        }
      }
    }
    throw unavailable(`no replica of unit ${unit} has answered in ${WAIT_MS / 1_000} s; ${why}`);
  }
  return askEach as RequestUnit;
}

/**
 * Encodes a response for the requesting server: its file chunks, then its result or error as JSON.
 */
export function* encodeResponse(stream: UnitStream): Generator<BundlePart> {
  let outcome: object;
  try {
    outcome = { answer: yield* stream };
  } catch (error) {
    if (!(error instanceof EvenkeelError)) throw error;
    outcome = { code: error.code, message: error.message };
  }
  yield { path: OUTCOME, bytes: Buffer.from(toJson(outcome)) };
}

/**
 * Sends an export's request to another server, yields the file chunks of its response, and returns
 * the result that follows them. `send` transmits the encoded request, and returns the response's
 * raw chunks.
 */
export function* requestRemote(
  request: UnitRequest,
  send: (request: Uint8Array) => Iterable<BundlePart>,
): UnitStream {
  const encoded = encodeRequest(request);
  if (encoded.length > REQUEST_BYTES_MAX) {
    const text = 'bad_range: one unit has too many notes for this bundle; export a shorter period';
    throw new EvenkeelError('bad_range', text);
  }
  const last: Uint8Array[] = [];
  for (const chunk of send(encoded)) {
    if (chunk.path === OUTCOME) last.push(chunk.bytes);
    else yield chunk;
  }
  if (last.length === 0) throw unavailable('its files ended early');
  const { answer, code, message } = JSON.parse(Buffer.concat(last).toString());
  if (code !== undefined) throw new EvenkeelError(code, message);
  return answer;
}

export function unavailable(text: string): EvenkeelError {
  return new EvenkeelError('unavailable', text);
}
