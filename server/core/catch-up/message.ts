import type { SnapshotMessage } from '../peers/messages.ts';

/**
 * Identifies one session of a Raft snapshot download, which carries one batch of rows: the shard
 * (`unit`), and a random session id that the receiver chooses.
 */
export type SnapshotKey = { readonly unit: number; readonly id: number };

const EMPTY = { kind: 0, sequence: 0, table: 0, crc: 0, body: new Uint8Array(0) };

/** Returns a message of a snapshot transfer. Fields that `fields` omits are 0 or empty. */
export function messageOf(
  { unit, id }: SnapshotKey,
  fields: Partial<SnapshotMessage>,
): SnapshotMessage {
  return { type: 'copy', unit, session: id, ...EMPTY, ...fields };
}
