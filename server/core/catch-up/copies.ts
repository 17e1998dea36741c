import type { ServerId, Snapshot } from '../../../consensus/types.ts';
import type { CopyMessage } from '../peers/messages.ts';
import { CopyReceiver, type ReceiverOptions } from './copy-receiver.ts';
import { CopySender, isForSender, type SenderOptions, type SendingUnit } from './copy-sender.ts';
import type { ReceivingUnit } from './incoming-copy.ts';

/**
 * All copies of books: those that this server sends to others, and those that it receives for
 * replicas which lag too far.
 */
export class Copies {
  readonly #sender: CopySender;
  readonly #receiver: CopyReceiver;

  constructor(options: SenderOptions & ReceiverOptions) {
    this.#sender = new CopySender(options);
    this.#receiver = new CopyReceiver(options);
  }

  /** Call this for each replica that is opened: it may go on with a copy that broke off. */
  opened(unit: ReceivingUnit & SendingUnit): void {
    this.#receiver.opened(unit);
  }

  /** Call this before a replica is closed for good. */
  forget(unit: ReceivingUnit): void {
    this.#receiver.forget(unit);
    this.#sender.tick();
  }

  /** A leader offers a newer state, whose books must be copied first. */
  offered(unit: ReceivingUnit, offer: Snapshot): void {
    this.#receiver.offered(offer.from, unit, offer);
  }

  /**
   * The log must keep the entries after this index, because a copy goes on from there; null if none
   * does.
   */
  pinnedAt(unit: number): number | null {
    return this.#sender.pinnedAt(unit);
  }

  receive(from: ServerId, message: CopyMessage): void {
    if (isForSender(message.kind)) this.#sender.receive(from, message);
    else this.#receiver.receive(from, message);
  }

  tick(): void {
    this.#sender.tick();
    this.#receiver.tick();
  }

  stop(): void {
    this.#receiver.stop();
    this.#sender.stop();
  }
}
