import { setMaxListeners } from 'node:events';
import { Base, type BaseOptions } from '@platformatic/kafka';
import { FeedError } from '../error.ts';

/** What one Kafka broker reports about itself and its cluster. */
export interface BrokerView {
  /** Addresses of the brokers that this broker believes to be alive. */
  readonly alive: readonly string[];
  /** The highest version that the broker supports of each Kafka API, by API name. */
  readonly versions: ReadonlyMap<string, number>;
}

/** Fetches one broker's view of its cluster. Rejects when `signal` is aborted. */
export type ProbeBroker = (broker: string, signal: AbortSignal) => Promise<BrokerView>;

const FIRST_ANSWER_MS_MAX = 10_000;
const OTHER_ANSWERS_MS_MAX = 2_000;
const ADVERTISED_BROKERS_MAX = 9;
/** The version of AddPartitionsToTxn that the producer uses. It requires Kafka 2.8. */
const ADD_PARTITIONS_VERSION = 3;

/**
 * Returns the Kafka brokers that answer, the one with the most current metadata first. The order
 * matters because the client library sends each metadata request to the first broker of its list,
 * and remembers no failures.
 *
 * A broker that has lost its controller still answers, with stale metadata. The other brokers no
 * longer list it as alive, so brokers are ranked by the number of responses that list them.
 */
export async function findBrokers(given: readonly string[], probe: ProbeBroker): Promise<string[]> {
  const first = await withDeadline(FIRST_ANSWER_MS_MAX, (signal) =>
    Promise.any(given.map(async (broker) => ({ broker, ...(await probe(broker, signal)) }))),
  );
  const others = first.alive.filter((broker) => broker !== first.broker);
  const responses = await withDeadline(OTHER_ANSWERS_MS_MAX, (signal) =>
    Promise.allSettled(
      others
        .slice(0, ADVERTISED_BROKERS_MAX)
        .map(async (broker) => ({ broker, ...(await probe(broker, signal)) })),
    ),
  );
  // The first address may be a load balancer, which leads to any broker, so it loses a tie.
  const views = [
    ...responses.flatMap((one) => (one.status === 'fulfilled' ? one.value : [])),
    first,
  ];
  const votes = (broker: string) => views.filter(({ alive }) => alive.includes(broker)).length;
  views.sort((a, b) => votes(b.broker) - votes(a.broker));
  checkRelease(views[0]!.broker, views[0]!);
  return views.map(({ broker }) => broker);
}

export function brokerProbe(options: Omit<BaseOptions, 'bootstrapBrokers'>): ProbeBroker {
  return async (broker, signal) => {
    const client = new Base({ ...options, bootstrapBrokers: [broker], retries: 0 });
    const silent = Promise.withResolvers<never>();
    signal.addEventListener('abort', () => silent.reject(new Error(`${broker} does not answer`)));
    try {
      return await Promise.race([viewOf(client), silent.promise]);
    } finally {
      // An orderly close would wait for a connection that is still being established.
      const sockets = [...client.connections].map(([, { socket }]) => socket);
      const closed = client.close();
      for (const socket of sockets) socket.destroy();
      await closed;
    }
  };
}

async function viewOf(client: Base): Promise<BrokerView> {
  const { brokers } = await client.metadata({ topics: [] });
  const apis = await client.listApis();
  return {
    alive: [...brokers.values()].map(({ host, port }) =>
      host.includes(':') ? `[${host}]:${port}` : `${host}:${port}`,
    ),
    versions: new Map(apis.map(({ name, maxVersion }) => [name, maxVersion])),
  };
}

/** Runs `work` with a signal that is aborted after `ms`, or when the work is done. */
async function withDeadline<T>(ms: number, work: (signal: AbortSignal) => Promise<T>): Promise<T> {
  const over = new AbortController();
  setMaxListeners(0, over.signal);
  const timer = setTimeout(() => over.abort(), ms);
  try {
    return await work(over.signal);
  } finally {
    clearTimeout(timer);
    over.abort();
  }
}

function checkRelease(broker: string, { versions }: BrokerView): void {
  if ((versions.get('AddPartitionsToTxn') ?? -1) >= ADD_PARTITIONS_VERSION) return;
  throw new FeedError(
    'unknown_target',
    `the broker ${broker} does not support the transactions of Kafka 2.8 and later. Upgrade the brokers`,
  );
}
