import { type Command, Option } from 'commander';
import { configFields, unwrapped } from '../../server/system/config/config.ts';

/** Heading in `--help` for the options that override the configuration file. */
export const SETTINGS_HEADING = 'Settings:';

export interface ConfigFlags {
  readonly config: string;
  /** Values of the flags that override settings. A key is its flag in camel case: `consensusHeartbeatMs` for `--consensus-heartbeat-ms`. */
  readonly [setting: string]: string | true | undefined;
}

/** Adds `--config`, and an overriding flag for each setting of a server's configuration. */
export function withConfig(command: Command): Command {
  command.requiredOption(
    '--config <file>',
    'the configuration, in JSON; see docs/reference/configuration.md',
  );
  for (const { flag, schema, env } of configFields()) {
    const { type } = unwrapped(schema);
    const value = type === 'boolean' ? '' : type === 'array' ? ' <json>' : ' <value>';
    const text = `${withoutMarkdown(schema.description ?? '')} (${env})`;
    command.addOption(new Option(`${flag}${value}`, text).helpGroup(SETTINGS_HEADING));
  }
  return command;
}

/** Strips Markdown from a setting's description, which is also used in the manual. */
function withoutMarkdown(text: string): string {
  return text.replace(/\[([^\]]+)\]\([^)]+\)/g, '$1').replace(/`|\*\*/g, '');
}
