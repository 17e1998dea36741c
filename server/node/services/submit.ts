import { Metadata, type ServerDuplexStream } from '@grpc/grpc-js';
import { RECORD_WORDS, ResultWord } from '../../../ledger/layout.ts';
import { BUNDLES_HEADER, Trailer } from '../../../proto/trailers.ts';
import { decodeCreateTransfers } from '../../core/codec/requests.ts';
import { encodeTransferResults } from '../../core/codec/responses.ts';
import { EvenkeelError } from '../../core/error.ts';
import type { AdmissionTicket, Asker } from '../../core/gateway/admission.ts';
import type { GatewayDone, RequestHandle } from '../../core/gateway/api.ts';
import { type BundlePart, splitBundle } from '../../core/gateway/bundle.ts';
import type { Slab } from '../../core/gateway/slab.ts';
import { renewed } from '../../core/renewed.ts';
import { concat } from '../../core/words.ts';
import type { Allowance, Allowances } from '../access/allowance.ts';
import type { Caller } from '../access/caller.ts';
import { isRefusal } from '../access/refusals.ts';
import { askerOf, type Door } from './doors.ts';
import { joinMessages } from './frames.ts';
import { callerOf } from './gate.ts';
import { STREAM_RECORD_BYTES_MAX, STREAM_REQUESTS_MAX, STREAM_WAITING_MAX } from './limits.ts';
import { toCallStatus, withTrailer } from './status.ts';
import { type Report, toReportedStatus } from './unary.ts';

type Call = ServerDuplexStream<Buffer, Buffer>;

const NO_WORDS = new Uint32Array(0);
/** A busy stream writes so often several times a second. */
const RENEW_EVERY = 16;
const TAKES_BUNDLES = new Metadata();
TAKES_BUNDLES.set(BUNDLES_HEADER, '1');

/** A whole message has one number, however many transfers it has. */
interface Pending extends BundlePart {
  /** The request has taken this many bytes on the wire. */
  readonly cost: number;
  readonly balances: boolean;
  readonly anyOrder: boolean;
  handle: RequestHandle | null;
  place: AdmissionTicket | null;
  response: Buffer | null;
  error: unknown;
}

export interface SubmitDeps {
  readonly slab: Slab;
  readonly slotOwners: Uint16Array;
  readonly door: Door;
  readonly allowances: Allowances;
  readonly report: Report;
}

/**
 * Serves one SubmitTransfers stream. Messages go to the gateway as they come. Answers go back in
 * the order of the messages, but for those that may come in any, and the first error ends the
 * stream in its turn. All answers that are ready when a write has left share the next.
 *
 * A refusal for the caller's rights waits until all that was begun is answered, and nothing more
 * begins. Such a caller can't ask again, so no outcome may be left unknown.
 */
export class SubmitStream {
  readonly #call: Call;
  readonly #deps: SubmitDeps;
  readonly #asker: Asker;
  readonly #caller: Caller;
  /** Messages wait here in order of arrival, until their answers are written. */
  #waiting = new Set<Pending>();
  /** Messages that are done, and whose answers may overtake others. */
  #ahead: Pending[] = [];
  /** The write under way answers these messages. */
  #sending: readonly Pending[] = [];
  #recordBytes = 0;
  #received = 0;
  #writes = 0;
  #offersBundles = false;
  #hasAnswered = false;
  #flushScheduled = false;
  /** The stream takes no further message: the client has finished, or sent a malformed one. */
  #inputEnded = false;
  #closed = false;
  #refusal: EvenkeelError | null = null;
  /** While a message waits for the caller's allowance, this gives up its turn. */
  #leaveAllowance: (() => void) | null = null;

