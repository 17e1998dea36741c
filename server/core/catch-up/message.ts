import type { SnapshotMessage } from '../peers/messages.ts';

/** Identifies the transfer of one part of a snapshot: its unit and session id. */
export type SnapshotKey = { readonly unit: number; readonly id: number };

const EMPTY = { kind: 0, sequence: 0, table: 0, crc: 0, body: new Uint8Array(0) };

/** Returns a message of a snapshot transfer. Fields that `fields` omits are 0 or empty. */
export function messageOf(
  { unit, id }: SnapshotKey,
  fields: Partial<SnapshotMessage>,
): SnapshotMessage {
  return { type: 'copy', unit, session: id, ...EMPTY, ...fields };
}
