// The architecture rules that no linter checks; oxlint.config.ts has the rest. `architecture.test.ts`
// applies them to the checkout, and to small bad samples, to show that each rule can fail.
import { posix } from 'node:path';
import { type Node, type SourceFile, SyntaxKind } from 'typescript/ast';
import * as is from 'typescript/ast/is';
import { LOCAL_COMMANDS, MAY_IMPORT, PURE } from '../oxlint.config.ts';
import { lineAt, parse, type Sources } from './sources.ts';

/**
 * Top-level folders whose subfolders must not import each other in a cycle, directly or indirectly.
 */
const ONE_WAY = ['ledger', 'server', 'bank', 'cmd', 'tools'];

/** Extra imports that a part's tests may use, to start a server or to find free ports. */
const MAY_IMPORT_IN_TESTS: Readonly<Record<string, readonly string[]>> = {
  cmd: ['live'],
  'server/api': ['live', 'server/node'],
  'server/audit': ['live'],
  'server/books': ['server/node'],
  'server/node': ['live'],
  'server/system': ['live'],
  'tools/doctor': ['live'],
};

/**
 * Words that no file name in sim/ may contain: the simulator runs the real server, not a second
 * implementation.
 */
const SIM_MAY_NOT_HAVE = /raft|machine|replica|ledger/i;
const SIM_MUST_RUN = 'server/core/server/server.ts';

/**
 * Folders that must use the cluster's clock, which `BANK_CLOCK` reads. That rules out `id()` too,
 * whose ids contain the caller's time.
 */
const ON_CLUSTER_TIME = ['bank/', 'cmd/bank/', 'server/api/bank/', 'tools/statements/'];
const BANK_CLOCK = 'bank/basics/clock.ts';
const OWN_CLOCK = /\bDate\.now\b|\bDate\(\)|\bTemporal\.Now\b|^import \{[^}]*[ {]id\b[^}]*\}/m;

const LEAKS: readonly (readonly [what: string, pattern: RegExp])[] = [
  [
    'a registry host',
    /registry\.(npmjs|yarnpkg|npmmirror)\.|npm\.pkg\.github|"resolved":\s*"https?:|(artifactory|verdaccio|jfrog|nexus)[\w.-]*\.(com|net|org|io|dev|internal)\b/i,
  ],
  ["a path of somebody's machine", /(?<![\w.:/-])\/(?:home|Users|work|root|workspace)\/[\w.-]+/],
];

/** Returns one line for each violation of the architecture rules. Empty if there is none. */
export function violations(sources: Sources): string[] {
  const paths = Object.keys(sources);
  const parted = paths.filter((path) => partOf(path) !== null);
  const orphans = paths.filter((path) => !parted.includes(path));
  const pure = parted.filter((path) => partOf(path)! in PURE && !isForTests(path));
  const pureSources = Object.fromEntries(pure.map((path) => [path, sources[path]!]));
  return [
    ...orphans.map((path) => `${path}: lies in no part of the house; give it a row in MAY_IMPORT`),
    ...parted.flatMap((path) => closedImports(path, sources[path]!)),
    ...[...parse(pureSources)].flatMap(([path, file]) => moduleStates(path, file)),
    ...ONE_WAY.flatMap((part) => cycles(part, sources)),
    ...paths.flatMap((path) => ownClock(path, sources[path]!)),
    ...badSimulator(sources),
  ];
}

/**
 * Returns the part (a key of MAY_IMPORT, or `test`) that a file belongs to: '' for a file at the
 * root, null for a file in no part.
 */
export function partOf(path: string): string | null {
  const folder = posix.dirname(path);
  if (folder === '.') return '';
  const part = [...Object.keys(MAY_IMPORT), 'test'].findLast((name) =>
    `${folder}/`.startsWith(`${name}/`),
  );
  return part ?? null;
}

/** Returns one line for each machine path or package registry host that has leaked into a file. */
export function leaks(sources: Sources): string[] {
  return Object.entries(sources).flatMap(([path, text]) =>
    LEAKS.flatMap(([what, pattern]) => {
      const match = pattern.exec(text);
      return match === null
        ? []
        : [`${path}:${lineAt(text, match.index)}: holds ${what}: ${match[0]}`];
    }),
  );
}

