// The line format of the access log, which docs/reference/storage-formats.md specifies.

import { hash } from 'node:crypto';
import { z } from 'zod';
import { parseOrNull } from '../../system/files/atomic-file.ts';

export const ACCESS_LOG_FOLDER = 'access-log';
export const NEWLINE = 0x0a;

/**
 * The hash chains that contain a server's own records. Refusals have a separate chain, because
 * anybody can cause them and a flood must not displace the logged calls.
 */
export const RECORD_CHAINS = ['calls', 'refusals'] as const;
export type RecordChain = (typeof RECORD_CHAINS)[number];
/**
 * A hash chain's folder. The `noted-` chains contain the heads that this server has seen of its
 * peers' chains.
 */
export type ChainName = RecordChain | `noted-${RecordChain}`;

const sha256 = z.string().regex(/^[0-9a-f]{64}$/);

export const headSchema = z.object({ line: z.int().min(0), hash: sha256 });
/** The number and hash of a hash chain's newest line. The hash commits to all earlier lines. */
export type ChainHead = z.output<typeof headSchema>;
export const EMPTY_HEAD: ChainHead = { line: 0, hash: '0'.repeat(64) };

export const linkSchema = z.object({
  line: z.int().min(1),
  time: z.iso.datetime({ precision: 3 }),
  previous: sha256,
});
export type ChainLink = z.output<typeof linkSchema>;

export const recordSchema = linkSchema.extend({
  who: z.string(),
  from: z.string(),
  call: z.string(),
  detail: z.string(),
  outcome: z.string(),
  count: z.int().min(1),
});
export type RecordLine = z.output<typeof recordSchema>;

export const witnessSchema = linkSchema.extend({ server: z.int().min(1), head: headSchema });
export type WitnessLine = z.output<typeof witnessSchema>;

/**
 * An access-log record before it is appended, when it gets its line number and the previous line's
 * hash.
 */
export type RecordEntry = Omit<RecordLine, 'line' | 'previous'>;
export type ChainEntry = RecordEntry | Omit<WitnessLine, 'line' | 'previous'>;

/**
 * Encodes the entries as hash-chained lines that follow `head`. Returns their bytes and the new
 * head.
 */
export function encodeLines(
  head: ChainHead,
  entries: readonly ChainEntry[],
): { bytes: Buffer; head: ChainHead } {
  let newest = head;
  let lines = '';
  for (const entry of entries) {
    const line = newest.line + 1;
    const text = escaped(JSON.stringify({ line, ...entry, previous: newest.hash }));
    newest = { line, hash: lineHash(text) };
    lines += `${text}\n`;
  }
  return { bytes: Buffer.from(lines), head: newest };
}

/** Parses one JSON line, or returns null if it is corrupt or doesn't fit the schema. */
export function parseLine<Line>(schema: z.ZodType<Line>, bytes: Buffer): Line | null {
  return parseOrNull(schema, bytes.toString());
}

export function lineHash(line: Buffer | string): string {
  return hash('sha256', line);
}

/** Yields each line without its newline. */
export function* splitLines(bytes: Buffer): Generator<Buffer> {
  for (let start = 0; start < bytes.length;) {
    const newline = bytes.indexOf(NEWLINE, start);
    const end = newline === -1 ? bytes.length : newline;
    yield bytes.subarray(start, end);
    start = end + 1;
  }
}

/**
 * Escapes, as JSON does, terminal control characters, line separators, bidirectional overrides and
 * invisible characters. JSON.stringify leaves most of them unescaped.
 */
export function escaped(text: string): string {
  return text.replace(/[\p{Cc}\p{Cf}\p{Zl}\p{Zp}\p{DI}]/gu, (character) =>
    character.replace(/./gs, (unit) => `\\u${unit.charCodeAt(0).toString(16).padStart(4, '0')}`),
  );
}