  constructor(call: Call, deps: SubmitDeps) {
    this.#call = call;
    this.#deps = deps;
    this.#caller = callerOf(call);
    this.#asker = askerOf(this.#caller);
    this.#caller.onRefused = (error) => this.#refuse(error);
    call.on('data', (bytes: Buffer) => this.#receive(bytes));
    call.on('end', () => this.#finishInput());
    call.on('cancelled', () => this.#abandon());
  }

  #receive(bytes: Buffer): void {
    if (this.#inputEnded || this.#closed) return;
    const number = this.#received;
    try {
      this.#submit(number, bytes);
    } catch (error) {
      if (isRefusal(error)) {
        this.#refuse(error);
        return;
      }
      this.#add({ records: NO_WORDS, numbers: [number] }, false, false, 0).error = error;
      this.#finishInput();
    }
    this.#regulate();
  }

  #submit(number: number, bytes: Buffer): void {
    const { slab, allowances, slotOwners } = this.#deps;
    const allowance = allowances.of(this.#caller);
    const { records, count, balances, anyOrder, isBundle } = decodeCreateTransfers(bytes, slab);
    this.#received += isBundle ? count : 1;
    // A limited rate is met more evenly one by one.
    this.#offersBundles = allowance === null;
    const parts = isBundle
      ? splitBundle(records, number, slotOwners, slab)
      : [{ records, numbers: [number] }];
    const requests = parts.map((part) => {
      const cost = Math.ceil((bytes.length * part.records.length) / records.length);
      return this.#add(part, balances, anyOrder || isBundle, cost);
    });
    if (allowance === null) this.#enter(requests);
    else this.#whenAllowed(allowance, count, () => this.#enter(requests));
  }

  #add(
    { records, numbers }: BundlePart,
    balances: boolean,
    anyOrder: boolean,
    cost: number,
  ): Pending {
    const pending = {
      records,
      numbers,
      balances,
      anyOrder,
      cost,
      handle: null,
      place: null,
      response: null,
      error: null,
    };
    this.#waiting.add(pending);
    this.#recordBytes += records.byteLength;
    return pending;
  }

  #enter(requests: readonly Pending[]): void {
    for (const pending of requests) {
      if (this.#refusal !== null) return;
      const begin = (place: AdmissionTicket) => this.#begin(pending, place);
      pending.place = this.#deps.door.enter(this.#asker, pending.cost, begin, null);
    }
  }

  #begin(pending: Pending, place: AdmissionTicket): void {
    pending.place = place;
    if (this.#refusal !== null) return;
    const { records, balances } = pending;
    const count = records.length / RECORD_WORDS;
    const answered: GatewayDone = (error, words) => this.#answered(pending, error, words);
    try {
      const isBundle = pending.numbers.length > 1;
      const gateway = this.#caller.gateway();
      pending.handle = gateway.createTransfers(records, count, balances, answered, isBundle);
    } catch (error) {
      if (!isRefusal(error)) throw error;
      this.#refuse(error);
    }
    if (this.#call.isPaused()) this.#regulate();
  }

  #answered(pending: Pending, error: EvenkeelError | null, words: Uint32Array): void {
    if (this.#closed) return;
    const { numbers, balances, anyOrder } = pending;
    pending.handle = null;
    this.#scheduleFlush();
    if (numbers.length > 1 && (error?.code === 'unknown_ledger' || isRefusal(error))) {
      this.#tryOneByOne(pending);
      return;
    }
    if (numbers.length > 1 && error === null && this.#answerSome(pending, words)) return;
    pending.error = error;
    if (isRefusal(error)) {
      this.#refuse(error);
      return;
    }
    try {
      if (error === null)
        pending.response = encodeTransferResults(words, balances, anyOrder ? numbers : []);
    } catch (cause) {
      pending.error = cause;
    }
    if (anyOrder) this.#ahead.push(pending);
    pending.place?.leave(true);
  }

  /**
   * Returns false if all transfers of a bundle's part have results. Otherwise those that have are
   * answered, and the others begin again as a part of their own.
   */
  #answerSome(pending: Pending, words: Uint32Array): boolean {
    const { records, numbers, balances, cost } = pending;
    const stride = words.length / numbers.length;
    const isOpen = (i: number) => words[i * stride + ResultWord.status] === 0;
    if (!numbers.some((_, i) => isOpen(i))) return false;
    this.#waiting.delete(pending);
    this.#recordBytes -= records.byteLength;
    const all = [...numbers.keys()];
    const [open, finished] = [all.filter(isOpen), all.filter((i) => !isOpen(i))];
    const pick = (from: Uint32Array, size: number, some: readonly number[]) =>
      concat(some.map((i) => from.subarray(i * size, (i + 1) * size)));
    const partOf = (some: readonly number[]) => {
      const part = {
        records: pick(records, RECORD_WORDS, some),
        numbers: some.map((i) => numbers[i]!),
      };
      return this.#add(part, balances, true, Math.ceil((cost * some.length) / all.length));
    };
    this.#answered(partOf(finished), null, pick(words, stride, finished));
    pending.place?.leave(true);
    this.#enter([partOf(open)]);
    return true;
  }

  /** Nothing was begun of a part of a bundle for the sake of one transfer, which must fail alone. */
  #tryOneByOne(pending: Pending): void {
    const { records, numbers, balances, cost } = pending;
    this.#waiting.delete(pending);
    this.#recordBytes -= records.byteLength;
    const singles = numbers.map((number, i) => {
      const own = records.subarray(i * RECORD_WORDS, (i + 1) * RECORD_WORDS);
      return this.#add(
        { records: own, numbers: [number] },
        balances,
        true,
        Math.ceil(cost / numbers.length),
      );
    });
    pending.place?.leave(false);
    this.#enter(singles);
  }

  /** Nothing more is read meanwhile, so no message overtakes this one. */
  #whenAllowed(allowance: Allowance, transfers: number, enter: () => void): void {
    const go = () => {
      this.#leaveAllowance = null;
      enter();
      this.#regulate();
    };
    this.#leaveAllowance = () => allowance.forget(go);
    allowance.takeInTurn(transfers, go);
  }

