import type { Command } from 'commander';
import { configFields, unwrapped } from '../../server/node/config/config.ts';

export interface ConfigFlags {
  readonly config: string;
  /** The settings have the names of `ConfigField.attribute`. */
  readonly [setting: string]: string | true | undefined;
}

/** Adds the options that give a server's configuration: its file, and a flag for each setting. */
export function withConfig(command: Command): Command {
  command.requiredOption('--config <file>', 'JSON; docs/reference/configuration.md lists what it holds');
  for (const { flag, schema, env } of configFields()) {
    const { type } = unwrapped(schema);
    const value = type === 'boolean' ? '' : type === 'array' ? ' <json>' : ' <value>';
    command.option(`${flag}${value}`, `${schema.description ?? ''} (${env})`);
  }
  return command;
}
