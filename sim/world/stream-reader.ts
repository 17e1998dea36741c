import type { Asker } from '../../server/core/gateway/admission.ts';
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
  readonly #asker: Asker;
  readonly #door: AdmissionQueue;
  /** Defers a function to a later round of the server's event loop. */
  readonly #later: (run: () => void) => void;
  #unread: (() => void)[] = [];
  #willRead = false;

  constructor(peer: string, queue: AdmissionQueue, later: (run: () => void) => void) {
    this.#asker = { caller: peer, connection: peer };
    this.#door = queue;
    this.#later = later;
  }

  /** Queues an arrived message. `read` is called once the admission queue has capacity for it. */
  come(read: () => void): void {
    this.#unread.push(read);
    if (!this.#willRead) this.#read();
  }

  /** Reports that a waiting request was admitted, so that more of the stream may be read. */
  begun(): void {
    if (this.#willRead || this.#unread.length === 0) return;
    this.#willRead = true;
    this.#later(() => this.#read());
  }

  #read(): void {
    this.#willRead = false;
    let count = 0;
    while (count < this.#unread.length && this.#hasRoom) {
      this.#unread[count]!();
      count += 1;
    }
    this.#unread.splice(0, count);
    if (!this.#door.hasRoomFor(this.#asker)) this.#door.onRoom(this.#readOn);
  }

  readonly #readOn = (): void => this.begun();

  get #hasRoom(): boolean {
    return this.#door.hasRoomFor(this.#asker) && this.#door.waitingOf(this.#asker) < WAITING_MAX;
  }
}
