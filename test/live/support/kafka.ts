import { execFile } from 'node:child_process';
import { existsSync, readFileSync, truncateSync, writeFileSync } from 'node:fs';
import { homedir } from 'node:os';
import { join } from 'node:path';
import { isDeepStrictEqual, promisify } from 'node:util';
import {
  AclOperations,
  AclPermissionTypes,
  Admin,
  Consumer,
  FetchIsolationLevels,
  IS_CONTROL,
  Producer,
  ResourcePatternTypes,
  ResourceTypes,
} from '@platformatic/kafka';
import { until } from '../../../live/until.ts';
import { issueCa, issueClient, issueServer } from '../../../server/system/tls/issue.ts';
import { pemOf } from '../../../server/system/tls/pem.ts';
import { Command } from './command.ts';
import { type Defer, tempFolder } from './defer.ts';
import { freePortRange } from './ports.ts';

const FOLDER = join(process.env.XDG_CACHE_HOME || join(homedir(), '.cache'), 'evenkeel-ci/kafka');

export const HAS_KAFKA = existsSync(join(FOLDER, 'installed'));
export const NO_KAFKA = 'Apache Kafka is not here: run test/live/support/kafka-fetch.sh';

/** Each way to log in knows this user. The user has no rights until a test gives some. */
export const USER = 'feed';
export const PASSWORD = 'a secret of this test';

/** These settings let Java start soon, at the cost of its speed later on. */
const JAVA = [
  ...['java', '-XX:TieredStopAtLevel=1', '-XX:+UseSerialGC', '-XX:-UsePerfData', '-Xmx768m'],
  ...['-Dorg.slf4j.simpleLogger.defaultLogLevel=warn', '-cp', join(FOLDER, 'libs/*')],
];
const LISTENERS = ['PLAINTEXT', 'SSL', 'SASL_SSL', 'CONTROLLER', 'RELAYED'] as const;
const { READ_COMMITTED, READ_UNCOMMITTED } = FetchIsolationLevels;
const LOGIN = 'org.apache.kafka.common.security';

export interface Consumed {
  readonly topic: string;
  readonly partition: number;
  readonly key: string;
  readonly value: Buffer;
}

/** Apache Kafka as one process on loopback, with ACLs. Who comes without TLS may do anything. */
export class Kafka {
  readonly folder: string;
  readonly ports: Readonly<Record<(typeof LISTENERS)[number] | 'relay', number>>;
  readonly plain: string;
  readonly admin: Admin;
  readonly #producer: Producer;
  readonly #consumer: Consumer;
  readonly #defer: Defer;
  #broker: Command | null = null;

