import { z } from 'zod';
import { SERVER_ID_MAX } from '../../../consensus/types.ts';
import { ISSUER_LABEL } from '../../core/access/grant.ts';
import { isAddress, isCertName, PORT_MAX } from '../../core/address.ts';
import {
  HORIZON_DAYS_MIN,
  LEDGERS_MAX,
  SNAPSHOT_BYTES_PER_SECOND,
  STALL_MS,
} from '../../core/limits.ts';
import { LEDGER_SCALE_MAX } from '../../core/registry/ledger-definition.ts';
import { REPLICAS_BY_DEFAULT, ZONE_NAME } from '../../core/topology.ts';

const CLUSTER_ID = /^[0-9a-f]{32}$/;

const MIB = 1 << 20;

function address(): z.ZodString {
  return z.string().refine(isAddress, 'must be host:port, with a port of 1 to 65535');
}

function isHttpsUrl(text: string): boolean {
  const url = URL.parse(text);
  return url?.protocol === 'https:' && url.username === '' && url.password === '';
}

const zoneName = z.string().regex(ZONE_NAME, 'must be a-z, 0-9 and -, and begin with a letter');
const serverId = z.int().min(1).max(SERVER_ID_MAX);
const linkEnd = z.union([zoneName, serverId, z.literal('*')], 'must be a zone, a server id or "*"');

/**
 * The schema of a network emulation rule (`LinkRule`), in the configuration and on the control
 * socket for drills.
 */
export const linkRuleSchema = z.strictObject({
  from: linkEnd.meta({
    description: 'The sender: a zone, a server id, or `*` for every server of another zone.',
  }),
  to: linkEnd.meta({ description: 'The receiver, written like `from`.' }),
  bothWays: z
    .boolean()
    .exactOptional()
    .meta({ description: 'Applies the rule in the opposite direction too.' }),
  delayMs: z.number().min(0).max(60_000).exactOptional().meta({
    description: 'One-way delay. On an idle server, a delay below 1 ms takes about 1.1 ms.',
    unit: 'ms',
  }),
  jitterMs: z.number().min(0).max(60_000).exactOptional().meta({
    description: 'A random extra delay of up to this much. Messages keep their order.',
    unit: 'ms',
  }),
  cut: z.boolean().exactOptional().meta({ description: 'Drops all messages silently.' }),
  blackHole: z.boolean().exactOptional().meta({
    description: 'Holds all messages back, and delivers them when the rule is lifted.',
  }),
  bandwidthBytesPerSecond: z.number().min(0).exactOptional().meta({
    description: 'Bandwidth of each peer stream. 0 means unlimited.',
    unit: 'bytes/s',
  }),
  lossShare: z.number().min(0).max(1).exactOptional().meta({
    description: 'Share of packets that are lost and must be retransmitted.',
  }),
});

export const linkRulesSchema = z.array(linkRuleSchema).max(1_024);

const zoneSchema = z.strictObject({
  name: zoneName.meta({
    description: 'The name by which `servers` and `links` refer to the zone.',
  }),
  city: z.string().min(1).meta({
    description: 'The city of the zone. Zones of one city are assumed to be near each other.',
  }),
  leaderWeight: z.int().min(0).max(100).meta({
    description:
      'Zones lead units in proportion to this weight. A zone of weight 0 leads only when no other can.',
  }),
});

const serverSchema = z.strictObject({
  id: serverId.meta({
    description:
      'The id of the server. It is never reused: a server with a new disk gets a new id.',
  }),
  zone: zoneName.meta({ description: 'The zone that the server is in.' }),
  address: address().meta({ description: 'The host:port at which clients reach it.' }),
  peerAddress: address().meta({ description: 'The host:port at which other servers reach it.' }),
  certName: z
    .string()
    .refine(isCertName, 'must be a DNS name without a wildcard, or an IP address')
    .exactOptional()
    .meta({
      description:
        'The subject alternative name that identifies this server, and no other, in its certificate. Defaults to the host of `peerAddress`.',
    }),
});

