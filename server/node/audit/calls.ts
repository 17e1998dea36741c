import {
  type DescMessage,
  fromBinary,
  type MessageInitShape,
  type MessageShape,
} from '@bufbuild/protobuf';
import {
  type ChannelCredentials,
  Client,
  credentials,
  type ServiceError,
  status,
} from '@grpc/grpc-js';
import type { BundlePart, BundleRequest } from '../../../ledger/audit/bundle/request.ts';
import {
  Audit,
  ExportRequestSchema,
  ExportResponseSchema,
} from '../../../proto/evenkeel/v1/audit_pb.ts';
import { encodeMessage } from '../../core/codec/messages.ts';
import { messageOf } from './export/request.ts';
import type { Cosignature, LogHead } from './signing/cosignature.ts';
import type { ServerKeys } from './signing/signatures.ts';

/** An answer that takes longer counts as none. */
const CALL_MS_MAX = 2_000;

const OPTIONS = {
  // Pings go while calls wait, so that a server that hangs is noticed. An export may take long.
  'grpc.keepalive_time_ms': 10_000,
  'grpc.keepalive_timeout_ms': 5_000,
  // By default a server that comes back would be asked again only after up to two minutes, and
  // would cosign nothing until then.
  'grpc.initial_reconnect_backoff_ms': 100,
  'grpc.max_reconnect_backoff_ms': 1_000,
};

const { method } = Audit;
const pass = (bytes: Buffer): Buffer => bytes;

/** Calls the Audit service of other servers, at the addresses that their users know. */
export class AuditCalls {
  readonly #clients = new Map<string, Client>();
  readonly #credentialsFor: (address: string) => ChannelCredentials;

  constructor(
    credentialsFor: (address: string) => ChannelCredentials = () => credentials.createInsecure(),
  ) {
    this.#credentialsFor = credentialsFor;
  }

  async cosign(address: string, heads: readonly LogHead[]): Promise<readonly Cosignature[]> {
    const asked = heads.map(({ size, ...head }) => ({ ...head, size: BigInt(size) }));
    const { cosignatures } = await this.#call(address, method.cosign, { heads: asked });
    return cosignatures.map(({ line, key, differs, signedSize }) => ({
      line,
      key,
      differs,
      signedSize: Number(signedSize),
    }));
  }

  async keep(address: string, notes: readonly string[]): Promise<void> {
    await this.#call(address, method.keepCheckpoints, { notes: [...notes] });
  }

  /** Gives the server's newest checkpoint of a log, or null if it has none. */
  async checkpoint(address: string, log: number): Promise<string | null> {
    try {
      return (await this.#call(address, method.getCheckpoint, { log })).note;
    } catch (error) {
      if ((error as ServiceError).code === status.NOT_FOUND) return null;
      throw error;
    }
  }

  /** Seals the epoch `epoch`, or a new one if that is 0, and gives its number. */
  async seal(address: string, epoch: number, withinMs: number): Promise<number> {
    return (await this.#call(address, method.seal, { epoch }, withinMs)).epoch;
  }

  /** Gives the generation of the new keys. */
  async rotateKeys(address: string, withinMs: number): Promise<number> {
    return (await this.#call(address, method.rotateKeys, {}, withinMs)).generation;
  }

  keys(address: string, withinMs = CALL_MS_MAX): Promise<ServerKeys> {
    return this.#call(address, method.getAuditKeys, {}, withinMs);
  }

  /**
   * Yields the files of a bundle in pieces. The server makes a piece only when one is taken. Fails
   * with the ServiceError of grpc-js, or with the reason of `signal`.
   */
  async *export(
    address: string,
    request: BundleRequest,
    signal: AbortSignal,
  ): AsyncGenerator<BundlePart> {
    const bytes = encodeMessage(ExportRequestSchema, messageOf(request));
    const path = '/evenkeel.v1.Audit/Export';
    const call = this.#client(address).makeServerStreamRequest(path, pass, pass, bytes);
    const cancel = () => call.cancel();
    signal.addEventListener('abort', cancel);
    try {
      for await (const message of call as AsyncIterable<Buffer>) {
        const { path, content } = fromBinary(ExportResponseSchema, message);
        yield { path, bytes: content };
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

  async #call<Input extends DescMessage, Output extends DescMessage>(
    address: string,
    {
      name,
      input,
      output,
    }: { readonly name: string; readonly input: Input; readonly output: Output },
    request: MessageInitShape<Input>,
    withinMs = CALL_MS_MAX,
  ): Promise<MessageShape<Output>> {
    const bytes = encodeMessage(input, request);
    const { promise, resolve, reject } = Promise.withResolvers<Buffer>();
    this.#client(address).makeUnaryRequest(
      `/evenkeel.v1.Audit/${name}`,
      pass,
      pass,
      bytes,
      { deadline: Date.now() + withinMs },
      (error, response) => (error === null ? resolve(response!) : reject(error)),
    );
    return fromBinary(output, await promise);
  }

  #client(address: string): Client {
    const known = this.#clients.get(address);
    if (known !== undefined) return known;
    const client = new Client(address, this.#credentialsFor(address), OPTIONS);
    this.#clients.set(address, client);
    return client;
  }
}
