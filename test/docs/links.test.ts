import { join, posix } from 'node:path';
import { type Command, CommanderError } from 'commander';
import { describe, expect, it } from 'vitest';
import { createProgram } from '../../cmd/program.ts';
import { checkoutFiles, readSources, type Sources } from '../sources.ts';
import { anchorsOf, commandsOf, linksOf } from './markdown.ts';

const ROOT = join(import.meta.dirname, '../..');
const FILES = checkoutFiles(ROOT, 'tracked');
const PAGES = readSources(
  ROOT,
  FILES.filter((path) => path.endsWith('.md')),
);
/** These tests name pages that they have made up. */
const MADE_UP = ['test/architecture.test.ts', 'test/docs/links.test.ts'];

/** Tells whether a path from the root, with or without an anchor, leads anywhere. */
function exists(target: string, pages: Sources = PAGES): boolean {
  const [path, anchor] = target.split('#') as [string, string?];
  const page = pages[path];
  if (page !== undefined) return anchor === undefined || anchorsOf(page).has(anchor);
  return FILES.some((file) => file === path || file.startsWith(posix.join(path, '/')));
}

function targetsOf(path: string, pages: Sources): string[] {
  return linksOf(pages[path]!).map((link) =>
    link.startsWith('#') ? path + link : posix.join(posix.dirname(path), link),
  );
}

function brokenLinks(pages: Sources): string[] {
  return Object.keys(pages).flatMap((path) =>
    targetsOf(path, pages)
      .filter((target) => !exists(target, pages))
      .map((target) => `${path}: ${target}`),
  );
}

describe('links', () => {
  it('lead to files and headings that exist', () => {
    expect(brokenLinks(PAGES)).toEqual([]);
  });

  it('are reported if the file or the heading is missing', () => {
    const pages = {
      'docs/a.md': '# A\n[x](b.md#the-up-command-1) [x](#a) [x](../cmd/) [x](#b) ![x](c.png)',
      'docs/b.md': '# The `up` command\n# The `up` command\n```\n# C\n[x](d.md)\n```\n[x](#c)',
    };
    expect(brokenLinks(pages)).toEqual([
      'docs/a.md: docs/a.md#b',
      'docs/a.md: docs/c.png',
      'docs/b.md: docs/b.md#c',
    ]);
  });

  it('from code, messages and configuration lead to pages that exist', () => {
    const paths = FILES.filter((path) => !path.endsWith('.md') && !MADE_UP.includes(path));
    const named = Object.entries(readSources(ROOT, paths)).flatMap(([path, text]) =>
      (text.match(/\bdocs\/[\w/-]+\.md(#[\w-]+)?/g) ?? []).map((target) => ({ path, target })),
    );
    expect(named.length).toBeGreaterThan(0);
    expect(named.filter(({ target }) => !exists(target))).toEqual([]);
  });

  it('in the index lead to every page', () => {
    const listed = ['docs/README.md', ...targetsOf('docs/README.md', PAGES)];
    const pages = Object.keys(PAGES).filter((path) => path.startsWith('docs/'));
    expect(pages.filter((path) => !listed.includes(path))).toEqual([]);
  });
});

const PARSED = new Error('parsed');
const PROGRAM = await createProgram();
// Commander calls this hook when it has accepted a line, so no command is ever run.
PROGRAM.hook('preAction', () => {
  throw PARSED;
});
prepare(PROGRAM);

/** Silences a command, and lets its options take placeholders such as SECONDS. */
function prepare(command: Command): void {
  const ignore = (): void => {};
  command.configureOutput({ writeOut: ignore, writeErr: ignore, outputError: ignore });
  for (const option of command.options) {
    if (option.argChoices === undefined) delete option.parseArg;
  }
  command.commands.forEach(prepare);
}

async function badCommands(pages: Sources): Promise<string[]> {
  const problems: string[] = [];
  for (const [path, page] of Object.entries(pages)) {
    for (const args of commandsOf(page)) {
      await PROGRAM.parseAsync(args, { from: 'user' }).catch((error: Error) => {
        const isHelp = error instanceof CommanderError && error.exitCode === 0;
        if (error !== PARSED && !isHelp)
          problems.push(`${path}: ${args.join(' ')}: ${error.message}`);
      });
    }
  }
  return problems;
}

describe('commands in code blocks', () => {
  it('are accepted by the command line', async () => {
    expect(await badCommands(PAGES)).toEqual([]);
  });

  it.each([
    ['    evenkeel stauts', 'unknown command'],
    ['    npm run -s evenkeel -- status \\\n      --jsno', 'unknown option'],
    ['```sh\nA=1 evenkeel balance | cat\n```', 'missing required argument'],
    ['```console\n$ evenkeel balance 1 2 # two\n```', 'too many arguments'],
    ['    runuser -u evenkeel -- evenkeel doctor', 'required option'],
    ['    id=$(evenkeel account create 1 --code 1)', 'required option'],
  ])('are reported if they are wrong: %j', async (page, problem) => {
    expect(await badCommands({ page })).toEqual([expect.stringContaining(problem)]);
  });
});
