import { type Command, Option } from 'commander';
import { configFields, unwrapped } from '../../server/system/config/config.ts';

/** The heading in help of the options that override the configuration file. */
export const SETTINGS = 'Settings:';

export interface ConfigFlags {
  readonly config: string;
  /** The settings have the names of `ConfigField.attribute`. */
  readonly [setting: string]: string | true | undefined;
}

/** Adds the options that give a server's configuration: its file, and a flag for each setting. */
export function withConfig(command: Command): Command {
  command.requiredOption(
    '--config <file>',
    'the configuration, in JSON; see docs/reference/configuration.md',
  );
  for (const { flag, schema, env } of configFields()) {
    const { type } = unwrapped(schema);
    const value = type === 'boolean' ? '' : type === 'array' ? ' <json>' : ' <value>';
    const text = `${withoutMarkdown(schema.description ?? '')} (${env})`;
    command.addOption(new Option(`${flag}${value}`, text).helpGroup(SETTINGS));
  }
  return command;
}

/** The descriptions of settings are written for the manual too. */
function withoutMarkdown(text: string): string {
  return text.replace(/\[([^\]]+)\]\([^)]+\)/g, '$1').replace(/`|\*\*/g, '');
}
