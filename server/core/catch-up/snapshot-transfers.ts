/**
 * Raft's InstallSnapshot for a unit's books, as a resumable, receiver-driven transfer. README.md in
 * this folder explains the protocol.
 */

import type { ServerId, Snapshot } from '../../../consensus/types.ts';
import { REPLICA_DIFFERS } from '../books/corruption.ts';
import type { SnapshotMessage } from '../peers/messages.ts';
import type { SnapshotProgress } from './incoming-snapshot.ts';
import type { ReceivingUnit } from './receiving-unit.ts';
import { SnapshotReceiver, type SnapshotReceiverOptions } from './snapshot-receiver.ts';
import {
  isForSender,
  type SendingUnit,
  SnapshotSender,
  type SnapshotSenderOptions,
} from './snapshot-sender.ts';

/**
 * All snapshot transfers of a server, outgoing and incoming. The server passes it leaders'
 * InstallSnapshot offers and snapshot messages, ticks it, and reports each replica that is opened
 * or deleted.
 */
export class SnapshotTransfers {
  readonly #sender: SnapshotSender;
  readonly #receiver: SnapshotReceiver;

  constructor(options: SnapshotSenderOptions & SnapshotReceiverOptions) {
    this.#receiver = new SnapshotReceiver(options);
    this.#sender = new SnapshotSender({
      ...options,
      unit: (unit) => {
        const replica = options.unit(unit);
        const isIntact = replica?.books.corruption === null && !this.#receiver.isReceiving(unit);
        // A leader with corrupt books may still send: only it can supply the final part, which may
        // not touch the corrupt data.
        return (isIntact ||
          (replica?.leads && !replica.books.corruption?.startsWith(REPLICA_DIFFERS))) &&
          !replica.isInstalling
          ? replica
          : undefined;
      },
    });
  }

  /** Registers a replica that has been opened, which may resume an interrupted snapshot. */
  opened(unit: ReceivingUnit & SendingUnit): void {
    this.#receiver.opened(unit);
  }

  /** Ends all snapshot transfers of a replica. Call it before the replica is deleted. */
  forget(unit: ReceivingUnit): void {
    this.#receiver.forget(unit);
    this.#sender.forget(unit.unit);
  }

  /**
   * Handles a leader's InstallSnapshot message, which carries no data but tells the replica to
   * fetch a snapshot.
   */
  offered(unit: ReceivingUnit, offer: Snapshot): void {
    this.#receiver.offered(unit, offer);
    if (this.#receiver.isReceiving(unit.unit)) this.#sender.forget(unit.unit);
  }

  /**
   * Whether this server must give up leadership, so that it can replace a corrupt database with a
   * snapshot from the next leader.
   */
  get mustFollow(): boolean {
    return this.#receiver.mustFollow;
  }

  progressOf(unit: number): SnapshotProgress | null {
    return this.#receiver.progressOf(unit);
  }

  /**
   * Returns the index after which the log must keep all entries for a snapshot's receiver, or null.
   */
  pinnedAt(unit: number): number | null {
    return this.#sender.pinnedAt(unit);
  }

  receive(from: ServerId, message: SnapshotMessage): void {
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
