import type { TargetPosition } from './target.ts';

/** One unit's feed position as JSON stores it: the cursor in base64, the timestamp in decimal. */
export interface StoredPosition {
  readonly unit: number;
  readonly cursor: string;
  readonly timestamp: string;
}

export function encodePositions(positions: ReadonlyMap<number, TargetPosition>): StoredPosition[] {
  return [...positions].map(([unit, { cursor, timestamp }]) => ({
    unit,
    cursor: Buffer.from(cursor).toString('base64'),
    timestamp: `${timestamp}`,
  }));
}

export function decodePositions(stored: readonly StoredPosition[]): Map<number, TargetPosition> {
  return new Map(
    stored.map(({ unit, cursor, timestamp }) => [
      unit,
      { cursor: Uint8Array.from(Buffer.from(cursor, 'base64')), timestamp: BigInt(timestamp) },
    ]),
  );
}
