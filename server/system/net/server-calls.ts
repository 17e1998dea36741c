import {
  type DescMessage,
  type DescMethod,
  fromBinary,
  type MessageInitShape,
  type MessageShape,
} from '@bufbuild/protobuf';
import { type ChannelCredentials, Client, credentials } from '@grpc/grpc-js';
import { encodeMessage } from '../../core/codec/messages.ts';

/** Default deadline of a unary call to another server. */
export const CALL_MS_MAX = 2_000;

/**
 * Maximum backoff between attempts to reconnect to a server that is down. gRPC adds ±20 % of
 * jitter.
 */
export const RECONNECT_MS_MAX = 1_000;

const OPTIONS = {
  // Keepalive pings during calls detect a hung server, since an export may take long.
  'grpc.keepalive_time_ms': 10_000,
  'grpc.keepalive_timeout_ms': 5_000,
  // With the default backoff, a server that comes back would not be called for up to 2 minutes, and
  // would cosign nothing until then.
  'grpc.initial_reconnect_backoff_ms': 100,
  'grpc.max_reconnect_backoff_ms': RECONNECT_MS_MAX,
  // By default a server that has moved to another IP address would be followed only after 30 s.
  'grpc.dns_min_time_between_resolutions_ms': RECONNECT_MS_MAX,
  // Servers reach each other directly. A proxy in their environment is meant for buckets and token
  // keys.
  'grpc.enable_http_proxy': 0,
};

export interface TypedMethod<Input extends DescMessage, Output extends DescMessage>
  extends Pick<DescMethod, 'name' | 'parent'> {
  readonly input: Input;
  readonly output: Output;
}

/**
 * Makes gRPC calls to specific servers. Implemented by `ServerCalls` for servers, and by
 * `UserCalls` for commands.
 */
export type GrpcCalls = Pick<ServerCalls, 'call' | 'stream' | 'close'>;

const pass = (bytes: Buffer): Buffer => bytes;

/**
 * Makes gRPC calls to a specific server's client address, with one cached channel per address.
 * Calls fail with grpc-js's ServiceError, and are never retried.
 */
export class ServerCalls {
  readonly #clients = new Map<string, Client>();
  readonly #credentialsFor: (address: string) => ChannelCredentials;

  constructor(
    credentialsFor: (address: string) => ChannelCredentials = () => credentials.createInsecure(),
  ) {
    this.#credentialsFor = credentialsFor;
  }

  async call<Input extends DescMessage, Output extends DescMessage>(
    address: string,
    method: TypedMethod<Input, Output>,
    request: MessageInitShape<Input>,
    withinMs = CALL_MS_MAX,
  ): Promise<MessageShape<Output>> {
    const { promise, resolve, reject } = Promise.withResolvers<Buffer>();
    this.#client(address).makeUnaryRequest(
      pathOf(method),
      pass,
      pass,
      encodeMessage(method.input, request),
      { deadline: Date.now() + withinMs },
      (error, response) => (error === null ? resolve(response!) : reject(error)),
    );
    return fromBinary(method.output, await promise);
  }

  /**
   * Yields the responses of a server stream. Throws the reason of `signal` once that is aborted.
   */
  async *stream<Input extends DescMessage, Output extends DescMessage>(
    address: string,
    method: TypedMethod<Input, Output>,
    request: MessageInitShape<Input>,
    signal: AbortSignal,
  ): AsyncGenerator<MessageShape<Output>> {
    const bytes = encodeMessage(method.input, request);
    const call = this.#client(address).makeServerStreamRequest(pathOf(method), pass, pass, bytes);
    const cancel = () => call.cancel();
    signal.addEventListener('abort', cancel);
    try {
      for await (const message of call as AsyncIterable<Buffer>) {
        yield fromBinary(method.output, message);
      }
    } catch (error) {
      signal.throwIfAborted();
      throw error;
    } finally {
      signal.removeEventListener('abort', cancel);
      call.cancel();
    }
  }

  close(): void {
    for (const client of this.#clients.values()) client.close();
    this.#clients.clear();
  }

  #client(address: string): Client {
    const cached = this.#clients.get(address);
    if (cached !== undefined) return cached;
    const client = new Client(address, this.#credentialsFor(address), OPTIONS);
    this.#clients.set(address, client);
    return client;
  }
}

export function pathOf({ parent, name }: Pick<DescMethod, 'name' | 'parent'>): string {
  return `/${parent.typeName}/${name}`;
}
