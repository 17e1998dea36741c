import { cpSync, mkdtempSync, readdirSync, readFileSync, rmSync, symlinkSync } from 'node:fs';
import { rename, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import type { BugEdit } from './bug.ts';

export const ROOT = dirname(dirname(import.meta.dirname));
const LEFT_OUT = new Set([
  '.git',
  '.server-bundle',
  'node_modules',
  'coverage',
  'data',
  'dist',
  'tmp',
]);

/**
 * Makes copies of the checkout to plant bugs in. They are removed when this process exits, at the
 * latest.
 */
export function makeCopies(count: number): {
  readonly copies: readonly string[];
  readonly remove: () => void;
} {
  const folder = mkdtempSync(join(tmpdir(), 'evenkeel-mutants-'));
  const remove = () => rmSync(folder, { recursive: true, force: true });
  process.on('exit', remove);
  const copies = Array.from({ length: count }, (_, i) => copyCheckout(join(folder, `copy-${i}`)));
  return { copies, remove };
}

/** Copies the checkout. The copy shares the checkout's packages. */
function copyCheckout(to: string): string {
  for (const name of readdirSync(ROOT)) {
    if (!LEFT_OUT.has(name)) cpSync(join(ROOT, name), join(to, name), { recursive: true });
  }
  symlinkSync(join(ROOT, 'node_modules'), join(to, 'node_modules'));
  return to;
}

/** Plants a bug in the copy, and returns a function that removes it. */
export async function plant(
  { path, start, end, text }: BugEdit,
  copy: string,
): Promise<() => Promise<void>> {
  const file = join(copy, path);
  const whole = readFileSync(file, 'utf8');
  await replaceFile(file, whole.slice(0, start) + text + whole.slice(end));
  return () => replaceFile(file, whole);
}

async function replaceFile(path: string, text: string): Promise<void> {
  await writeFile(`${path}.new`, text);
  await rename(`${path}.new`, path);
}