  static async start(defer: Defer): Promise<Kafka> {
    const kafka = new Kafka(defer, await freePortRange(LISTENERS.length + 1));
    await kafka.#java('kafka.tools.StorageTool', [
      ...['format', '--config', 'server.properties', '--cluster-id', 'ZXZlbmtlZWwta2Fma2EtMQ'],
      ...['--add-scram', `SCRAM-SHA-512=[name=${USER},password=${PASSWORD}]`],
    ]);
    await kafka.run();
    return kafka;
  }

  private constructor(defer: Defer, firstPort: number) {
    this.#defer = defer;
    this.folder = tempFolder(defer);
    const ports = [...LISTENERS, 'relay'].map((name, i) => [name, firstPort + i]);
    this.ports = Object.fromEntries(ports);
    this.plain = `127.0.0.1:${this.ports.PLAINTEXT}`;
    const options = {
      clientId: 'test',
      bootstrapBrokers: [this.plain],
      retries: 50,
      retryDelay: 50,
    };
    this.admin = new Admin(options);
    this.#producer = new Producer(options);
    this.#consumer = new Consumer({ ...options, groupId: 'test' });
    for (const client of [this.admin, this.#producer, this.#consumer]) defer(() => client.close());
    const ca = issueCa('the bank');
    const [server, client] = [pemOf(issueServer(ca, ['127.0.0.1'])), pemOf(issueClient(ca, USER))];
    const files = {
      'ca.pem': pemOf(ca).cert,
      'broker.pem': server.key + server.cert,
      'client.pem': client.cert,
      'client.key': client.key,
      'server.properties': this.#properties(),
    };
    for (const [name, text] of Object.entries(files)) writeFileSync(join(this.folder, name), text);
  }

  /** Starts the broker on the data that it has, and comes back when it serves. */
  async run(): Promise<void> {
    const args = ['-Dorg.slf4j.simpleLogger.log.kafka.server.KafkaRaftServer=info', 'kafka.Kafka'];
    this.#broker = new Command(this.#defer, [...args, 'server.properties'], {}, this.folder, JAVA);
    await this.#broker.says('stderr', /Kafka Server started/, 120_000);
  }

  async kill(): Promise<void> {
    this.#broker!.signal('SIGKILL');
    await this.#broker!.ended;
  }

  /** Takes the last marker from a partition of the killed broker, as if it had not been written. */
  dropMarker(partition: string): void {
    const path = join(this.folder, 'data', partition, `${'0'.repeat(20)}.log`);
    const log = readFileSync(path);
    // A batch has its length at byte 8, counted from byte 12, and its attributes at byte 21.
    let last = 0;
    for (let at = 0; at < log.length; at += 12 + log.readInt32BE(at + 8)) last = at;
    if ((log.readInt16BE(last + 21) & IS_CONTROL) === 0) throw new Error(`no marker ends ${path}`);
    truncateSync(path, last);
  }

  /** Makes a topic as somebody else might have, with one message if a value is given. */
  async makeTopic(
    topic: string,
    partitions: number,
    configs: Record<string, string>,
    value?: string,
  ): Promise<void> {
    const entries = Object.entries(configs).map(([name, setting]) => ({ name, value: setting }));
    await this.admin.createTopics({ topics: [topic], partitions, configs: entries });
    await until(topic, 20_000, async () => (await this.ends()).has(topic));
    if (value === undefined) return;
    const message = { topic, key: Buffer.from('evenkeel-feed'), value: Buffer.from(value) };
    await this.#producer.send({ messages: [message] });
  }

  /** Gives each topic with the ends of its partitions. */
  async ends(isolationLevel: number = READ_UNCOMMITTED): Promise<Map<string, bigint[]>> {
    const topics = await this.admin.listTopics();
    this.#consumer.clearMetadata();
    return topics.length === 0 ? new Map() : this.#consumer.listOffsets({ topics, isolationLevel });
  }

  /** The broker answers a commit before it writes the markers, which move the ends once more. */
  async settle(): Promise<void> {
    await until('transactions to end', 20_000, async () =>
      isDeepStrictEqual(await this.ends(READ_COMMITTED), await this.ends()),
    );
  }

  /** Gives `USER` the rights that the manual asks for, and no others. */
  async allow(topic: string): Promise<void> {
    const { READ, WRITE, DESCRIBE_CONFIGS, CREATE } = AclOperations;
    const rights = [
      ...[READ, WRITE, DESCRIBE_CONFIGS, CREATE].map((operation) => ({
        resourceType: ResourceTypes.TOPIC,
        resourcePatternType: ResourcePatternTypes.PREFIXED,
        operation,
      })),
      {
        resourceType: ResourceTypes.TRANSACTIONAL_ID,
        resourcePatternType: ResourcePatternTypes.LITERAL,
        operation: WRITE,
      },
    ];
    const shared = {
      resourceName: topic,
      principal: `User:${USER}`,
      host: '*',
      permissionType: AclPermissionTypes.ALLOW,
    };
    const creations = rights.map((right) => ({ ...right, ...shared }));
    await this.admin.createAcls({ creations });
    const filter = creations.at(-1)!;
    await until('ACLs', 20_000, async () => (await this.admin.describeAcls({ filter })).length > 0);
  }

  /** Reads all that is committed in these topics with Kafka's own consumer. */
  async consumeWithJava(...topics: string[]): Promise<Consumed[]> {
    const printed = await this.#java(join(import.meta.dirname, 'kafka-read.java'), [
      this.plain,
      ...topics,
    ]);
    return printed
      .split('\n')
      .filter((line) => line !== '')
      .map((line) => {
        const [topic = '', partition, key = '', value = ''] = line.split('\t');
        return { topic, partition: Number(partition), key, value: Buffer.from(value, 'base64') };
      });
  }

  async #java(main: string, args: readonly string[]): Promise<string> {
    const options = { cwd: this.folder, timeout: 120_000, maxBuffer: 500 << 20 };
    return (await promisify(execFile)(JAVA[0]!, [...JAVA.slice(1), main, ...args], options)).stdout;
  }

  #properties(): string {
    const { ports } = this;
    const at = (name: string, port: number) => `${name}://127.0.0.1:${port}`;
    const advertised = LISTENERS.map((name) =>
      at(name, ports[name === 'RELAYED' ? 'relay' : name]),
    );
    const sasl = 'listener.name.sasl_ssl';
    return `
      process.roles=broker,controller
      node.id=1
      log.dirs=data
      listeners=${LISTENERS.map((name) => at(name, ports[name])).join(',')}
      advertised.listeners=${advertised.join(',')}
      listener.security.protocol.map=PLAINTEXT:PLAINTEXT,SSL:SSL,SASL_SSL:SASL_SSL,CONTROLLER:PLAINTEXT,RELAYED:PLAINTEXT
      controller.listener.names=CONTROLLER
      controller.quorum.voters=1@127.0.0.1:${ports.CONTROLLER}
      broker.heartbeat.interval.ms=500
      broker.session.timeout.ms=3000
      num.network.threads=1
      log.cleaner.dedupe.buffer.size=4000000
      log.index.size.max.bytes=100000
      transaction.state.log.num.partitions=1
      transaction.state.log.replication.factor=1
      transaction.state.log.min.isr=1
      authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer
      super.users=User:ANONYMOUS
      ssl.keystore.type=PEM
      ssl.keystore.location=broker.pem
      ssl.truststore.type=PEM
      ssl.truststore.location=ca.pem
      ssl.principal.mapping.rules=RULE:^CN=(.*)$/$1/
      listener.name.ssl.ssl.client.auth=required
      sasl.enabled.mechanisms=SCRAM-SHA-512,PLAIN,OAUTHBEARER
      ${sasl}.scram-sha-512.sasl.jaas.config=${LOGIN}.scram.ScramLoginModule required;
      ${sasl}.plain.sasl.jaas.config=${LOGIN}.plain.PlainLoginModule required user_${USER}="${PASSWORD}";
      ${sasl}.oauthbearer.sasl.jaas.config=${LOGIN}.oauthbearer.OAuthBearerLoginModule required unsecuredLoginStringClaim_sub="broker";
    `;
  }
}
