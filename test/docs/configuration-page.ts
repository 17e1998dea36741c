// Generates docs/reference/configuration.md from the schema of the configuration.
import { z } from 'zod';
import { configFields, unwrapped } from '../../server/system/config/config.ts';
import { configSchema } from '../../server/system/config/schema.ts';
import { table } from './markdown.ts';

const INTRODUCTION = `<!-- Generated from server/system/config/schema.ts. To update: npx vitest run test/docs/configuration-page.test.ts -u -->

# Configuration

This page lists every setting of a server. \`evenkeel server --config FILE\` reads them from one JSON
file, which \`evenkeel init\` normally writes for you. This is the file of the first of the
[three machines](../operate/deploy.md#three-machines). The other two differ only in \`server\` and
\`metricsListen\`.

\`\`\`json
{
  "clusterId": "b164a189e50cc5aabb8afbb29fec9e3a",
  "server": 1,
  "metricsListen": "10.0.0.1:7431",
  "dataDir": "/var/lib/evenkeel",
  "units": 4,
  "spareUnits": 3,
  "zones": [
    { "name": "hz1", "city": "hangzhou", "leaderWeight": 1 },
    { "name": "hz2", "city": "hangzhou", "leaderWeight": 1 },
    { "name": "sh1", "city": "shanghai", "leaderWeight": 0 }
  ],
  "servers": [
    { "id": 1, "zone": "hz1", "address": "10.0.0.1:7401", "peerAddress": "10.0.0.1:7501", "certName": "server-1" },
    { "id": 2, "zone": "hz2", "address": "10.0.1.1:7401", "peerAddress": "10.0.1.1:7501", "certName": "server-2" },
    { "id": 3, "zone": "sh1", "address": "10.1.0.1:7401", "peerAddress": "10.1.0.1:7501", "certName": "server-3" }
  ],
  "audit": { "secretFile": "/etc/evenkeel/audit-secret.txt" },
  "tls": {
    "certFile": "/etc/evenkeel/server.crt",
    "keyFile": "/etc/evenkeel/server.key",
    "caFile": "/etc/evenkeel/ca.crt"
  },
  "access": { "administrators": ["cert:ann"] }
}
\`\`\`

The file is read once, at the start. A relative path in it counts from the server's working directory.
An environment variable overrides a field:
\`EVENKEEL_CONSENSUS_HEARTBEAT_MS=50\` sets \`consensus.heartbeatMs\`, and lists are written as JSON. Note
that \`EVENKEEL_SERVERS\` is such a list for a server, while other commands read it as plain addresses.

Unknown and repeated fields are refused, so that a typing error cannot go unnoticed. The variables that
Kubernetes adds for a Service named \`evenkeel\` or \`evenkeel-…\`, such as \`EVENKEEL_SERVICE_HOST\`, are
ignored.

\`clusterId\`, \`units\` and \`consensus\` must be the same on all servers, and \`servers\` on all those that
the cluster was created with. \`zones\`, \`copies\`, \`servers\` and \`ledgers\` only seed a new cluster.
Afterwards you [change them with commands](../operate/change.md), and need not update the files. A
server refuses to start (\`topology_differs\`) only if its file contradicts the cluster: if it has
another number of units, puts a server in another zone, or gives a ledger another currency or scale.

## Fields
`;

export function configurationPage(): string {
  const lists = Object.entries(configSchema.shape).flatMap(([name, schema]) => {
    const list = unwrapped(schema as z.ZodType);
    if (list.type !== 'array') return [];
    const row = (list as z.ZodArray<z.ZodObject>).element;
    return [`## An entry of \`${name}\`\n\n${rowTable(row)}`];
  });
  return `${INTRODUCTION}\n${[fieldTable(), ...lists].join('\n\n')}\n`;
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
  return table(['Field', 'Type', 'Default', 'Meaning'], rows);
}

function rowTable(row: z.ZodObject): string {
  const rows = Object.entries(row.shape).map(([name, schema]) => {
    const optional = isOptional(schema as z.ZodType) ? 'yes' : '';
    return [`\`${name}\``, typeOf(schema as z.ZodType), optional, textOf(schema as z.ZodType)];
  });
  return table(['Field', 'Type', 'Optional', 'Meaning'], rows);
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
  if (inner instanceof z.ZodLiteral) return [...inner.values].join(' or ');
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
