import pino from 'pino';
import type { LogLine } from '../../core/log-line.ts';
import { shortText } from './plain-text.ts';

/**
 * Maximum length of a logged string, which may quote a caller's input. JSON escaping handles
 * control characters.
 */
const TEXT_CHARS_MAX = 8_192;

/**
 * Creates a logger that writes JSON lines to stderr, each with the server's name. Writes are
 * synchronous, so that the last lines before an exit are not lost.
 */
export function createLogger(server: string): LogLine {
  const logger = pino(
    { base: { server }, timestamp: pino.stdTimeFunctions.isoTime },
    // If stderr is a file on a full disk, the lines stay buffered until a later one can be written.
    pino.destination({ dest: 2, sync: true }).on('error', () => {}),
  );
  return (level, text, fields = {}) => {
    const shown = Object.entries(fields).map(([name, value]) => [
      name,
      typeof value === 'string' ? shortText(value, TEXT_CHARS_MAX) : value,
    ]);
    logger[level](Object.fromEntries(shown), shortText(text, TEXT_CHARS_MAX));
  };
}
