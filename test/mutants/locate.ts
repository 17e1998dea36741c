import { dirname } from 'node:path';
import type { ClassElement, Node, SourceFile } from 'typescript/ast';
import * as is from 'typescript/ast/is';
import { checkoutFiles, parse, readSources, type Sources } from '../sources.ts';
import type { Bug, BugEdit } from './bug.ts';
import { ROOT } from './copy.ts';

/** Bugs are planted in what runs in production, not in its tests. */
const PLANTED_IN =
  /^(?:client|consensus|ledger|server|tools\/(?:backup|promote))\/(?!.*(?:\/testing\/|\.test\.|\.conformance\.)).*\.ts$/;

/** Each bug's edit, or a message that says why its source text was not found. */
export type BugEdits = ReadonlyMap<Bug, BugEdit | string>;

export function editsInCheckout(bugs: readonly Bug[]): BugEdits {
  const paths = checkoutFiles(ROOT, 'all').filter((path) => PLANTED_IN.test(path));
  return editsOf(bugs, readSources(ROOT, paths));
}

export function editsOf(bugs: readonly Bug[], sources: Sources): BugEdits {
  const declarations = [...parse(sources)].flatMap(([path, file]) => declarationsOf(path, file));
  return new Map(bugs.map((bug) => [bug, placeOf(bug, declarations)]));
}

export function problemsOf(places: BugEdits): string[] {
  return [...places].flatMap(([{ name }, place]) =>
    typeof place === 'string' ? [`${name}: ${place}`] : [],
  );
}

interface Declaration {
  /** The name includes folder and class: `server/core/log/Log.append`. */
  readonly name: string;
  readonly path: string;
  readonly file: SourceFile;
  readonly node: Node;
}

function placeOf(bug: Bug, declarations: readonly Declaration[]): BugEdit | string {
  const named = declarations.filter(({ name }) => isNamed(name, bug.in));
  if (named.length === 0) return `there is no function ${bug.in}`;
  const places = named.flatMap((declaration) => placesIn(declaration, bug));
  const [place] = places;
  if (place !== undefined && places.length === 1) return place;
  const where = [...new Set(named.map(({ path }) => path))].join(', ');
  return `${bug.in} (${where}) holds ${places.length} times: ${bug.find}`;
}

function isNamed(name: string, wanted: string): boolean {
  return name.endsWith(wanted) && /^$|[/.]$/.test(name.slice(0, -wanted.length));
}

function placesIn({ path, file, node }: Declaration, { find, replace }: Bug): BugEdit[] {
  const from = node.getStart(file);
  const letters = (find.match(/\S/g) ?? []).map((letter) => letter.replace(/\W/, '\\$&'));
  const found = file.text.slice(from, node.end).matchAll(new RegExp(letters.join('\\s*'), 'g'));
  return [...found].map(({ index, 0: { length } }) => {
    const start = from + index;
    const end = start + length;
    if (replace !== undefined) return { path, start, end, text: replace };
    const statement = statementAround(file, node, start, end);
    // An empty statement stays, for `if (a)` before it may need one.
    return { path, start: statement.getStart(file), end: statement.end, text: ';' };
  });
}

/** Returns the innermost statement that holds these characters. */
function statementAround(file: SourceFile, root: Node, start: number, end: number): Node {
  let innermost = root;
  const look = (node: Node): void => {
    if (node.getStart(file) > start || node.end < end) return;
    if (is.isStatement(node) && !is.isBlock(node)) innermost = node;
    node.forEachChild(look);
  };
  look(root);
  return innermost;
}

/** Lists whatever has a name at the top of a file, and the members of its classes. */
function declarationsOf(path: string, file: SourceFile): Declaration[] {
  const found: Declaration[] = [];
  const add = (name: string, node: Node) =>
    found.push({ name: `${dirname(path)}/${name}`, path, file, node });
  for (const statement of file.statements) {
    if (is.isFunctionDeclaration(statement) && statement.name !== undefined)
      add(statement.name.text, statement);
    if (is.isVariableStatement(statement))
      for (const one of statement.declarationList.declarations) add(one.name.getText(file), one);
    if (is.isClassDeclaration(statement))
      for (const member of statement.members)
        add(`${statement.name?.text}.${memberName(member, file)}`, member);
  }
  return found;
}

function memberName(member: ClassElement, file: SourceFile): string | undefined {
  if (is.isConstructorDeclaration(member)) return 'constructor';
  return 'name' in member ? (member.name as Node).getText(file) : undefined;
}
