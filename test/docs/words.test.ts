import { dirname } from 'node:path';
import type { Node } from 'typescript/ast';
import * as is from 'typescript/ast/is';
import { expect, it } from 'vitest';
import { checkoutFiles, lineAt, parse, readSources, type Sources } from '../sources.ts';

const ROOT = dirname(dirname(import.meta.dirname));

/** Words that users don't read here, each with what the field says instead. */
const DROPPED: readonly (readonly [word: string, instead: string])[] = [
  ['rooms?', 'zone, free space, capacity or directory'],
  ['sick(?:ness)?', 'unhealthy'],
  ['rot(?:s|ted|ten)?', 'corrupt'],
  ['leaves?\\s+with', 'exits with'],
  ['patience', 'timeout'],
  ['diary', 'control records'],
  ['lanes?', 'peer stream'],
];

/** Released names of a command, a fault, a drawn order and a counter of the swarm. */
const RELEASED = /bench rooms|bit rot|^(?:three|five) rooms$|^new room$|^log rotten, fetched/gi;

const WORDS = DROPPED.map(([word]) => `(${word})`).join('|');
/** A word of its own, and not part of a path, a flag or an identifier. */
const DROPPED_WORD = new RegExp(`(?<![\\w./#-])(?:${WORDS})(?![\\w/-]|\\.\\w)`, 'gi');

const FOR_TESTS = /^test\/|\/testing\/|\.(?:test|conformance)\.ts$/;
const COMMENT_LINES = /^\s*(?:\/\/|\/?\*).*/gm;
const STYLE_SHEET = /\{ *[a-z-]+: [^}]+\}/;

function blank(text: string): string {
  return text.replace(/[^\n]/g, ' ');
}

function findingsIn(path: string, text: string, firstLine: number): string[] {
  return [...text.replace(RELEASED, blank).matchAll(DROPPED_WORD)].map((match) => {
    const [, instead] = DROPPED[match.slice(1).findIndex(Boolean)]!;
    return `${path}:${firstLine + lineAt(text, match.index) - 1}: "${match[0]}": say ${instead}`;
  });
}

/** Code and link targets hold names, which stay as released. */
function findingsInPages(pages: Sources): string[] {
  return Object.entries(pages).flatMap(([path, text]) =>
    findingsIn(path, text.replace(/```[\s\S]*?```|`[^`]+`|\]\([^)]*\)/g, blank), 1),
  );
}

/** The literals under a node that hold several words. Assertions speak to developers alone. */
function sentencesIn(node: Node): (Node & { readonly text: string })[] {
  if (is.isCallExpression(node) && is.isIdentifier(node.expression))
    if (node.expression.text === 'invariant') return [];
  if (
    is.isStringLiteral(node) ||
    is.isNoSubstitutionTemplateLiteral(node) ||
    is.isTemplateHead(node) ||
    is.isTemplateMiddle(node) ||
    is.isTemplateTail(node)
  )
    return node.text.includes(' ') && !STYLE_SHEET.test(node.text) ? [node] : [];
  const found: ReturnType<typeof sentencesIn> = [];
  node.forEachChild((child) => {
    found.push(...sentencesIn(child));
  });
  return found;
}

function findingsInCode(sources: Sources): string[] {
  // Parsing every file would take seconds, and few have one of the words outside a comment.
  const suspects = Object.entries(sources).filter(
    ([, text]) => text.replace(COMMENT_LINES, '').search(DROPPED_WORD) >= 0,
  );
  return [...parse(Object.fromEntries(suspects))].flatMap(([path, file]) =>
    sentencesIn(file).flatMap(({ text, end }) =>
      findingsIn(path, text, lineAt(sources[path]!, end) - lineAt(text, text.length) + 1),
    ),
  );
}

const FILES = checkoutFiles(ROOT, 'tracked');

it('the manual uses no dropped word', () => {
  const pages = FILES.filter((path) => /^(?:docs\/.*|README|CHANGELOG)\.md$/.test(path));
  expect(pages).toContain('README.md');
  expect(findingsInPages(readSources(ROOT, pages))).toEqual([]);
});

it('messages and help texts use no dropped word', () => {
  const paths = FILES.filter((path) => path.endsWith('.ts') && !FOR_TESTS.test(path));
  expect(paths).toContain('cmd/main.ts');
  expect(findingsInCode(readSources(ROOT, paths))).toEqual([]);
});

it('finds a word in the prose of a page, and not in its code or links', () => {
  const page = 'Run `bench rooms` or `sick`, see [zones](rooms).\nIt leaves\nwith 1. No room.';
  expect(findingsInPages({ 'a.md': page })).toEqual([
    'a.md:2: "leaves\nwith": say exits with',
    'a.md:3: "room": say zone, free space, capacity or directory',
  ]);
});

it('finds a word in a message, and not in names, comments or assertions', () => {
  const code = [
    "const lane = ['sick', 'bit rot']; // no room",
    "invariant(lane.length > 0, 'a lane is open');",
    `log(\`server \${lane} is sick\`);`,
  ].join('\n');
  expect(findingsInCode({ 'a.ts': code })).toEqual(['a.ts:3: "sick": say unhealthy']);
});
