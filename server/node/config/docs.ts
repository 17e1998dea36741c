// Prints docs/reference/configuration.md:
//   node server/node/config/docs.ts > docs/reference/configuration.md
import { z } from 'zod';
import { configFields, unwrapped } from './config.ts';
import { configSchema } from './schema.ts';

const INTRODUCTION = `# Configuration of a server

<!-- Written by server/node/config/docs.ts from the schema; a test compares. -->

\`evenkeel server --config FILE\` reads one JSON file. The first of three servers:

\`\`\`json
{
  "clusterId": "b164a189e50cc5aabb8afbb29fec9e3a",
  "server": 1,
  "dataDir": "/var/lib/evenkeel",
  "tls": {
    "certFile": "/etc/evenkeel/10.0.0.1.crt",
    "keyFile": "/etc/evenkeel/10.0.0.1.key",
    "caFile": "/etc/evenkeel/ca.crt"
  },
  "servers": [
    { "id": 1, "zone": "hz1", "address": "10.0.0.1:7401", "peerAddress": "10.0.0.1:7501" },
    { "id": 2, "zone": "hz2", "address": "10.0.1.1:7401", "peerAddress": "10.0.1.1:7501" },
    { "id": 3, "zone": "sh1", "address": "10.1.0.1:7401", "peerAddress": "10.1.0.1:7501" }
  ],
  "audit": { "secretFile": "/etc/evenkeel/audit-secret.txt" }
}
\`\`\`

| rule | |
| --- | --- |
| the same on all servers | \`clusterId\`, \`zones\`, \`servers\`, \`units\` and \`consensus\`. A server whose \`zones\`, \`units\` or places are not as the cluster was made with does not start (\`topology_differs\`) |
| the environment goes before the file | \`EVENKEEL_CONSENSUS_HEARTBEAT_MS=50\` sets \`consensus.heartbeatMs\`; lists are written as JSON |
| an unknown field is refused | in the file and in the environment. The variables that Kubernetes adds for a Service named \`evenkeel\` or \`evenkeel-…\`, such as \`EVENKEEL_SERVICE_HOST\` and \`EVENKEEL_PORT_7401_TCP\`, are ignored |
| a field that is given twice is refused | with its line. The file may have [4 MiB](limits.md#files-that-people-write) |
| \`servers\` are those that the cluster began with | \`evenkeel member add\` brings in more. A new server has \`join\`, itself and the addresses of the others |
| \`ledgers\` only seed a new cluster | from then on \`evenkeel ledger add\` adds more, and \`evenkeel ledger list\` shows them. A configuration may name fewer. It adds none: the server says at its start which ones nobody has added. One that it defines with another currency or scale is refused (\`topology_differs\`), for amounts would be read wrong |

## Fields
`;

export function configurationMarkdown(): string {
  const lists = Object.entries(configSchema.shape).flatMap(([name, schema]) => {
    const list = unwrapped(schema as z.ZodType);
    if (list.type !== 'array') return [];
    const row = (list as z.ZodArray<z.ZodObject>).element;
    return [`## A row of \`${name}\`\n\n${rowTable(row)}`];
  });
  return `${[INTRODUCTION, fieldTable(), ...lists].join('\n')}`;
}

function fieldTable(): string {
  const rows = configFields().map(({ path, schema }) => [
    `\`${path}\``,
    typeOf(schema),
    path.startsWith('tls.')
      ? defaultOf(schema).replace('required', 'required with `tls`')
      : defaultOf(schema),
    textOf(schema),
  ]);
  return table(['field', 'type', 'default', 'meaning'], rows);
}

function rowTable(row: z.ZodObject): string {
  const rows = Object.entries(row.shape).map(([name, schema]) => {
    const optional = isOptional(schema as z.ZodType) ? 'yes' : '';
    return [`\`${name}\``, typeOf(schema as z.ZodType), optional, textOf(schema as z.ZodType)];
  });
  return table(['field', 'type', 'optional', 'meaning'], rows);
}

function table(head: readonly string[], rows: readonly (readonly string[])[]): string {
  const line = (cells: readonly string[]) => `| ${cells.join(' | ')} |\n`;
  return line(head) + line(head.map(() => '---')) + rows.map(line).join('');
}

function textOf(schema: z.ZodType): string {
  const { description } = schema.meta() ?? {};
  if (description === undefined) throw new Error('a field of the configuration has no description');
  return description;
}

function defaultOf(schema: z.ZodType): string {
  const { defaultValue } = schema.def as { defaultValue?: unknown };
  if (defaultValue === undefined) return isOptional(schema) ? 'none' : 'required';
  const text = JSON.stringify(defaultValue);
  return typeof defaultValue === 'object' ? `\`${text}\`` : text;
}

function isOptional(schema: z.ZodType): boolean {
  return schema.type === 'optional';
}

/** Gives the kind, the range and the unit of a field. */
function typeOf(schema: z.ZodType): string {
  const inner = unwrapped(schema);
  const unit = schema.meta()?.unit;
  const { minimum, maximum } = z.toJSONSchema(inner) as { minimum?: number; maximum?: number };
  const kind =
    inner.type === 'union'
      ? 'text or integer'
      : ['string', 'enum'].includes(inner.type)
        ? 'text'
        : inner.type;
  const whole = kind === 'number' && (inner as z.ZodNumber).isInt ? 'integer' : kind;
  const range = minimum === undefined ? '' : ` ${minimum}..${maximum ?? ''}`;
  return `${whole}${range}${typeof unit === 'string' ? ` ${unit}` : ''}`;
}

if (import.meta.main) process.stdout.write(configurationMarkdown());
