// Reads as much of Markdown and of the shell's syntax as the manual uses, and writes its tables.

const FENCED = /^ *```(\w*)\n(.*?)^ *```$/gms;
const SHELLS = ['', 'sh', 'bash', 'shell', 'console'];

/** Gives the targets of a page's links and pictures, except those with a scheme such as https. */
export function linksOf(page: string): string[] {
  const prose = page.replace(FENCED, '').replace(/`[^`\n]*`/g, '');
  const links = prose.matchAll(/\]\(([^)\s]+)[^)]*\)|^\[[^\]]+\]: (\S+)|(?:src|href)="([^"]+)"/gm);
  return [...links]
    .map(([, inline, defined, html]) => (inline ?? defined ?? html)!)
    .filter((target) => !/^[a-z]+:/.test(target));
}

/** Gives the anchors that GitHub makes for a page. It numbers headings that are repeated. */
export function anchorsOf(page: string): Set<string> {
  const anchors = new Set<string>();
  for (const [, heading] of page.replace(FENCED, '').matchAll(/^#+ (.*)$/gm)) {
    const slug = heading!
      .replace(/\]\(.*?\)/g, '')
      .toLowerCase()
      .replace(/[^\p{L}\p{N}_ -]/gu, '')
      .replaceAll(' ', '-');
    let anchor = slug;
    for (let count = 1; anchors.has(anchor); count += 1) anchor = `${slug}-${count}`;
    anchors.add(anchor);
  }
  for (const [, name] of page.matchAll(/<a (?:id|name)="(.*?)"/g)) anchors.add(name!);
  return anchors;
}

/** `evenkeel` is the command at the start of a line, after an operator, or after a wrapper. */
const CALL =
  /(?:^|[|;&(]|\s--|\b(?:sudo|npx|exec|do|then)|flock -n \S+)\s*(?:\w+=\S*\s+)*evenkeel(?= )/g;
const WORD = /(?:'[^']*'|"[^"]*"|\$\([^)]*\)|[^\s'"|;&<>)])+|\S/g;

/** Gives the arguments of each `evenkeel` command in a page's code blocks. */
export function commandsOf(page: string): string[][] {
  const joined = page.replace(/\\\n/g, ' ');
  const fenced = [...joined.matchAll(FENCED)].flatMap(([, language, text]) => {
    if (!SHELLS.includes(language!)) return [];
    return text!.split('\n').filter((line) => language !== 'console' || /^ *\$ /.test(line));
  });
  const indented = joined.replace(FENCED, '').match(/^ {4}.*/gm) ?? [];
  return [...fenced, ...indented].flatMap((written) => {
    const line = written
      .replace(/^ *\$ |(^|\s)#.*/g, '')
      .replace(/npm run (-s )?evenkeel --/, 'evenkeel');
    return [...line.matchAll(CALL)].map((call) =>
      argumentsOf(line.slice(call.index + call[0].length)),
    );
  });
}

function argumentsOf(text: string): string[] {
  const words = text.replace(/\s\d>/, ' >').match(WORD) ?? [];
  const end = words.findIndex((word) => /^[|;&<>)]$/.test(word));
  return words
    .slice(0, end === -1 ? undefined : end)
    .map((word) => word.replace(/(['"])(.*?)\1/g, '$2'));
}

export function table(head: readonly string[], rows: readonly (readonly string[])[]): string {
  const line = (cells: readonly string[]) => `| ${cells.join(' | ').replaceAll('\n', ' ')} |`;
  return [line(head), `|${'---|'.repeat(head.length)}`, ...rows.map(line)].join('\n');
}
