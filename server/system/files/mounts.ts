import { existsSync, readFileSync, realpathSync } from 'node:fs';
import { basename, dirname, join, resolve } from 'node:path';

/** One line of a mount table in the format of fstab(5). */
export interface Mount {
  /** The mounted device or network share, or a file system's name if it has neither. */
  readonly source: string;
  readonly point: string;
}

/** Linux's table of the current mounts. */
export const MOUNTED = '/proc/self/mounts';

/**
 * Returns the innermost mount that contains `path`, which need not exist, or null. `table` is the
 * path of a mount table.
 */
export function mountOf(path: string, table: string): Mount | null {
  const real = `${realPathOf(resolve(path))}/`;
  const holding = mountsIn(table).filter(({ point }) => real.startsWith(join(point, '/')));
  // The sort is stable, and a later mount hides an earlier one at the same point.
  return holding.sort((a, b) => a.point.length - b.point.length).at(-1) ?? null;
}

/** Parses a mount table. A missing or unreadable table yields no mounts. */
function mountsIn(table: string): Mount[] {
  let text: string;
  try {
    text = readFileSync(table, 'utf8');
  } catch {
    return [];
  }
  return text.split('\n').flatMap((line) => {
    const [source = '', point = ''] = line.trim().split(/\s+/).map(unescaped);
    return source.startsWith('#') || !point.startsWith('/')
      ? []
      : { source, point: resolve(point) };
  });
}

/** Decodes a mount table's octal escapes, such as \040 for a space. */
function unescaped(field: string): string {
  return field.replace(/\\([0-7]{3})/g, (_, octal: string) =>
    String.fromCharCode(Number.parseInt(octal, 8)),
  );
}

/** Resolves the symbolic links in the part of the path that exists. */
function realPathOf(path: string): string {
  if (existsSync(path)) return realpathSync(path);
  return path === dirname(path) ? path : join(realPathOf(dirname(path)), basename(path));
}