const ledgerSchema = z.strictObject({
  ledger: z.int().min(1).max(0xffff_ffff).meta({
    description:
      'The number that accounts and transfers give as `ledger`. By convention the ISO 4217 number of the currency.',
  }),
  currency: z.string().meta({
    description: 'An ISO 4217 code, or your own name of 1 to 32 printable characters.',
  }),
  scale: z.int().min(0).max(LEDGER_SCALE_MAX).meta({
    description:
      'Decimal places: 1234 at scale 2 is 12.34. An ISO 4217 currency must have its standard scale.',
  }),
});

const ms = () => z.int().min(1).max(600_000);
const bytes = (min: number, max: number, preset: number) =>
  z.int().min(min).max(max).default(preset);

const consensusSchema = z.strictObject({
  tickMs: ms().default(5).meta({
    description:
      'The resolution of the consensus timers. Heartbeat and election timeouts are multiples of it.',
    unit: 'ms',
  }),
  heartbeatMs: ms()
    .default(50)
    .meta({ description: "The interval between a leader's heartbeats.", unit: 'ms' }),
  voteRefusalMs: ms().default(300).meta({
    description:
      'A server that has heard from a leader within this time refuses to vote for another. Must be the same on all servers.',
    unit: 'ms',
  }),
  stallMs: z.int().min(50).max(600_000).default(STALL_MS).meta({
    description:
      'A server whose disk or process pauses for this long hands its units to a healthy peer. Raise it if servers share a busy machine. The servers of `up` and `demo` also read it from the environment.',
    unit: 'ms',
  }),
  shrinkAfterMs: ms().default(60_000).meta({
    description:
      'A voter that is silent for this long loses its vote until it returns, if the unit has enough other servers.',
    unit: 'ms',
  }),
  candidacyCityMs: z
    .strictObject({
      min: ms().default(320).meta({
        description:
          'The shortest election timeout of a server in a city that has a zone with a leader weight.',
        unit: 'ms',
      }),
      max: ms().default(400).meta({
        description:
          'The longest election timeout in such a city. Each timeout is drawn at random between `min` and `max`.',
        unit: 'ms',
      }),
    })
    .prefault({})
    .meta({ description: 'Election timeouts in cities that lead.' }),
  candidacyRemoteMs: z
    .strictObject({
      min: ms().default(1_000).meta({
        description:
          'The shortest election timeout of a server in any other city. It is longer so that a nearby server wins.',
        unit: 'ms',
      }),
      max: ms().default(1_300).meta({ description: 'The longest such timeout.', unit: 'ms' }),
    })
    .prefault({})
    .meta({ description: 'Election timeouts in other cities.' }),
});

