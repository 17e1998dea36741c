import type { BundlePart } from '../../../ledger/audit/bundle/request.ts';
import { EvenkeelError } from '../../core/error.ts';
import {
  type Answering,
  type Ask,
  encodeQuestion,
  looking,
  type Question,
  toJson,
} from './questions.ts';

/** The servers with a replica of a unit, as an export reaches them. */
export interface Holders {
  /** Gives their ids, the best one first. */
  of(unit: number): readonly number[];
  /** Throws `unavailable` if this server can't answer just now. */
  answer(server: number, unit: number, question: Question): Answering;
  pause(ms: number): void;
}

/** An export waits this long for a holder that can answer, such as after an election. */
const WAIT_MS = 30_000;
const PAUSE_MS = 200;
/** A server takes no request that is much larger. */
const QUESTION_BYTES_MAX = 1_300_000;
/** The pieces with this path come last, and hold the answer or the refusal. */
const OUTCOME = '';

/**
 * Asks one holder after the other. Replicas cut their files differently, and have different
 * checkpoints, so no holder continues where another has stopped. Once any of its bytes have gone
 * out, the loss of a holder ends the export with `unavailable`, and the command starts over.
 */
export function askHolders(holders: Holders): Ask {
  /** Those that have failed are asked last. */
  const failed = new Set<number>();
  function* askEach(unit: number, question: Question): Answering {
    const untilMs = performance.now() + WAIT_MS;
    let why = 'it has no replica';
    for (; performance.now() < untilMs; holders.pause(PAUSE_MS)) {
      const servers = holders.of(unit).toSorted((a, b) => +failed.has(a) - +failed.has(b));
      for (const server of servers) {
        let sentBytes = 0;
        try {
          return yield* looking(holders.answer(server, unit, question), ({ bytes }) => {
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
  return askEach as Ask;
}

/** Yields what a holder sends to the server that has asked. */
export function* partsOfAnswer(answering: Answering): Generator<BundlePart> {
  let outcome: object;
  try {
    outcome = { answer: yield* answering };
  } catch (error) {
    if (!(error instanceof EvenkeelError)) throw error;
    outcome = { code: error.code, message: error.message };
  }
  yield { path: OUTCOME, bytes: Buffer.from(toJson(outcome)) };
}

/** Asks another server. `send` gives the pieces of its `partsOfAnswer`. */
export function* answerOfOther(
  question: Question,
  send: (question: Uint8Array) => Iterable<BundlePart>,
): Answering {
  const encoded = encodeQuestion(question);
  if (encoded.length > QUESTION_BYTES_MAX) {
    const text = 'bad_range: one unit has too many notes for this bundle; export a shorter period';
    throw new EvenkeelError('bad_range', text);
  }
  const last: Uint8Array[] = [];
  for (const piece of send(encoded)) {
    if (piece.path === OUTCOME) last.push(piece.bytes);
    else yield piece;
  }
  if (last.length === 0) throw unavailable('its files ended early');
  const { answer, code, message } = JSON.parse(Buffer.concat(last).toString());
  if (code !== undefined) throw new EvenkeelError(code, message);
  return answer;
}

export function unavailable(text: string): EvenkeelError {
  return new EvenkeelError('unavailable', text);
}
