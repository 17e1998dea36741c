import { z } from 'zod';
import { parseOrNull } from '../../../server/system/files/atomic-file.ts';
import { FeedError, refuseForm } from '../error.ts';
import { decodePositions, encodePositions } from '../positions.ts';
import type { FeedSource, TargetPosition } from '../target.ts';
import { FORMATS, type MessageFormat } from './address.ts';

/** Key of every state message in the cursor topic, so that log compaction keeps only the latest. */
export const CURSORS_KEY = 'evenkeel-feed';
/**
 * Format version of the stored cursors and messages. Raise it for any change other than an
 * addition.
 */
const VERSION = 1;
/**
 * Format version of a topic whose events include remittance information (notes), which can later be
 * erased. Older releases would not pass on those erasures, so this version makes them refuse the
 * topic.
 */
const VERSION_NOTES = 2;

/**
 * The state that a Kafka feed needs to resume. Each of its transactions ends by writing this state
 * to the cursor topic.
 */
export interface KafkaFeedState extends Pick<FeedSource, 'clusterId' | 'feedName' | 'notes'> {
  /**
   * Random id of the feed process that wrote this state. An earlier process that sees another id
   * knows that it is superseded.
   */
  readonly writerId: string;
  readonly format: MessageFormat;
  readonly topicId: string;
  readonly partitions: number;
  /**
   * The feed's start time, in ns since 1970. A unit that has no entry in `positions` yet is read
   * from after this time.
   */
  readonly after: bigint;
  readonly positions: ReadonlyMap<number, TargetPosition>;
}

const Versioned = z.object({ version: z.number() });
const Time = z.string().regex(/^\d+$/);
const Stored = z.object({
  clusterId: z.string(),
  feedName: z.string(),
  writerId: z.string(),
  format: z.enum(FORMATS),
  topicId: z.string(),
  partitions: z.int().positive(),
  after: Time.transform(BigInt),
  positions: z.array(z.object({ unit: z.int().positive(), cursor: z.base64(), timestamp: Time })),
});

export function encodeCursors({ notes, ...cursors }: KafkaFeedState): Buffer {
  const version = notes === true ? VERSION_NOTES : VERSION;
  const positions = encodePositions(cursors.positions);
  return Buffer.from(JSON.stringify({ version, ...cursors, after: `${cursors.after}`, positions }));
}

export function decodeCursors(
  { key, value }: { readonly key: Buffer | null; readonly value: Buffer | null },
  cursorTopic: string,
): KafkaFeedState {
  const json = key?.toString() === CURSORS_KEY ? (value?.toString() ?? '') : '';
  const version = parseOrNull(Versioned, json)?.version;
  if (version !== undefined && version !== VERSION && version !== VERSION_NOTES) {
    throw new FeedError(
      'other_release',
      `the cursors in ${cursorTopic} have version ${version}, and this release knows ${VERSION_NOTES}. ` +
        'Run the release that wrote them, or name another topic',
    );
  }
  const stored = version === undefined ? null : parseOrNull(Stored, json);
  if (stored === null) {
    refuseForm(`the last message in ${cursorTopic} holds no cursors of a feed. Name another topic`);
  }
  return {
    ...stored,
    positions: decodePositions(stored.positions),
    ...(version === VERSION_NOTES && { notes: true }),
  };
}
