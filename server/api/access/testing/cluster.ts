import { randomBytes } from 'node:crypto';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { MessageInitShape } from '@bufbuild/protobuf';
import { credentials } from '@grpc/grpc-js';
import { freePorts } from '../../../../live/cluster/free-ports.ts';
import { Access, type GrantRoleRequestSchema } from '../../../../proto/evenkeel/v1/access_pb.ts';
import type { Role } from '../../../core/access/grant.ts';
import { ServerProcess } from '../../../node/process/server-process.ts';
import { checkConfig } from '../../../system/config/config.ts';
import type { ConfigInput } from '../../../system/config/schema.ts';
import { TOLERANT } from '../../../system/config/testing/stalls.ts';
import type { CertPair } from '../../../system/tls/certificate.ts';
import { issueClient, issueServer } from '../../../system/tls/issue.ts';
import { pemOf } from '../../../system/tls/pem.ts';
import { TestPki } from '../../../system/tls/testing/test-pki.ts';
import { roleMessage } from '../../services/access.ts';
import { AUDIENCE, ISSUER, TestProvider, writeKeys } from './provider.ts';
import { TestUser } from './user.ts';

export const ROOT = 'cert:root';

interface Settings {
  readonly administrators?: string[];
  readonly plaintext?: 'off' | 'loopback' | 'all';
  readonly metricsListen?: string;
  readonly access?: NonNullable<ConfigInput['access']>;
  readonly httpListen?: string;
  /** The console port of each server, in the order of the servers. */
  readonly consolePorts?: readonly number[];
}

export type Limits = Partial<
  Pick<
    MessageInitShape<typeof GrantRoleRequestSchema>,
    'ledgers' | 'codes' | 'transfersPerSecond' | 'connections' | 'logging'
  >
>;

/**
 * Real servers in this process, with TLS and tokens. ROOT administers them unless told otherwise.
 */
export class GuardedCluster {
  readonly pki = new TestPki();
  readonly provider = new TestProvider();
  readonly #rows: ConfigInput['servers'];
  readonly #running = new Map<number, ServerProcess>();
  readonly #users: TestUser[] = [];
  readonly #faults: unknown[] = [];
  #root: TestUser | undefined;

  static async start(servers: 1 | 3, settings: Settings = {}): Promise<GuardedCluster> {
    const cluster = new GuardedCluster(await freePorts(2 * servers));
    for (const { id } of cluster.#rows) await cluster.start(id, settings);
    await cluster.ready();
    return cluster;
  }

  private constructor(ports: readonly number[]) {
    this.#rows = Array.from({ length: ports.length / 2 }, (_, i) => ({
      id: i + 1,
      zone: `z${i + 1}`,
      certName: `server-${i + 1}`,
      address: `127.0.0.1:${ports[2 * i]}`,
      peerAddress: `127.0.0.1:${ports[2 * i + 1]}`,
    }));
    const secrets = [0, 1].map(() => `${randomBytes(32).toString('hex')}\n`);
    writeFileSync(this.path('secret'), secrets.join(''), { mode: 0o600 });
    writeKeys(this.path('keys.json'), this.provider);
  }

  get addresses(): string[] {
    return this.#rows.map(({ address }) => address);
  }

  path(name: string): string {
    return join(this.pki.folder, name);
  }

  async start(id: number, settings: Settings = {}) {
    const {
      administrators = [ROOT],
      plaintext = 'loopback',
      consolePorts,
      access,
      ...others
    } = settings;
    const tokens = {
      tokenKeysFile: this.path('keys.json'),
      tokenIssuer: ISSUER,
      tokenAudience: AUDIENCE,
    };
    const input = {
      clusterId: 'ac'.repeat(16),
      server: id,
      dataDir: this.path(`data-${id}`),
      zones: this.#rows.map(({ zone }) => ({ name: zone, city: 'hangzhou', leaderWeight: 1 })),
      servers: this.#rows,
      units: 2,
      consensus: TOLERANT,
      limits: { segmentBytes: 4 << 20 },
      audit: { secretFile: this.path('secret'), checkpointMs: 50 },
      tls: { ...this.pki.writeServer(id), plaintext },
      access: { administrators, ...tokens, ...access },
      ...(consolePorts && { consoleListen: `127.0.0.1:${consolePorts[id - 1]}` }),
      ...others,
    };
    const server = await ServerProcess.start(
      checkConfig(input, 'test'),
      (_level, text, fields) => text.includes('internal error') && this.#faults.push(fields),
      (error) => this.#faults.push(String(error)),
    );
    this.#running.set(id, server);
  }

  async ready(): Promise<void> {
    for (const server of this.#running.values()) await server.ready();
  }

  async stop(id: number): Promise<void> {
    await this.#running.get(id)!.stop();
    this.#running.delete(id);
  }

  /**
   * Returns a client of server `at` with the identity `name`: `cert:…`, `token:…`, `server:…`,
   * `local` or `nobody`.
   */
  async as(name: string, at = 1): Promise<TestUser> {
    const [kind, own = ''] = name.split(':');
    const { ca } = this.pki;
    if (kind === 'cert') return this.connect({ pair: issueClient(ca, own), at });
    if (kind === 'server') return this.connect({ pair: issueServer(ca, [`server-${own}`]), at });
    if (kind === 'token') return this.connect({ token: await this.provider.sign(own), at });
    return this.connect({ isPlain: kind === 'local', at });
  }

  connect(how: { pair?: CertPair; token?: string; isPlain?: boolean; at?: number }): TestUser {
    const pem = how.pair && pemOf(how.pair);
    const own = pem === undefined ? [] : [Buffer.from(pem.key), Buffer.from(pem.cert)];
    const channel = how.isPlain
      ? credentials.createInsecure()
      : credentials.createSsl(readFileSync(this.pki.caFile), own[0], own[1]);
    this.#users.push(new TestUser(this.addresses[(how.at ?? 1) - 1]!, channel, how.token));
    return this.#users.at(-1)!;
  }

  async grant(name: string, role: Role, limits: Limits = {}) {
    this.#root ??= await this.as(ROOT);
    return this.#root.call(Access.method.grantRole, {
      name,
      role: roleMessage(role),
      ...limits,
    });
  }

  async revoke(name: string, role: Role) {
    this.#root ??= await this.as(ROOT);
    return this.#root.call(Access.method.revokeRole, { name, role: roleMessage(role) });
  }

  /** Stops and deletes the cluster. Throws if a server has reported an internal error. */
  async remove(): Promise<void> {
    for (const user of this.#users) user.close();
    await Promise.all([...this.#running.keys()].map((id) => this.stop(id)));
    this.pki.remove();
    if (this.#faults.length > 0) throw new Error(JSON.stringify(this.#faults));
  }
}

/** Encodes a number below 65,536 as an id or an amount of the gRPC API. */
export function u128(value: number): Uint8Array {
  return Uint8Array.of(value >> 8, value & 0xff);
}

export function numberOf(bytes: Uint8Array): number {
  return bytes.reduce((sum, byte) => sum * 256 + byte, 0);
}
