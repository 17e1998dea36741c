import { execFileSync } from 'node:child_process';
import { existsSync, readdirSync, readFileSync } from 'node:fs';
import { join, posix } from 'node:path';
import type { Node, SourceFile } from 'typescript/ast';
import { API } from 'typescript/sync';

/** Source text by its path from the root, with `/` between folders. */
export type Sources = Readonly<Record<string, string>>;

/** One compiler process serves all calls. */
let compiler: API | undefined;

/** Parses files from memory. */
export function parse(sources: Sources): Map<string, SourceFile> {
  const parsed = Object.entries(sources).map(([path, text]): [string, SourceFile] => {
    compiler ??= new API({ cwd: '/' });
    using retained = compiler.createSourceFile(`/${path}`, text);
    return [path, retained.sourceFile];
  });
  return new Map(parsed);
}

export function walk(node: Node, visit: (node: Node) => void): void {
  visit(node);
  node.forEachChild((child) => {
    walk(child, visit);
  });
}

export function lineAt(text: string, position: number): number {
  return text.slice(0, position).split('\n').length;
}

const NOT_OURS = new Set(['.git', 'node_modules', 'coverage', 'data', 'dist', 'tmp']);

/**
 * Files of the checkout by path. With git what it tracks, or also what it could; else all there is.
 */
export function checkoutFiles(root: string, which: 'tracked' | 'all'): string[] {
  if (existsSync(join(root, '.git'))) {
    try {
      const others = which === 'all' ? ['--others', '--exclude-standard'] : [];
      const output = execFileSync('git', ['ls-files', '-z', '--cached', ...others], {
        cwd: root,
        encoding: 'utf8',
        stdio: ['ignore', 'pipe', 'ignore'],
        maxBuffer: 1 << 28,
      });
      const paths = output
        .split('\0')
        .filter((path) => path !== '' && existsSync(join(root, path)));
      return [...new Set(paths)].sort();
    } catch {
      // No git here, or not our user's checkout: look at the folder itself.
    }
  }
  return readdirSync(root, { recursive: true, withFileTypes: true })
    .filter((entry) => entry.isFile())
    .map((entry) =>
      posix.join(entry.parentPath.slice(root.length + 1).replaceAll('\\', '/'), entry.name),
    )
    .filter((path) => !path.split('/').some((name) => NOT_OURS.has(name)))
    .sort();
}

/** The text files among these. */
export function readSources(root: string, paths: readonly string[]): Sources {
  const sources: Record<string, string> = {};
  for (const path of paths) {
    const bytes = readFileSync(join(root, path));
    if (!bytes.includes(0)) sources[path] = bytes.toString('utf8');
  }
  return sources;
}