const limitsSchema = z.strictObject({
  segmentBytes: bytes(4 * MIB, 1_024 * MIB, 64 * MIB).meta({
    description: 'The size of each file of the write-ahead log.',
    unit: 'bytes',
  }),
  logCacheBytes: bytes(4 * MIB, 4_096 * MIB, 64 * MIB).meta({
    description:
      'Memory for caching recent log entries, so that lagging peers get them without a disk read. A server with less than 3 GiB of memory uses only a share of this amount.',
    unit: 'bytes',
  }),
  logKeepBytes: bytes(MIB, 1_048_576 * MIB, 1_024 * MIB).meta({
    description:
      'How much log, for all units together, is kept for servers that are down or unreachable. A server that falls further behind fetches a snapshot of the books.',
    unit: 'bytes',
  }),
  snapshotBytesPerSecond: bytes(MIB, 1_048_576 * MIB, SNAPSHOT_BYTES_PER_SECOND).meta({
    description:
      'The maximum rate at which the server sends snapshots, for all units together. The same limit applies to receiving them.',
    unit: 'bytes',
  }),
  booksCheckMs: z
    .int()
    .min(0)
    .max(366 * 86_400_000)
    .refine((ms) => ms === 0 || ms >= 1_000, 'must be 0, or at least 1000 ms')
    .default(7 * 86_400_000)
    .meta({
      description:
        'The period of the background check, which reads all books and audit files of the server and fetches corrupt files again. 0 disables the check, even for indexes that arrived in a snapshot.',
      unit: 'ms',
    }),
  clockJumpSeconds: z.int().min(0).max(86_400).default(60).meta({
    description:
      "A running server [ignores](../operate/troubleshoot.md#a-clock-has-jumped) its machine's clock if the clock jumps ahead by more than this many seconds. With 0, which `evenkeel up` sets, the server follows every jump.",
  }),
  slowRequestMs: z.int().min(0).max(3_600_000).default(1_000).meta({
    description:
      'A request that takes at least this long is [logged](../operate/monitor.md#a-slow-payment) with its trace. 0 disables this logging.',
    unit: 'ms',
  }),
  diskReserveBytes: bytes(0, 1_048_576 * MIB, 512 * MIB).meta({
    description:
      "The free space to keep on the log's disk. Below this reserve, the server stops leading. Below half of the reserve, the server also stops accepting log entries, but still votes.",
    unit: 'bytes',
  }),
  memoryBytes: bytes(0, 64 * 1_048_576 * MIB, 0).meta({
    description:
      "The amount of memory that the server assumes it has when it decides whether new accounts fit. 0 means the limit of its cgroup, or else the machine's memory. Set it if the server shares its machine.",
    unit: 'bytes',
  }),
  peerQueueBytes: bytes(4 * MIB, 1_024 * MIB, 32 * MIB).meta({
    description:
      'How much replication data may be queued for one peer. Beyond it the oldest messages are dropped, and sent again later.',
    unit: 'bytes',
  }),
  residentTransfersMax: z.int().min(8_192).max(100_000_000).default(131_072).meta({
    description:
      'How many recent transfer ids each unit keeps in memory. Older ones are looked up in the books.',
  }),
  auditLagMax: z.int().min(1_000).max(1_000_000_000).default(1_000_000).meta({
    description:
      "How many transfers a unit's audit log may lag behind its books before the leader waits for it.",
  }),
});

const tlsSchema = z.strictObject({
  certFile: z.string().min(1).meta({
    description:
      "PEM file with this server's certificate, followed by its chain. See [TLS](../operate/security.md#tls).",
  }),
  keyFile: z
    .string()
    .min(1)
    .meta({ description: 'PEM file with its private key, which must not have a passphrase.' }),
  caFile: z
    .string()
    .min(1)
    .meta({ description: 'PEM file with the CAs that sign server certificates.' }),
  clientCaFile: z.string().min(1).exactOptional().meta({
    description: 'PEM file with the CAs that sign client certificates. Defaults to `caFile`.',
  }),
  plaintext: z.enum(['off', 'loopback', 'all']).default('off').meta({
    description:
      'Who may connect without TLS: nobody (`off`), clients on this machine (`loopback`), or all clients and servers (`all`), which is for moving a running cluster to TLS.',
  }),
});

/**
 * The fields of one identity provider. All are optional here; `configProblems` checks which are
 * required.
 */
const issuerFields = {
  tokenIssuer: z.string().min(1).exactOptional().meta({
    description: 'The `iss` claim that [tokens](../operate/security.md#tokens) must have.',
  }),
  tokenAudience: z
    .string()
    .min(1)
    .exactOptional()
    .meta({ description: 'The `aud` claim that tokens must have.' }),
  tokenKeysFile: z.string().min(1).exactOptional().meta({
    description:
      "JSON file with the identity provider's JWK set, reloaded when it changes. Tokens need either this or `tokenKeysUrl`.",
  }),
  tokenKeysUrl: z
    .string()
    .refine(isHttpsUrl, 'must be an https:// URL without a user or password')
    .exactOptional()
    .meta({ description: "The HTTPS URL of the provider's JWK set (its `jwks_uri`)." }),
  tokenKeysCaFile: z.string().min(1).exactOptional().meta({
    description:
      'PEM file with the CAs to trust for `tokenKeysUrl`. Defaults to those that Node trusts.',
  }),
  tokenNameClaim: z.string().min(1).exactOptional().meta({
    description: "The claim that holds the caller's name. Defaults to `sub`.",
  }),
  tokenGroupsClaim: z.string().min(1).exactOptional().meta({
    description: "The claim that lists the caller's groups. Defaults to `groups`.",
  }),
  tokenType: z.string().min(1).exactOptional().meta({
    description:
      "The `typ` that a token's header must have. By default `at+jwt`, `JWT`, `JOSE` and none are accepted.",
  }),
  allowIdTokens: z.boolean().exactOptional().meta({
    description:
      'Accepts ID tokens too. Set it only for a provider whose access tokens look like ID tokens.',
  }),
};