  #refuse(error: EvenkeelError): void {
    this.#refusal ??= error;
    this.#leaveAllowance?.();
    this.#finishInput();
    for (const pending of this.#waiting) if (isUnbegun(pending)) pending.place?.leave(false);
  }

  #finishInput(): void {
    this.#inputEnded = true;
    this.#scheduleFlush();
  }

  /** Flushes after the current turn, in which the gateway may answer many messages. */
  #scheduleFlush(): void {
    if (this.#flushScheduled || this.#sending.length > 0 || this.#closed) return;
    this.#flushScheduled = true;
    process.nextTick(() => {
      this.#flushScheduled = false;
      this.#flush();
    });
  }

  #flush(): void {
    if (this.#closed || this.#sending.length > 0) return;
    const ready = this.#ahead.filter(({ error }) => error === null);
    const refused = this.#ahead.find(({ error }) => error !== null);
    this.#ahead = refused === undefined ? [] : [refused];
    for (const pending of ready) this.#waiting.delete(pending);
    for (const pending of this.#waiting) {
      if (pending.response === null) break;
      ready.push(pending);
      this.#waiting.delete(pending);
    }
    if (ready.length > 0) {
      if (this.#offersBundles && !this.#hasAnswered) this.#call.sendMetadata(TAKES_BUNDLES);
      this.#hasAnswered = true;
      this.#sending = ready;
      this.#call.write(joinMessages(ready.map(({ response }) => response!)), () => this.#sent());
      return;
    }
    const [head] = this.#waiting;
    if (this.#refusal !== null) this.#endRefused(this.#refusal);
    else if (refused !== undefined) this.#end(refused);
    else if (head === undefined) {
      if (this.#inputEnded) this.#end(null);
    } else if (head.error !== null) {
      this.#end(head);
    }
  }

  #sent(): void {
    if (this.#closed) return;
    for (const { records } of this.#sending) this.#recordBytes -= records.byteLength;
    this.#sending = [];
    this.#writes += 1;
    if (this.#writes % RENEW_EVERY === 0) this.#waiting = renewed(this.#waiting);
    this.#flush();
    this.#regulate();
  }

  #endRefused(first: EvenkeelError): void {
    const unanswered = [...this.#waiting];
    if (unanswered.some(({ handle, error }) => handle !== null && error === null)) return;
    const refused = unanswered.find(({ error }) => isRefusal(error));
    const { code, message } = isRefusal(refused?.error) ? refused.error : first;
    // Answers that must keep their order can't pass a refused message, though they are ready.
    const error = new EvenkeelError(code, message, { nothingDone: unanswered.every(isUnbegun) });
    if (refused !== undefined) this.#end({ ...refused, error });
    else {
      this.#abandon();
      this.#call.emit('error', toCallStatus(error));
    }
  }

  /** `failed` is the message that ends the stream, or null if all are answered. */
  #end(failed: Pending | null): void {
    this.#abandon();
    if (failed === null) {
      this.#call.end();
      return;
    }
    const [number] = failed.numbers;
    const callStatus = toReportedStatus(failed.error, this.#deps.report);
    // Clients of 0.1.0 find the message's number in the text alone.
    const named = { ...callStatus, details: `message ${number}: ${callStatus.details}` };
    this.#call.emit('error', withTrailer(named, Trailer.message, `${number}`));
  }

  /** Cancels all that is under way, for nobody will hear of its outcome. */
  #abandon(): void {
    if (this.#closed) return;
    this.#closed = true;
    this.#leaveAllowance?.();
    this.#deps.door.forget(this.#regulate);
    for (const { handle, place } of this.#waiting) {
      handle?.cancel();
      place?.leave(false);
    }
    this.#waiting.clear();
  }

  /** Reads on only while the stream is within its limits and the gateway has room. */
  readonly #regulate = (): void => {
    if (this.#closed) return;
    const unanswered = this.#waiting.size + this.#sending.length;
    const full = unanswered >= STREAM_REQUESTS_MAX || this.#recordBytes >= STREAM_RECORD_BYTES_MAX;
    const { door } = this.#deps;
    if (full || this.#leaveAllowance !== null) {
      this.#call.pause();
    } else if (door.waitingOf(this.#asker) >= STREAM_WAITING_MAX || !door.hasRoomFor(this.#asker)) {
      this.#call.pause();
      door.onRoom(this.#regulate);
    } else if (this.#call.isPaused()) {
      this.#call.resume();
    }
  };
}

/** True if the message has not reached the books, and never will once the stream is refused. */
function isUnbegun({ handle, response, error }: Pending): boolean {
  return isRefusal(error) || (handle === null && response === null && error === null);
}
