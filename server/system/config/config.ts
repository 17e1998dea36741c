import type { z } from 'zod';
import { whyNoLease } from '../../../consensus/config.ts';
import { isAddress } from '../../core/address.ts';
import { EvenkeelError } from '../../core/error.ts';
import { parseJson } from '../../core/json-text.ts';
import { readJsonFile } from '../text/text-file.ts';
import { addressesOf, configProblems, isLoopback, linkProblems } from './checks.ts';
import { type ConfigFields, configSchema } from './schema.ts';
import { type EnvVars, withoutServiceLinks } from './service-links.ts';

/** The configuration of one server, validated and with all defaults filled in. */
export type ServerConfig = ConfigFields &
  Required<Pick<ConfigFields, 'zone' | 'listen' | 'peerListen'>>;

/** A configuration field that an environment variable or a flag can override. */
export interface ConfigField {
  /** The field's dotted path in the file, such as consensus.heartbeatMs. */
  readonly path: string;
  /** The environment variable, such as EVENKEEL_CONSENSUS_HEARTBEAT_MS. */
  readonly env: string;
  /** The flag, such as --consensus-heartbeat-ms. */
  readonly flag: string;
  /** The flag's key in the parsed command line, such as consensusHeartbeatMs. */
  readonly attribute: string;
  readonly schema: z.ZodType;
}

const ENV_PREFIX = 'EVENKEEL_';

/**
 * Loads a server's configuration. The order of precedence is flags (keyed by `attribute`),
 * environment, file, defaults. Throws `bad_config` with a list of problems by field.
 */
export function loadConfig(
  file: string,
  flags: Readonly<Record<string, string | number | boolean | undefined>> = {},
  environment: EnvVars = process.env,
): ServerConfig {
  const problems: string[] = [];
  const input = readFile(file);
  const fields = configFields();
  const env = withoutClientSettings(withoutServiceLinks(environment));
  for (const name of Object.keys(env)) {
    if (!name.startsWith(ENV_PREFIX) || fields.some((field) => field.env === name)) continue;
    problems.push(`${name}: no such field in the environment`);
  }
  for (const name of Object.keys(flags)) {
    if (!fields.some(({ attribute }) => attribute === name)) problems.push(`${name}: no such flag`);
  }
  for (const field of fields) {
    for (const [name, value] of [
      [field.env, env[field.env]],
      [field.flag, flags[field.attribute]],
    ] as const) {
      if (value === undefined) continue;
      try {
        setPath(input, field.path.split('.'), fromText(field.schema, value));
      } catch (error) {
        problems.push(`${field.path} (${name}): ${(error as Error).message}`);
      }
    }
  }
  if (problems.length > 0) throw badConfig(file, problems);
  return checkConfig(input, file);
}

/**
 * Removes the variables meant for client commands: EVENKEEL_CLIENT, EVENKEEL_RECIPIENTS, and
 * EVENKEEL_SERVERS if it is a list of host:port. As JSON, the latter sets the server's own `servers`.
 */
function withoutClientSettings(env: EnvVars): EnvVars {
  const { EVENKEEL_CLIENT: _, EVENKEEL_RECIPIENTS: __, EVENKEEL_SERVERS: servers, ...others } = env;
  const isForClients = servers?.split(',').every((address) => isAddress(address.trim())) ?? true;
  return isForClients ? others : { ...others, EVENKEEL_SERVERS: servers };
}

/** Validates a parsed configuration, and fills in its defaults. `source` names it in errors. */
export function checkConfig(input: unknown, source: string): ServerConfig {
  const parsed = configSchema.safeParse(input);
  if (!parsed.success) throw badConfig(source, parsed.error.issues.flatMap(issueTexts));
  const problems = configProblems(parsed.data);
  if (problems.length > 0) throw badConfig(source, problems);
  const self = parsed.data.servers.find(({ id }) => id === parsed.data.server)!;
  const { zones, servers, ledgers } = parsed.data;
  return {
    ...parsed.data,
    // Files that list the same rows in a different order must create the same registry.
    zones: zones.toSorted((a, b) => (a.name < b.name ? -1 : 1)),
    servers: servers.toSorted((a, b) => a.id - b.id),
    ledgers: ledgers.toSorted((a, b) => a.ledger - b.ledger),
    zone: self.zone,
    listen: parsed.data.listen ?? self.address,
    peerListen: parsed.data.peerListen ?? self.peerAddress,
  };
}

