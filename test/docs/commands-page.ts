import type { Command, Option } from 'commander';
import { CONNECTION_OPTIONS } from '../../cmd/cluster/connect.ts';
import { SETTINGS_HEADING } from '../../cmd/servers/config-options.ts';
import { table } from './markdown.ts';

const OPENING = `<!-- Generated from the command's help by test/docs/commands-page.ts. To write it anew: npx vitest run test/docs/commands-page.test.ts --update -->

# Commands

This page lists every command of \`evenkeel\` with its options and examples, as \`evenkeel COMMAND --help\` prints them.
[Scripting](../develop/scripting.md) describes JSON output, errors and exit codes.`;

/** Lists all commands below `parent`, each with the words after `evenkeel` that name it. */
export function commandsBelow(parent: Command, above = ''): [path: string, command: Command][] {
  return parent.commands.flatMap((command): [string, Command][] => {
    const path = `${above}${command.name()}`;
    return [[path, command], ...commandsBelow(command, `${path} `)];
  });
}

/** Gives all that `--help` prints, with the text below the options. */
export function helpOf(command: Command): string {
  let text = '';
  command.configureOutput({
    getOutHelpWidth: () => 80,
    writeOut: (part) => {
      text += part;
    },
  });
  command.outputHelp();
  return text;
}

export function commandsPage(program: Command): string {
  const all = commandsBelow(program);
  const groups = Map.groupBy(program.commands, (command) => command.helpGroup().replace(':', ''));
  const index = [...groups].map(([heading, commands]) => [
    heading,
    commands.map((command) => `[${command.name()}](#evenkeel-${command.name()})`).join(', '),
  ]);
  const [, transfer] = all.find(([path]) => path === 'transfer')!;
  const parts = [
    OPENING,
    table(['Group', 'Commands'], index),
    '## Connection options',
    'The commands that talk to a running cluster share these options.',
    table(
      ['Option', 'Meaning'],
      optionsUnder(transfer, CONNECTION_OPTIONS).map((one) => rowOf(transfer, one)),
    ),
    ...all.flatMap(([path, command]) => sectionOf(path, command, waitOf(transfer)!)),
  ];
  return `${parts.join('\n\n')}\n`;
}

function sectionOf(path: string, command: Command, usualWaitMs: number): string[] {
  const help = command.createHelp();
  const rows = [
    ...command.registeredArguments
      .filter(({ description }) => description !== '')
      .map((one) => [`\`${one.name()}\``, escaped(help.argumentDescription(one))]),
    ...optionsUnder(command, 'Options:').map((one) => rowOf(command, one)),
  ];
  const below = helpOf(command).slice(command.helpInformation().length).replace(/^\n/, '');
  return [
    `${path.includes(' ') ? '###' : '##'} evenkeel ${path}`,
    [escaped(command.description()), ...sharedOf(command, usualWaitMs)].join(' '),
    `\`\`\`text\nUsage: ${help.commandUsage(command)}\n\n${below}\`\`\``,
    ...(rows.length === 0 ? [] : [table(['Option', 'Meaning'], rows)]),
    ...groupsOf(command),
  ];
}

/** Returns a heading and a table for each group of options that only this command has. */
function groupsOf(command: Command): string[] {
  const headings = new Set(
    command.options.flatMap(({ helpGroupHeading }) => helpGroupHeading ?? []),
  );
  const listedElsewhere = new Set(['Options:', CONNECTION_OPTIONS, SETTINGS_HEADING]);
  return [...headings.difference(listedElsewhere)].flatMap((heading) => [
    escaped(heading),
    table(
      ['Option', 'Meaning'],
      optionsUnder(command, heading).map((one) => rowOf(command, one)),
    ),
  ]);
}

function sharedOf(command: Command, usualWaitMs: number): string[] {
  if (optionsUnder(command, SETTINGS_HEADING).length > 0)
    return ['Every [setting](configuration.md) is also an option.'];
  if (optionsUnder(command, CONNECTION_OPTIONS).length === 0) return [];
  const waitMs = waitOf(command);
  const takes = 'Takes the [connection options](#connection-options)';
  if (waitMs === undefined) return [`${takes}, except \`--wait\`.`];
  return [
    waitMs === usualWaitMs ? `${takes}.` : `${takes}; \`--wait\` defaults to ${waitMs / 1_000}.`,
  ];
}

function waitOf(command: Command): number | undefined {
  const wait = command.options.find(({ long }) => long === '--wait');
  return (wait?.defaultValue as { readonly ms: number } | undefined)?.ms;
}

function optionsUnder(command: Command, heading: string): Option[] {
  return command.options.filter(
    ({ helpGroupHeading = 'Options:' }) => helpGroupHeading === heading,
  );
}

function rowOf(command: Command, option: Option): string[] {
  const flags = option.flags.replaceAll('|', '\\|');
  return [`\`${flags}\``, escaped(command.createHelp().optionDescription(option))];
}

function escaped(text: string): string {
  return text.replace(/[|<[*]/g, '\\$&').replace(/\n\s*/g, '<br>');
}
