import type { Command } from 'commander';
import { BOOKS } from './books.ts';
import { CLUSTER } from './cluster.ts';
import { RECORDS } from './records.ts';
import { TRIALS } from './trials.ts';

/** Options are described where they are defined. All else that help says of a command is here. */
export type HelpText = readonly [summary: string, description: string, ...examples: string[]];

/** The key is the words after `evenkeel`, such as `account create`. */
export const HELP_TEXTS: Readonly<Record<string, HelpText>> = {
  ...BOOKS,
  ...CLUSTER,
  ...RECORDS,
  ...TRIALS,
};

/** Examples are broken before an option where they would be longer than this. */
const LINE_CHARS_MAX = 78;

/** Gives each command below `parent` its summary, description and examples. */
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
