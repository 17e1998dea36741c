// The lines of the access log, as docs/reference/storage-formats.md describes them.
import { hash } from 'node:crypto';
import { z } from 'zod';

export const ACCESS_LOG_FOLDER = 'access-log';
export const NEWLINE = 0x0a;

/** Anybody can cause refusals. In a chain of their own they can't push out anything else. */
export const RECORD_CHAINS = ['calls', 'refusals'] as const;
export type RecordChain = (typeof RECORD_CHAINS)[number];
export type ChainName = RecordChain | `noted-${RecordChain}`;

const sha256 = z.string().regex(/^[0-9a-f]{64}$/);

export const headSchema = z.object({ line: z.int().min(0), hash: sha256 });
/** The newest line of a chain. Its hash stands for all lines up to it. */
export type Head = z.output<typeof headSchema>;
export const EMPTY_HEAD: Head = { line: 0, hash: '0'.repeat(64) };

export const linkSchema = z.object({
  line: z.int().min(1),
  time: z.iso.datetime({ precision: 3 }),
  previous: sha256,
});
export type Link = z.output<typeof linkSchema>;

export const recordSchema = linkSchema.extend({
  who: z.string(),
  from: z.string(),
  call: z.string(),
  detail: z.string(),
  outcome: z.string(),
  count: z.int().min(1),
});
export type RecordLine = z.output<typeof recordSchema>;

export const noteSchema = linkSchema.extend({ server: z.int().min(1), head: headSchema });
export type NoteLine = z.output<typeof noteSchema>;

/** An entry becomes a line when it gets its place in a chain. */
export type RecordEntry = Omit<RecordLine, 'line' | 'previous'>;
export type Entry = RecordEntry | Omit<NoteLine, 'line' | 'previous'>;

/** Gives the lines that follow `head`, and the head after them. */
export function encodeLines(head: Head, entries: readonly Entry[]): { bytes: Buffer; head: Head } {
  let newest = head;
  let lines = '';
  for (const entry of entries) {
    const line = newest.line + 1;
    const text = visible(JSON.stringify({ line, ...entry, previous: newest.hash }));
    newest = { line, hash: hashOf(text) };
    lines += `${text}\n`;
  }
  return { bytes: Buffer.from(lines), head: newest };
}

/** Gives null for a line that is damaged. */
export function parseLine<Line>(schema: z.ZodType<Line>, bytes: Buffer): Line | null {
  try {
    return schema.parse(JSON.parse(bytes.toString()));
  } catch {
    return null;
  }
}

export function hashOf(line: Buffer | string): string {
  return hash('sha256', line);
}

/** Yields each line without its newline. */
export function* splitLines(bytes: Buffer): Generator<Buffer> {
  for (let start = 0; start < bytes.length; ) {
    const newline = bytes.indexOf(NEWLINE, start);
    const end = newline === -1 ? bytes.length : newline;
    yield bytes.subarray(start, end);
    start = end + 1;
  }
}

/**
 * Escapes, as JSON does, the characters that steer a terminal, end a line, turn the direction of
 * writing or can't be seen. JSON.stringify leaves most of them as they are.
 */
export function visible(text: string): string {
  return text.replace(/[\p{Cc}\p{Cf}\p{Zl}\p{Zp}\p{DI}]/gu, (character) =>
    character.replace(/./gs, (unit) => `\\u${unit.charCodeAt(0).toString(16).padStart(4, '0')}`),
  );
}