const otherIssuerSchema = z.strictObject({
  label: z.string().regex(ISSUER_LABEL, 'must be 1 to 32 of a-z, 0-9 and -'),
  ...issuerFields,
});

const accessSchema = z.strictObject({
  administrators: z.array(z.string()).max(64).default([]).meta({
    description:
      'Names that are administrators without a grant, such as `cert:alice`, until `access revoke` [overrides this setting](../operate/security.md#administrators). If the list is not empty when the cluster is created, the cluster has [access control](../operate/security.md) on from the start.',
  }),
  ...issuerFields,
  otherIssuers: z.array(otherIssuerSchema).max(8).exactOptional().meta({
    description:
      'Up to 8 [more identity providers](../operate/security.md#several-providers). Each has a `label` and the fields from `tokenIssuer` to `allowIdTokens`, and its callers are named `token.LABEL:NAME`.',
  }),
});

const auditSchema = z.strictObject({
  enabled: z.boolean().default(true).meta({
    description: 'Whether the server keeps an audit log. It also needs `secretFile`.',
  }),
  secretFile: z.string().min(1).exactOptional().meta({
    description:
      'The audit secret: a file with one line of 64 hex digits (`openssl rand -hex 32`) per generation of signing keys. All servers need the same file, and nobody else may read it. Without it there is no audit log.',
  }),
  checkpointMs: ms().default(1_000).meta({
    description: 'The interval between signed checkpoints while there are new bookings.',
    unit: 'ms',
  }),
  sealMs: z.int().min(1_000).max(86_400_000).default(600_000).meta({
    description:
      'The interval between seals while there are new bookings. A seal records the state of every account that has changed.',
    unit: 'ms',
  }),
});

const archiveSchema = z.strictObject({
  logArchivers: z.array(z.string()).max(64).default(['cert:backup']).meta({
    description:
      'Auditors that may [move old files of the access log](../operate/security.md#archiving) from this server into a backup. Until rights are in force, every caller may do so, unless this list is empty.',
  }),
  minimumDays: z.number().min(0).max(36_500).default(HORIZON_DAYS_MIN).meta({
    description:
      'The minimum age of a [horizon](../operate/archive.md). This server refuses a more recent horizon. Lower it only for tests and demos.',
    unit: 'days',
  }),
});

/**
 * The schema of one server's configuration. docs/reference/configuration.md is generated from its
 * descriptions, units and defaults.
 */
