import type { WriteStream } from 'node:tty';
import { styleText } from 'node:util';

type Output = Pick<WriteStream, 'isTTY' | 'hasColors'>;
type Colour = 'green' | 'yellow' | 'red';

const VERDICTS: Readonly<Record<string, Colour>> = {
  ok: 'green',
  pass: 'green',
  PASS: 'green',
  VERIFIED: 'green',
  'SELF-CONSISTENT': 'yellow',
  SAFE: 'yellow',
  WARN: 'yellow',
  FAIL: 'red',
  FAILED: 'red',
  WRONG: 'red',
};

/**
 * Matches a verdict such as PASS that is the first word of its line, or follows a name, as in
 * `zone-loss: PASS`.
 */
const VERDICT = new RegExp(
  `(?<=^ *|^\\S+: )(?:${Object.keys(VERDICTS).join('|')})(?=[ :]|$)`,
  'gm',
);

/**
 * Returns `text` in colour if `to` is a colour terminal. Pipes, files and terminals with NO_COLOR
 * or TERM=dumb get it unchanged.
 */
export function coloured(colour: Colour, text: string, to: Output = process.stdout): string {
  return to.isTTY && to.hasColors() ? styleText(colour, text, { validateStream: false }) : text;
}

/** Colours the verdict words, such as PASS and FAIL, in a plain-text report. */
export function colouredVerdicts(report: string, to: Output = process.stdout): string {
  return report.replace(VERDICT, (word) => coloured(VERDICTS[word]!, word, to));
}
