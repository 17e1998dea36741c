import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { ROOT } from './tools.ts';

/** Gives the one command of docs/operate/deploy.md that has these words, on one line. */
export function documented(words: string): string {
  const found = readFileSync(join(ROOT, 'docs/operate/deploy.md'), 'utf8')
    .replaceAll(/ *\\\n */g, ' ')
    .split('\n')
    .filter((line) => line.startsWith('    ') && line.includes(words));
  if (found.length !== 1) throw new Error(`${found.length} commands of the page have '${words}'`);
  return found[0]!.trim();
}
