/**
 * A replica that lags behind the start of its leader's log gets a copy of the books instead. This is
 * Raft's InstallSnapshot, but the snapshot message is only an offer and carries no data. Books may
 * be far larger than memory, so the receiver pulls them in a protocol of its own (`SnapshotKind` in
 * peers/messages.ts) while the leader goes on booking.
 *
 * The receiver says which rows it has, and builds new books beside those in force
 * (incoming-snapshot.ts). If it lacks many of the rows that never change, these come first, in parts,
 * from the nearest replica (sources.ts). Each part is kept: a copy that breaks off goes on from there,
 * even from another source or after a restart. Transfers come in the blocks in which they are stored.
 * A new replica does not index them, but gets the sorted runs of its source with its last such part.
 * The rest comes from one state of the leader's books, and the leader keeps its log from that index
 * on for a while (snapshot-sender.ts). Chunks are numbered, chained by a CRC and sent within a window. A
 * server sends and receives a few copies at a time, within a limit of bytes a second.
 *
 * Consensus is given a snapshot to install only when the new books are whole, checked against the
 * leader's counts and sums, and durable. The group then announces them in the log and flushes, one
 * rename puts them in force, and the log begins anew behind them (replication/group.ts).
 *
 * That order lets a start judge what it finds (start-log.ts). Books may be ahead of their log only
 * if the log has announced them, or is known to have lost entries. Otherwise the log was put back
 * from an older copy. The server may then have forgotten votes and acknowledgements, so it refuses
 * to start. Books that end before the log begins count as corrupt.
 *
 * Books that are found corrupt are repaired by the same copy, while the replica goes on voting. Only
 * its machine pauses for the last cut, for which it gives the lead away. Its log has the entries up to that state, so consensus needs
 * no snapshot: the group passes over them, and the rename follows. Nothing is deleted before.
 *
 * The server passes offers and copy messages to `SnapshotTransfers`, ticks it, and tells it of each replica
 * that is opened or closed for good.
 */

import type { ServerId, Snapshot } from '../../../consensus/types.ts';
import { DIFFERS } from '../books/corruption.ts';
import type { SnapshotMessage } from '../peers/messages.ts';
import type { SnapshotProgress } from './incoming-snapshot.ts';
import type { ReceivingUnit } from './receiving-unit.ts';
import { type ReceiverOptions, SnapshotReceiver } from './snapshot-receiver.ts';
import {
  isForSender,
  type SenderOptions,
  type SendingUnit,
  SnapshotSender,
} from './snapshot-sender.ts';

/**
 * All copies of books: those that this server sends to others, and those that it receives for
 * replicas which lag too far.
 */
export class SnapshotTransfers {
  readonly #sender: SnapshotSender;
  readonly #receiver: SnapshotReceiver;

  constructor(options: SenderOptions & ReceiverOptions) {
    this.#receiver = new SnapshotReceiver(options);
    this.#sender = new SnapshotSender({
      ...options,
      unit: (unit) => {
        const replica = options.unit(unit);
        const isSound = replica?.books.corruption === null && !this.#receiver.isCopying(unit);
        // The last cut can come from nobody but the leader, and may not meet what is corrupt there.
        return (isSound || (replica?.leads && !replica.books.corruption?.startsWith(DIFFERS))) &&
          !replica.isInstalling
          ? replica
          : undefined;
      },
    });
  }

  /** Call this for each replica that is opened: it may go on with a copy that broke off. */
  opened(unit: ReceivingUnit & SendingUnit): void {
    this.#receiver.opened(unit);
  }

  /** Call this before a replica is closed for good. */
  forget(unit: ReceivingUnit): void {
    this.#receiver.forget(unit);
    this.#sender.forget(unit.unit);
  }

  /** A leader offers a newer state, whose books must be copied first. */
  offered(unit: ReceivingUnit, offer: Snapshot): void {
    this.#receiver.offered(unit, offer);
    if (this.#receiver.isCopying(unit.unit)) this.#sender.forget(unit.unit);
  }

  /** True while a repair needs this server not to lead. */
  get mustFollow(): boolean {
    return this.#receiver.mustFollow;
  }

  progressOf(unit: number): SnapshotProgress | null {
    return this.#receiver.progressOf(unit);
  }

  /**
   * The log must keep the entries after this index, because a copy goes on from there; null if none
   * does.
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
