import { type ServiceError, status } from '@grpc/grpc-js';
import type { BundlePart, BundleRequest } from '../../ledger/audit/bundle/request.ts';
import type { BackupRequest } from '../../ledger/backup/cut.ts';
import { Audit } from '../../proto/evenkeel/v1/audit_pb.ts';
import { parseServers, Trailer } from '../../proto/trailers.ts';
import { type GrpcCalls, ServerCalls } from '../system/net/server-calls.ts';
import { messageOf } from './export/request.ts';
import type { Cosignature, LogHead } from './signing/cosignature.ts';
import type { ServerKeys } from './signing/signatures.ts';
import type { KnownHeads } from './thread/messages.ts';

const { method } = Audit;
const TRANSIENT = [status.UNAVAILABLE, status.RESOURCE_EXHAUSTED];

/**
 * Returns the server addresses to which a refusal redirects its caller, or null for any other
 * error. A redirected call has had no effect.
 */
function redirectsOf(error: unknown): readonly string[] | null {
  const { metadata, servers } = error as Partial<ServiceError & { servers: readonly string[] }>;
  const [value] = metadata?.get(Trailer.servers) ?? [];
  return value === undefined ? (servers ?? null) : parseServers(value.toString());
}

/**
 * Calls `ask` with `address`. While the result is UNAVAILABLE or RESOURCE_EXHAUSTED, tries each
 * server to which a refusal has redirected, once.
 */
export async function withRedirects<T>(
  address: string,
  ask: (address: string) => Promise<T>,
): Promise<T> {
  const tried = new Set([address]);
  let last: unknown;
  // Iterating a Set also visits the items added meanwhile.
  for (const next of tried) {
    try {
      return await ask(next);
    } catch (error) {
      if (!TRANSIENT.includes((error as ServiceError).code)) throw error;
      for (const other of redirectsOf(error) ?? []) tried.add(other);
      last = error;
    }
  }
  throw last;
}

type Parts = AsyncGenerator<BundlePart>;

/** Client for the Audit gRPC service of other servers. */
export class AuditCalls {
  readonly #calls: GrpcCalls;

  constructor(calls: GrpcCalls = new ServerCalls()) {
    this.#calls = calls;
  }

  close(): void {
    this.#calls.close();
  }

  async cosign(
    address: string,
    heads: readonly LogHead[],
    withinMs?: number,
  ): Promise<readonly Cosignature[]> {
    const request = { heads: heads.map(({ size, ...head }) => ({ ...head, size: BigInt(size) })) };
    const { cosignatures } = await this.#calls.call(address, method.cosign, request, withinMs);
    return cosignatures.map(({ line, key, differs, signedSize }) => ({
      line,
      key,
      differs,
      signedSize: Number(signedSize),
    }));
  }

  sealHeads(
    address: string,
    epochs: readonly number[],
  ): Promise<KnownHeads & { readonly hasNews: boolean }> {
    return this.#calls.call(address, method.getSealHeads, { epochs: [...epochs] });
  }

  async keep(address: string, notes: readonly string[]): Promise<void> {
    await this.#calls.call(address, method.keepCheckpoints, { notes: [...notes] });
  }

  /** Returns the server's newest signed checkpoint of a log, or null if it has none. */
  async checkpoint(address: string, log: number): Promise<string | null> {
    try {
      return (await this.#calls.call(address, method.getCheckpoint, { log })).note;
    } catch (error) {
      if ((error as ServiceError).code === status.NOT_FOUND) return null;
      throw error;
    }
  }

  /**
   * Has the server take a new balance snapshot of all units if `epoch` is 0, or else wait for the
   * snapshot with that number. Returns the number once the snapshot is signed.
   */
  async seal(address: string, epoch: number, withinMs: number): Promise<number> {
    return (await this.#calls.call(address, method.seal, { epoch }, withinMs)).epoch;
  }

  async confirmBackup(address: string, time: string): Promise<void> {
    await this.#calls.call(address, method.confirmBackup, { timeMs: BigInt(Date.parse(time)) });
  }

  /** Has the server rotate the audit logs' signing keys. Returns the new key generation. */
  async rotateKeys(address: string, withinMs: number): Promise<number> {
    return (await this.#calls.call(address, method.rotateKeys, {}, withinMs)).generation;
  }

  keys(address: string, withinMs?: number): Promise<ServerKeys> {
    return this.#calls.call(address, method.getAuditKeys, {}, withinMs);
  }

  /**
   * Streams the files of an audit bundle in chunks, with backpressure. Fails with the call's error,
   * or with the reason of `signal`.
   */
  export(address: string, request: BundleRequest, signal: AbortSignal): Parts {
    return partsOf(this.#calls.stream(address, method.export, messageOf(request), signal));
  }

  /** Streams the files of a backup's next increment in chunks, with backpressure. */
  backup(address: string, request: BackupRequest, signal: AbortSignal): Parts {
    return partsOf(this.#calls.stream(address, method.backup, request, signal));
  }

  /**
   * Streams another server's response to an encoded request about its replica of `unit`, for an
   * export that this server is making.
   */
  exportUnit(address: string, unit: number, request: Uint8Array, signal: AbortSignal): Parts {
    return partsOf(
      this.#calls.stream(address, method.exportUnit, { unit, question: request }, signal),
    );
  }
}

async function* partsOf(chunks: AsyncIterable<{ path: string; content: Uint8Array }>): Parts {
  for await (const { path, content } of chunks) yield { path, bytes: content };
}
