/**
 * A replica that lags behind the start of its leader's log gets the leader's books instead. This is
 * Raft's InstallSnapshot, but the snapshot message is only an offer and carries no data. Books may
 * be far larger than memory, so the receiver pulls them in a protocol of its own (`CopyKind` in
 * peers/messages.ts) while the leader goes on booking.
 *
 * The receiver says which rows it has, and builds new books beside those in force
 * (copy-receiver.ts). If it lacks many of the rows that never change, these come first, in parts,
 * and each part is kept: a copy that breaks off goes on from there, even from another leader or
 * after a restart. The rest comes from one state of the leader's books, and the leader keeps its
 * log from that index on for a while (copy-sender.ts). Chunks are numbered, chained by a CRC and
 * sent within a window. A server sends one copy and receives one at a time, which bounds the memory
 * and disk traffic.
 *
 * Consensus is given a snapshot to install only when the new books are whole, checked against the
 * leader's counts and sums, and durable. The group then announces them in the log and flushes, one
 * rename puts them in force, and the log begins anew behind them (replication/group.ts).
 *
 * That order lets a start judge what it finds (start-log.ts). Books may be ahead of their log only
 * if the log has announced them, or is known to have lost entries. Any other mismatch means that
 * files were put back from an older copy. The server may then have forgotten votes and
 * acknowledgements, so it refuses to start.
 *
 * The server passes offers and copy messages to `Copies`, ticks it, and tells it of each replica
 * that is opened or closed for good.
 */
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
