import { z } from 'zod';
import { FeedError } from '../error.ts';
import type { Position } from '../target.ts';
import { FORMATS, type Format } from './address.ts';

/** Every message of a topic for cursors has this key, so that compaction keeps the last one. */
export const CURSORS_KEY = 'evenkeel-feed';
/** A release that changes the form of cursors or messages, other than by adding, raises this. */
const VERSION = 1;
/** The topic has notes. Releases that would miss their erasures refuse this version. */
const VERSION_NOTES = 2;

/** All that a feed must know to go on. Each of its transactions ends with one such message. */
export interface Cursors {
  readonly clusterId: string;
  readonly feedName: string;
  /** Each start of the feed draws a new id, by which an earlier feed sees that it must end. */
  readonly writerId: string;
  readonly format: Format;
  readonly notes?: boolean;
  readonly topicId: string;
  readonly partitions: number;
  /** A unit without a position begins after this time. */
  readonly after: bigint;
  readonly positions: ReadonlyMap<number, Position>;
}

const Versioned = z.object({ version: z.number() });
const Time = z.string().regex(/^\d+$/).transform(BigInt);
const Stored = z.object({
  clusterId: z.string(),
  feedName: z.string(),
  writerId: z.string(),
  format: z.enum(FORMATS),
  topicId: z.string(),
  partitions: z.int().positive(),
  after: Time,
  positions: z.array(z.object({ unit: z.int().positive(), cursor: z.base64(), timestamp: Time })),
});

export function encodeCursors({ notes, ...cursors }: Cursors): Buffer {
  const version = notes === true ? VERSION_NOTES : VERSION;
  const positions = [...cursors.positions].map(([unit, { cursor, timestamp }]) => ({
    unit,
    cursor: Buffer.from(cursor).toString('base64'),
    timestamp: `${timestamp}`,
  }));
  return Buffer.from(JSON.stringify({ version, ...cursors, after: `${cursors.after}`, positions }));
}

export function decodeCursors(
  { key, value }: { readonly key: Buffer | null; readonly value: Buffer | null },
  cursorTopic: string,
): Cursors {
  const json = key?.toString() === CURSORS_KEY ? parsed(value) : null;
  const version = Versioned.safeParse(json).data?.version;
  if (version !== undefined && version !== VERSION && version !== VERSION_NOTES) {
    throw new FeedError(
      'other_release',
      `the cursors in ${cursorTopic} have version ${version}, and this release knows ${VERSION_NOTES}. ` +
        'Run the release that wrote them, or name another topic',
    );
  }
  const stored = version === undefined ? undefined : Stored.safeParse(json).data;
  if (stored === undefined) {
    throw new FeedError(
      'other_form',
      `the last message in ${cursorTopic} holds no cursors of a feed. Name another topic`,
    );
  }
  const positions = stored.positions.map(({ unit, cursor, timestamp }): [number, Position] => [
    unit,
    { cursor: Uint8Array.from(Buffer.from(cursor, 'base64')), timestamp },
  ]);
  return {
    ...stored,
    positions: new Map(positions),
    ...(version === VERSION_NOTES && { notes: true }),
  };
}

function parsed(value: Buffer | null): unknown {
  try {
    return JSON.parse(value?.toString() ?? '');
  } catch {
    return null;
  }
}
