import type { Command } from 'commander';
import { CLUSTER_HELP } from './cluster.ts';
import { TESTING_HELP } from './drill-and-bench.ts';
import type { HelpText } from './help-text.ts';
import { LEDGER_HELP } from './ledger-and-bank.ts';
import { DATA_HELP } from './security-and-data.ts';

/** The help of every command, keyed by the words after `evenkeel`, such as `account create`. */
export const HELP_TEXTS: Readonly<Record<string, HelpText>> = {
  ...LEDGER_HELP,
  ...CLUSTER_HELP,
  ...DATA_HELP,
  ...TESTING_HELP,
};

/** Line width at which an example in the help is wrapped, before its next option. */
const LINE_CHARS_MAX = 78;

/** Attaches summary, description and examples to every command below `parent`, recursively. */
export function addHelpTexts(parent: Command, above: readonly string[] = []): void {
  for (const command of parent.commands) {
    const path = [...above, command.name()];
    const [summary, description, ...examples] = HELP_TEXTS[path.join(' ')]!;
    command.summary(summary).description(description).addHelpText('after', examplesText(examples));
    addHelpTexts(command, path);
  }
}

export function examplesText(examples: readonly string[]): string {
  return [examples.length === 1 ? '\nExample:' : '\nExamples:', ...examples.map(wrapped)].join(
    '\n',
  );
}

function wrapped(example: string): string {
  const [first, ...options] = example.split(/ (?=--)/);
  const lines = [`  evenkeel ${first}`];
  for (const option of options) {
    const longer = `${lines.at(-1)} ${option}`;
    if (longer.length > LINE_CHARS_MAX) lines.push(`    ${option}`);
    else lines[lines.length - 1] = longer;
  }
  return lines.join(' \\\n');
}
