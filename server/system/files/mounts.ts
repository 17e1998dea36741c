import { existsSync, readFileSync, realpathSync } from 'node:fs';
import { basename, dirname, join, resolve } from 'node:path';

/** A line of a table in the form of fstab(5). */
export interface Mount {
  /** This is a device, a share, or the name of a file system that has neither. */
  readonly source: string;
  readonly point: string;
}

/** Linux lists here what is mounted now. */
export const MOUNTED = '/proc/self/mounts';

/** Gives the innermost mount of a table that holds `path`, which need not exist. */
export function mountOf(path: string, table: string): Mount | null {
  const real = `${realPathOf(resolve(path))}/`;
  const holding = mountsIn(table).filter(({ point }) => real.startsWith(join(point, '/')));
  // The sort is stable, and a later mount hides an earlier one at the same point.
  return holding.sort((a, b) => a.point.length - b.point.length).at(-1) ?? null;
}

/** A system without such a table has no mounts. */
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

/** The tables write a space as \040. */
function unescaped(field: string): string {
  return field.replace(/\\([0-7]{3})/g, (_, octal: string) =>
    String.fromCharCode(Number.parseInt(octal, 8)),
  );
}

/** Follows the links in as much of the path as exists. */
function realPathOf(path: string): string {
  if (existsSync(path)) return realpathSync(path);
  return path === dirname(path) ? path : join(realPathOf(dirname(path)), basename(path));
}