/** Returns the warnings that a server logs when it starts with this configuration. */
export function warningsOf(config: ServerConfig): string[] {
  const open = addressesOf(config).filter(({ address }) => !isLoopback(address));
  const warnings: string[] = [];
  if (config.tls?.plaintext === 'all') {
    warnings.push('tls.plaintext: with all, whoever reaches the network can read and book');
  } else if (config.tls === undefined && open.length > 0) {
    const names = open.map(({ field, address }) => `${field} ${address}`).join(', ');
    warnings.push(`no TLS yet: whoever reaches the network can read and book (${names})`);
  }
  if (config.drill) warnings.push('drill: anyone on this machine can cut links');
  if (config.links.length > 0) warnings.push('links: the network between servers is emulated');
  for (const problem of linkProblems(config.links, { ...config, links: [] }, null))
    warnings.push(`links.${problem} of this file; the rule applies once one is added`);
  if (config.audit.enabled && config.audit.secretFile === undefined) {
    warnings.push('audit: no secretFile, so there is no audit log');
  }
  if (config.zones.length === 1) warnings.push('zones: only one, so losing it loses all data');
  return warnings;
}

/**
 * Returns all leaf fields of the configuration, in the order of the schema. A list counts as one
 * field.
 */
export function configFields(): ConfigField[] {
  return fieldsOf(configSchema, []);
}

function fieldsOf(group: z.ZodObject, parents: readonly string[]): ConfigField[] {
  return Object.entries(group.shape).flatMap(([name, schema]) => {
    const words = [...parents, name];
    const inner = unwrapped(schema as z.ZodType);
    if (inner.type === 'object') return fieldsOf(inner as z.ZodObject, words);
    const kebab = words
      .map((word) => word.replace(/[A-Z]/g, (c) => `-${c.toLowerCase()}`))
      .join('-');
    return {
      path: words.join('.'),
      env: ENV_PREFIX + kebab.replaceAll('-', '_').toUpperCase(),
      flag: `--${kebab}`,
      attribute: kebab.replace(/-(.)/g, (_, c: string) => c.toUpperCase()),
      schema: schema as z.ZodType,
    };
  });
}

/** Removes optional and default wrappers from a schema. */
export function unwrapped(schema: z.ZodType): z.ZodType {
  const { innerType } = schema.def as { innerType?: z.ZodType };
  return innerType === undefined ? schema : unwrapped(innerType);
}

/** Parses a flag or environment value as the schema's type. Lists are written as JSON. */
function fromText(schema: z.ZodType, value: string | number | boolean): unknown {
  if (typeof value !== 'string') return value;
  const { type } = unwrapped(schema);
  if (type === 'string' || type === 'enum') return value;
  if (type === 'array') return parseJson(value);
  if (type === 'number' && value.trim() !== '' && Number.isFinite(Number(value)))
    return Number(value);
  if (type === 'boolean' && (value === 'true' || value === 'false')) return value === 'true';
  throw new Error(`'${value}' is no ${type}`);
}

/** Sets the value at a path of nested objects, and creates the missing objects. */
export function setPath(
  into: Record<string, unknown>,
  path: readonly string[],
  value: unknown,
): void {
  const [name, ...rest] = path as [string, ...string[]];
  if (rest.length === 0) {
    into[name] = value;
    return;
  }
  const group = into[name];
  const isGroup = typeof group === 'object' && group !== null && !Array.isArray(group);
  const next = isGroup ? (group as Record<string, unknown>) : {};
  into[name] = next;
  setPath(next, rest, value);
}

function readFile(file: string): Record<string, unknown> {
  const advice = "name the config.json in a server's folder";
  let value: unknown;
  try {
    value = readJsonFile(file);
  } catch (cause) {
    const { code, message } = cause as NodeJS.ErrnoException;
    throw badConfig(file, [code === 'EISDIR' ? `this is a folder: ${advice}` : message], cause);
  }
  if (typeof value !== 'object' || value === null || Array.isArray(value))
    throw badConfig(file, ['must hold one JSON object']);
  const input = value as Record<string, unknown>;
  // `init` and `up` write a client's file beside the servers' folders.
  if (!('server' in input) && Array.isArray(input.servers) && typeof input.servers[0] === 'string')
    throw badConfig(file, [`this is a client's file: ${advice}`]);
  return input;
}

function issueTexts(issue: z.core.$ZodIssue): string[] {
  const path = issue.path.map(String);
  if (issue.code === 'unrecognized_keys') {
    return issue.keys.map(
      (key) => `${[...path, key].join('.')}: ${whyNoLease(key) ?? 'no such field'}`,
    );
  }
  const message = issue.message.replace(/^Invalid input: /, '');
  return [`${path.length === 0 ? 'configuration' : path.join('.')}: ${message}`];
}

function badConfig(source: string, problems: readonly string[], cause?: unknown): EvenkeelError {
  const message = `bad_config: ${source}\n${problems.map((problem) => `  ${problem}`).join('\n')}`;
  return new EvenkeelError('bad_config', message, { cause });
}
