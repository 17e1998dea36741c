import type { Requester } from '../../server/core/gateway/admission.ts';
import type { AdmissionQueue } from '../../server/core/gateway/admission-queues.ts';

/**
 * Maximum number of one stream's requests that may wait for admission. It mirrors
 * `STREAM_WAITING_MAX` in server/api/services.
 */
const WAITING_MAX = 256;

/**
 * Applies backpressure to a simulated client's request stream: it reads only while the admission
 * queue has capacity, like `SubmitStream` in server/api/services.
 */
export class StreamReader {
  readonly #caller: Requester;
  readonly #queue: AdmissionQueue;
  /** Defers a function to a later round of the server's event loop. */
  readonly #later: (run: () => void) => void;
  #unread: (() => void)[] = [];
  #willRead = false;

  constructor(peer: string, queue: AdmissionQueue, later: (run: () => void) => void) {
    this.#caller = { caller: peer, connection: peer };
    this.#queue = queue;
    this.#later = later;
  }

  /** Queues an arrived message. `read` is called once the admission queue has capacity for it. */
  push(read: () => void): void {
    this.#unread.push(read);
    if (!this.#willRead) this.#read();
  }

  /** Reports that a waiting request was admitted, so that more of the stream may be read. */
  admitted(): void {
    if (this.#willRead || this.#unread.length === 0) return;
    this.#willRead = true;
    this.#later(() => this.#read());
  }

  #read(): void {
    this.#willRead = false;
    let count = 0;
    while (count < this.#unread.length && this.#hasCapacity) {
      this.#unread[count]!();
      count += 1;
    }
    this.#unread.splice(0, count);
    if (!this.#queue.hasCapacityFor(this.#caller)) this.#queue.onCapacity(this.#resume);
  }

  readonly #resume = (): void => this.admitted();

  get #hasCapacity(): boolean {
    return (
      this.#queue.hasCapacityFor(this.#caller) && this.#queue.waitingOf(this.#caller) < WAITING_MAX
    );
  }
}