/** Returns one line for each import in the file that MAY_IMPORT forbids. */
function closedImports(path: string, text: string): string[] {
  const part = partOf(path)!;
  const listed = MAY_IMPORT[part];
  if (listed === undefined) return [];
  const open = [part, ...listed, ...((isForTests(path) && MAY_IMPORT_IN_TESTS[part]) || [])];
  if (LOCAL_COMMANDS.some((start) => path.startsWith(start))) open.push('live', 'bench');
  const imports = /(?:^(?:import|export|\}) (?:.*from )?|\bimport\()'(\.[^']+)'/gm;
  return [...text.matchAll(imports)]
    .map(([, specifier]) => posix.join(posix.dirname(path), specifier!))
    .filter((target) => partOf(target) && !open.some((one) => target.startsWith(`${one}/`)))
    .map((target) => `${path}: ${part} may not import ${target}; see MAY_IMPORT`);
}

function ownClock(path: string, text: string): string[] {
  const isBound = ON_CLUSTER_TIME.some((start) => path.startsWith(start)) && !isForTests(path);
  const match = isBound && path !== BANK_CLOCK ? OWN_CLOCK.exec(text) : null;
  return match === null
    ? []
    : [`${path}:${lineAt(text, match.index)}: goes by this machine's clock; use ${BANK_CLOCK}`];
}

/**
 * Returns a line that lists the part's folders that import each other in a cycle, if there are any.
 */
function cycles(part: string, sources: Sources): string[] {
  const arrows = new Map<string, Set<string>>();
  for (const [path, text] of Object.entries(sources)) {
    if (!path.startsWith(`${part}/`) || isForTests(path)) continue;
    const folder = posix.dirname(path);
    for (const [, specifier] of text.matchAll(/^(?:import|export|\}) .*from '(\.[^']+)';$/gm)) {
      const target = posix.dirname(posix.join(folder, specifier!));
      if (target === folder || !`${target}/`.startsWith(`${part}/`)) continue;
      arrows.set(folder, (arrows.get(folder) ?? new Set()).add(target));
    }
  }
  const reaches = (from: string, to: string, seen = new Set<string>()): boolean => {
    if (seen.has(from)) return false;
    seen.add(from);
    return [...(arrows.get(from) ?? [])].some((next) => next === to || reaches(next, to, seen));
  };
  const inCycle = [...arrows.keys()].filter((folder) => reaches(folder, folder)).sort();
  return inCycle.length === 0 ? [] : [`${inCycle.join(', ')}: import each other in a circle`];
}

function moduleStates(path: string, file: SourceFile): string[] {
  return [...moduleState(file)].map(([node, what]) => {
    return `${path}:${lineAt(file.text, node.getStart(file))}: a pure part may not have ${what}`;
  });
}

/** Yields module-level mutable state, which two units in one process would share. */
function* moduleState(file: SourceFile): Generator<[Node, string]> {
  for (const statement of file.statements) {
    if (is.isVariableStatement(statement)) {
      if (hasModifier(statement, SyntaxKind.DeclareKeyword)) continue;
      const keyword = statement.declarationList.getText(file).split(/\s/, 1)[0];
      if (keyword !== 'const') yield [statement, `a top-level ${keyword}`];
      for (const { initializer } of statement.declarationList.declarations) {
        if (initializer !== undefined && isEmptyCollection(initializer)) {
          yield [initializer, 'a top-level collection to fill'];
        }
      }
    }
    if (is.isClassDeclaration(statement)) {
      for (const member of statement.members) {
        const isState =
          is.isPropertyDeclaration(member) &&
          hasModifier(member, SyntaxKind.StaticKeyword) &&
          !hasModifier(member, SyntaxKind.ReadonlyKeyword);
        if (isState) yield [member, 'a static field that can change'];
      }
    }
  }
}

function isEmptyCollection(node: Node): boolean {
  return (
    is.isNewExpression(node) &&
    is.isIdentifier(node.expression) &&
    ['Map', 'Set', 'WeakMap', 'WeakSet'].includes(node.expression.text) &&
    (node.arguments === undefined || node.arguments.length === 0)
  );
}

function badSimulator(sources: Sources): string[] {
  const paths = Object.keys(sources).filter((path) => /^sim\/.*\.ts$/.test(path));
  const found = paths
    .filter((path) => SIM_MAY_NOT_HAVE.test(posix.basename(path)))
    .map((path) => `${path}: the simulator runs the real one and has none of its own`);
  const imports = paths.filter((path) => !isForTests(path)).map((path) => sources[path]!);
  const runsServer = imports.some((text) => text.includes(`/${SIM_MUST_RUN}';`));
  return paths.length === 0 || runsServer
    ? found
    : [...found, `sim/: does not run ${SIM_MUST_RUN}`];
}

function hasModifier(
  node: { readonly modifiers?: Iterable<Node> | undefined },
  kind: SyntaxKind,
): boolean {
  return [...(node.modifiers ?? [])].some((modifier) => modifier.kind === kind);
}

function isForTests(path: string): boolean {
  return /\.(test|conformance)\.ts$/.test(path) || path.includes('/testing/');
}
