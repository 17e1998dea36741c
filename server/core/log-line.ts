/** Writes one structured diagnostic message for operators. No program reads it back. */
export type LogLine = (
  level: 'debug' | 'info' | 'warn' | 'error',
  text: string,
  fields?: Record<string, unknown>,
) => void;
