import type { ServerId } from '../../../consensus/types.ts';
import type { ArbiterHost } from '../arbiter/records.ts';
import type { Disk } from '../disk.ts';
import type { HistoryStore } from '../history/history-guard.ts';
import type { PeerMessage } from '../peers/messages.ts';
import type { UnitEnvironment } from '../unit/environment.ts';

/**
 * Everything that the host injects into a server: disk, databases, clock, network and randomness.
 * The simulator provides deterministic versions.
 */
export interface Environment extends UnitEnvironment {
  readonly disk: Disk;
  /**
   * Access to the object-storage bucket that decides which of two cities may continue alone when
   * they lose contact. It is used only if the cluster has such a tie-breaker configured. If this is
   * absent, the server never reads one.
   */
  readonly arbiter?: ArbiterHost;
  /**
   * Storage for what the server knows of its own starts and of its peers' logs. Without it, both
   * are forgotten when the process ends.
   */
  readonly histories?: HistoryStore;
  hasBooks(unit: number): boolean;
  /**
   * Deletes all the unit's files on this server except the log, including a partly received
   * snapshot. `done` is called asynchronously once that is durable. The unit's database must not be
   * open.
   */
  removeBooks(unit: number, done: (error: Error | null) => void): void;
  /** Returns a random u32 from this server's own stream. */
  readonly random: () => number;
  /**
   * Returns `count` cryptographically secure random 32-bit words, for the nonces in transfers'
   * remittance information.
   */
  readonly randomWords: (count: number) => Uint32Array;
  /** Identifies this process of the server, and differs after each restart. */
  readonly epoch: number;
  /**
   * Queues a message to another server. It may be lost, delayed or duplicated, but never altered.
   */
  send(to: ServerId, message: PeerMessage): void;
  /** Transmits the queued messages now, instead of at the end of the event-loop iteration. */
  transmit?(): void;
}
