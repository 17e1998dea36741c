import type { Asker } from '../../server/core/gateway/admission.ts';
import type { AdmissionQueue } from '../../server/core/gateway/admission-queues.ts';

/**
 * This many messages of one stream may wait for their turn, as by STREAM_WAITING_MAX of
 * server/api/services.
 */
const WAITING_MAX = 256;

/**
 * A client's stream is read no further than its turns allow, as by SubmitStream in
 * server/api/services.
 */
export class StreamReader {
  readonly #asker: Asker;
  readonly #door: AdmissionQueue;
  /** The function runs in a later round. */
  readonly #later: (run: () => void) => void;
  #unread: (() => void)[] = [];
  #willRead = false;

  constructor(peer: string, queue: AdmissionQueue, later: (run: () => void) => void) {
    this.#asker = { caller: peer, connection: peer };
    this.#door = queue;
    this.#later = later;
  }

  /** `read` is called in its turn. */
  come(read: () => void): void {
    this.#unread.push(read);
    if (!this.#willRead) this.#read();
  }

  /** One message that waited has begun. */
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
