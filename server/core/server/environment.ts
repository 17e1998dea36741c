import type { ServerId } from '../../../consensus/types.ts';
import type { ArbiterHost } from '../arbiter/records.ts';
import type { Disk } from '../disk.ts';
import type { PeerMessage } from '../peers/messages.ts';
import type { UnitEnvironment } from '../unit/environment.ts';

/**
 * Everything that a server gets from outside. The simulator provides the same things, made of data.
 */
export interface Environment extends UnitEnvironment {
  readonly disk: Disk;
  /** This is used only while the layout has an arbiter. Without it a server never reads one. */
  readonly arbiter?: ArbiterHost;
  hasBooks(unit: number): boolean;
  /**
   * Deletes all that this server keeps of the unit beside its log, half-built books too, and calls
   * `done` later, when that is durable. The books must be closed, or not opened by this process.
   */
  removeBooks(unit: number, done: (error: Error | null) => void): void;
  /** Draws a u32 from a stream of the server's own. */
  readonly random: () => number;
  /** Draws words that nobody can predict, for the nonces of notes. */
  readonly randomWords: (count: number) => Uint32Array;
  /** Each process of this server has another epoch. */
  readonly epoch: number;
  /**
   * Queues a message to another server. The message may be lost, late or doubled, but never
   * changed.
   */
  send(to: ServerId, message: PeerMessage): void;
  /** What was sent so far may leave now. Otherwise it leaves at the end of the turn. */
  transmit?(): void;
}