export const configSchema = z.strictObject({
  clusterId: z.string().regex(CLUSTER_ID, 'must be 32 hex digits, lower case').meta({
    description:
      'The id of the cluster, as 32 hex digits. Servers and files of another cluster are refused.',
  }),
  server: serverId.meta({
    description: 'The id of this server, which must be listed in `servers`.',
  }),
  zone: zoneName.exactOptional().meta({
    description: 'The zone of this server. If given, it must match its entry in `servers`.',
  }),
  dataDir: z.string().min(1).meta({
    description: "The directory for all of this server's data. No other server may use it.",
  }),
  listen: address().exactOptional().meta({
    description:
      "The host:port to listen on for clients. Defaults to this server's `address` in `servers`.",
  }),
  peerListen: address().exactOptional().meta({
    description:
      "The host:port to listen on for other servers. Defaults to this server's `peerAddress` in `servers`.",
  }),
  metricsListen: address().exactOptional().meta({
    description:
      'The host:port for `/metrics`, `/livez` and `/readyz`, which are off without it. With `tls`, an address other than loopback serves HTTPS, and `/metrics` needs a certificate or a token.',
  }),
  consoleListen: address().exactOptional().meta({
    description:
      'The host:port for the [console](../operate/console.md), which is off without it. Browsers need the same credentials and roles as other clients.',
  }),
  httpListen: address().exactOptional().meta({
    description:
      'The host:port for the [HTTP/JSON API](../develop/http.md), which is off without it. It has the same TLS, rights and limits as `listen`.',
  }),
  drill: z.boolean().default(false).meta({
    description:
      'Opens the control socket for drills, through which any user of this machine can break the links between servers. Not for production.',
  }),
  controlPort: z.int().min(1).max(PORT_MAX).exactOptional().meta({
    description:
      'The port of the control socket on 127.0.0.1. Required with `drill`, and refused without it.',
  }),
  movableClock: z.boolean().exactOptional().meta({
    description:
      'Lets a [test](../develop/testing.md) move the clock forward through the control socket. Only with `drill`, for a single server that listens on loopback.',
  }),
  allowNonLoopback: z.boolean().default(false).meta({
    description:
      'Allows addresses other than loopback without `tls`. Use it only on a network that you trust.',
  }),
  tls: tlsSchema.exactOptional().meta({ description: 'Encrypts all connections.' }),
  access: accessSchema.prefault({}).meta({ description: 'How callers are identified.' }),
  zones: z
    .array(zoneSchema)
    .min(1)
    .default([
      { name: 'hz1', city: 'hangzhou', leaderWeight: 1 },
      { name: 'hz2', city: 'hangzhou', leaderWeight: 1 },
      { name: 'sh1', city: 'shanghai', leaderWeight: 0 },
    ])
    .meta({
      description:
        "The zones of a new cluster. Afterwards `evenkeel zone` changes them. With `join`, the list must include this server's zone.",
    }),
  copies: z.literal([3, 5]).default(REPLICAS_BY_DEFAULT).meta({
    description:
      'Replicas of each unit in a new cluster. If there are more servers, the units are distributed over them from the start. Afterwards `evenkeel unit balance` changes the number.',
  }),
  servers: z.array(serverSchema).min(1).meta({
    description:
      'The servers that the cluster was created with. With `join`, list the running servers and this server.',
  }),
  join: z.boolean().default(false).meta({
    description:
      'Marks a new server of a running cluster, which waits for `evenkeel member add`. It matters only at the first start.',
  }),
  units: z.int().min(1).max(256).default(4).meta({
    description:
      'The number of units (shards). It is fixed when the cluster is created, and must be the same on all servers. `evenkeel init` always sets it, and for the default layout also sets `spareUnits`.',
  }),
  spareUnits: z.int().min(0).max(255).default(0).meta({
    description:
      'The number of spare units. These are the last units, and stay nearly empty until programs choose them for new customers. It must be below `units`, is fixed when the cluster is created, and must be the same on all servers.',
  }),
  ledgers: z
    .array(ledgerSchema)
    .min(1)
    .max(LEDGERS_MAX)
    .default([
      { ledger: 156, currency: 'CNY', scale: 2 },
      { ledger: 203, currency: 'CZK', scale: 2 },
      { ledger: 392, currency: 'JPY', scale: 0 },
      { ledger: 840, currency: 'USD', scale: 2 },
      { ledger: 978, currency: 'EUR', scale: 2 },
    ])
    .meta({
      description: 'The ledgers of a new cluster. Afterwards `evenkeel ledger add` adds more.',
    }),
  links: linkRulesSchema.default([]).meta({
    description:
      'Rules that emulate a network between servers on one machine. They may name zones and servers that are added later.',
  }),
  consensus: consensusSchema
    .prefault({})
    .meta({ description: 'Election timing. Must be the same on all servers.' }),
  limits: limitsSchema.prefault({}).meta({ description: 'Limits on memory and disk use.' }),
  audit: auditSchema
    .prefault({})
    .meta({ description: 'The audit log. Must be the same on all servers.' }),
  archive: archiveSchema
    .prefault({})
    .meta({ description: 'Archiving. Must be the same on all servers.' }),
});

/** The content of a configuration file. */
export type ConfigInput = z.input<typeof configSchema>;
/**
 * A parsed configuration whose fields are each valid alone. `configProblems` checks them against
 * each other.
 */
export type ConfigFields = z.output<typeof configSchema>;
