import { crc32 } from 'node:zlib';
import { FeedError, refuseForm } from '../error.ts';
import { decodePositions, encodePositions, type StoredPosition } from '../positions.ts';
import type { FeedSource, TargetPosition } from '../target.ts';

/**
 * Format version of the journal records, folders and columns. Raise it when any of them changes.
 */
const FORMAT = 1;
/**
 * Format version of a feed whose files include remittance information (notes), which can later be
 * erased. Older releases would not pass on those erasures, so this version makes them refuse the
 * folder.
 */
const FORMAT_NOTES = 2;

export function formatOf({ notes }: Pick<FeedSource, 'notes'>): number {
  return notes === true ? FORMAT_NOTES : FORMAT;
}

/** A finished Parquet file, with its path relative to the feed's folder. */
export interface DataFile {
  readonly path: string;
  readonly bytes: Uint8Array;
}

/**
 * One record of a Parquet feed's journal: the files to publish, and the positions that the feed has
 * reached once they are published.
 */
export interface JournalRecord extends Pick<FeedSource, 'clusterId' | 'after' | 'notes'> {
  /** Random id of this opening of the target, so that no two writers produce identical records. */
  readonly writer: string;
  readonly positions: ReadonlyMap<number, TargetPosition>;
  readonly files: readonly DataFile[];
}

interface RecordHeader {
  readonly clusterId: string;
  readonly after: string;
  readonly writer: string;
  readonly positions: readonly StoredPosition[];
  readonly files: readonly { path: string; length: number }[];
}

/**
 * Matches a journal record's first line: format version and CRC-32. Every release must keep the
 * prefix up to the version, whatever follows it.
 */
const FIRST_LINE = /^evenkeel-feed (\d+)\b(?: ([\da-f]+)\n)?/;

/**
 * Serializes a journal record: a line with format version and CRC-32, a line of JSON, and then the
 * bytes of its files.
 */
export function encodeRecord(record: JournalRecord): Buffer {
  const { clusterId, after, writer, positions, files } = record;
  const header: RecordHeader = {
    clusterId,
    after: `${after}`,
    writer,
    positions: encodePositions(positions),
    files: files.map(({ path, bytes }) => ({ path, length: bytes.length })),
  };
  const parts = [Buffer.from(`${JSON.stringify(header)}\n`), ...files.map(({ bytes }) => bytes)];
  const check = parts.reduce((sum, part) => crc32(part, sum), 0).toString(16);
  return Buffer.concat([Buffer.from(`evenkeel-feed ${formatOf(record)} ${check}\n`), ...parts]);
}

/**
 * Parses a journal record, and verifies its format version and checksum. `name` identifies the
 * record in error messages.
 */
export function decodeJournalRecord(bytes: Buffer, name: string): JournalRecord {
  const [line = '', format, check = ''] = FIRST_LINE.exec(bytes.toString('latin1', 0, 64)) ?? [];
  const notes = format === `${FORMAT_NOTES}`;
  if (format !== undefined && format !== `${FORMAT}` && !notes) {
    const text = `${name} has format ${format}, and this release knows ${FORMAT_NOTES}`;
    throw new FeedError('other_release', `${text}: run the feed of the release that wrote it`);
  }
  const rest = bytes.subarray(line.length);
  if (Number.parseInt(check, 16) !== crc32(rest)) {
    const text = `${name} is damaged, or is not a feed's record`;
    refuseForm(`${text}: feed into another folder, or give another --name`);
  }
  let end = rest.indexOf('\n') + 1;
  const { clusterId, after, writer, positions, files }: RecordHeader = JSON.parse(
    rest.toString('utf8', 0, end),
  );
  return {
    clusterId,
    after: BigInt(after),
    writer,
    ...(notes && { notes }),
    positions: decodePositions(positions),
    files: files.map(({ path, length }) => {
      end += length;
      return { path, bytes: rest.subarray(end - length, end) };
    }),
  };
}
