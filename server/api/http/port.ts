import type { IncomingMessage } from 'node:http';
import { type handleUnaryCall, status } from '@grpc/grpc-js';
import { JOBS_WORKER } from '../../../package/files.ts';
import { ClusterHeader, Trailer } from '../../../proto/trailers.ts';
import { EvenkeelError } from '../../core/error.ts';
import type { ServerConfig } from '../../system/config/config.ts';
import type { ConnectionInfo, ConnectionRules } from '../../system/net/connection-info.ts';
import { type HttpReply, serveHttp } from '../../system/net/http-port.ts';
import { pathOf } from '../../system/net/server-calls.ts';
import type { Caller } from '../access/caller.ts';
import { type CallRule, OPENAPI_RULE, ruleOf } from '../access/rules.ts';
import { isOwnHost } from '../console/addresses.ts';
import { JobThread } from '../jobs/thread.ts';
import { requesterOf } from '../services/admission-queues.ts';
import type { Authorizer } from '../services/authorizer.ts';
import { assertMayOpen, OPENING } from '../services/bank-agent.ts';
import { checkCluster, type Lineage } from '../services/cluster-check.ts';
import { CONNECTIONS_MAX } from '../services/limits.ts';
import type { ServicesHandle } from '../services/register.ts';
import { type CallStatus, errorCodeOf, HTTP_STATUSES, withTrailer } from '../services/status.ts';
import { type OnDefect, toReportedStatus } from '../services/unary.ts';
import { BodyBuffers, discardBody, refused, tooLarge } from './body.ts';
import { CALLS } from './calls.ts';
import {
  BODY_BYTES_MAX,
  IDLE_TIMEOUT_MS,
  OPENING_BODY_BYTES_MAX,
  RETRY_AFTER_S,
  SMALL_BODY_BYTES,
  UNANSWERED_MAX,
} from './limits.ts';
import type { TranslationJob } from './translate.ts';

export interface JsonPortDeps {
  readonly config: ServerConfig;
  readonly version: string;
  readonly connRules: ConnectionRules | null;
  readonly auth: Authorizer;
  readonly lineage: Lineage;
  readonly services: Pick<ServicesHandle, 'handlerOf' | 'rateLimits'>;
  readonly onDefect: OnDefect;
}

export interface JsonPort {
  /**
   * Refuses new calls from now on, so that clients use other servers. Returns whether all earlier
   * calls are answered.
   */
  drain(): boolean;
  close(): void;
}

type Headers = Record<string, string>;
type Threads = Readonly<Record<'small' | 'large', JobThread>>;

const OPENAPI_PATHS = ['/openapi.json', '/v1/openapi.json'];
const JSON_TYPE = /^application\/json *(; *charset="?utf-8"? *)?$/i;

const DEFAULT_HEADERS: Headers = {
  'content-type': 'application/json',
  'cache-control': 'no-store',
  'x-content-type-options': 'nosniff',
};

/** HTTP statuses, by error code, for the errors that have no matching gRPC status. */
const HTTP_ONLY_STATUSES: Readonly<Record<string, number>> = {
  foreign_origin: 403,
  unknown_call: 404,
  wrong_method: 405,
  request_incomplete: 408,
  message_too_large: 413,
  wrong_content_type: 415,
  foreign_host: 421,
};

/** The fallback error body for when the worker thread that writes JSON is unavailable. */
const NO_WORKER =
  '{"code":"unavailable","message":"this server cannot answer in JSON now, and the outcome is unknown; send the same request to any server","nothingDone":false}\n';

/**
 * Starts the HTTP server that offers the unary calls as JSON, with the same authorization as gRPC.
 * Throws `port_in_use`.
 */
export async function serveJson(address: string, deps: JsonPortDeps): Promise<JsonPort> {
  // Separate threads, so that a payment never waits behind a job of the service Bank or a large
  // body.
  const thread = () => new JobThread(JOBS_WORKER, deps.onDefect);
  const jobs = { small: thread(), large: thread() };
  const api = new JsonApi(address, deps, jobs);
  const port = await serveHttp(address, {
    tls: deps.connRules?.tls ?? null,
    connectionsMax: CONNECTIONS_MAX,
    idleTimeoutMs: IDLE_TIMEOUT_MS,
    unansweredMax: UNANSWERED_MAX,
    answer: (request) => api.answer(request),
    onDefect: deps.onDefect,
  });
  const close = () => {
    port.close();
    for (const one of Object.values(jobs)) void one.close();
  };
  return { drain: () => api.drain(), close };
}

/**
 * Serves JSON requests by moving bytes between the socket, the translating workers and the gRPC
 * handlers. It never parses them on the main thread.
 */
class JsonApi {
  readonly #address: string;
  readonly #deps: JsonPortDeps;
  readonly #jobs: Threads;
  readonly #bodies = new BodyBuffers();
  #document: Uint8Array | null = null;
  #unanswered = 0;
  #isDraining = false;

  constructor(address: string, deps: JsonPortDeps, jobs: Threads) {
    this.#jobs = jobs;
    this.#address = address;
    this.#deps = deps;
  }

  drain(): boolean {
    this.#isDraining = true;
    return this.#unanswered === 0;
  }

  async answer(request: IncomingMessage): Promise<HttpReply> {
    const headers = { ...DEFAULT_HEADERS };
    this.#unanswered += 1;
    try {
      const outcome = await this.#outcome(request, headers).catch((error) => this.#statusOf(error));
      if (outcome instanceof Uint8Array) return { status: 200, body: outcome, headers };
      return await this.#failure(outcome, request, headers);
    } finally {
      this.#unanswered -= 1;
    }
  }

  /**
   * Serves a request, and returns its JSON response or error status. Adds to `headers` those that
   * are sent in both cases.
   */
  async #outcome(request: IncomingMessage, headers: Headers): Promise<Uint8Array | CallStatus> {
    const { auth, connRules, lineage, services } = this.#deps;
    const conn = auth.httpConnOf(request.socket, connRules);
    this.#checkSource(request, conn);
    const [path] = request.url!.split('?') as [string];
    const method = CALLS.get(path);
    if (method === undefined && !OPENAPI_PATHS.includes(path)) {
      throw refused('unknown_call', 'there is no such call; GET /openapi.json lists them');
    }
    const allowed = method === undefined ? ['GET', 'HEAD'] : ['POST'];
    if (!allowed.includes(request.method!)) {
      headers.allow = allowed.join(', ');
      throw refused('wrong_method', `this path takes ${allowed.join(' and ')} only`);
    }
    if (this.#isDraining)
      throw refused('unavailable', 'this server is stopping; ask another server');
    const verdict = checkCluster(lineage, request.headers[ClusterHeader.cluster]);
    if (verdict instanceof EvenkeelError) throw verdict;
    Object.assign(headers, verdict);
    if (method === undefined) return this.#openApi(request, conn);

    if (!JSON_TYPE.test(request.headers['content-type'] ?? '')) {
      throw refused('wrong_content_type', 'send the header "Content-Type: application/json"');
    }
    let name = '';
    const read = async (caller: Caller) => {
      name = requesterOf(caller).caller;
      const bytesMax = bodyBytesMaxOf(caller);
      if (Number(request.headers['content-length']) > bytesMax) throw tooLarge(bytesMax);
      const { buffer, byteOffset, byteLength } = await this.#bodies.read(
        name,
        request,
        (bytes) => {
          caller.beforeRead(bytes.length);
          if (method.name === 'CreateTransfers') services.rateLimits.of(caller)?.check();
          return this.#translate({ kind: 'request', path, bytes }, name);
        },
        bytesMax,
        (soFar) => {
          caller.requestBytes = soFar;
        },
      );
      return Buffer.from(buffer, byteOffset, byteLength);
    };
    const rule = ruleOf(pathOf(method));
    const outcome = await this.#serve(request, conn, rule, read, services.handlerOf(method));
    if (!Buffer.isBuffer(outcome)) return outcome;
    return this.#translate({ kind: 'response', path, bytes: outcome }, name).catch(
      (cause: unknown) => {
        // The call has been carried out, so the worker's error must not claim that nothing was
        // done.
        if (!(cause instanceof EvenkeelError)) throw cause;
        throw new EvenkeelError('outcome_unknown', cause.message, { cause });
      },
    );
  }

  /**
   * Converts between JSON and protobuf in a worker thread, whose time is shared fairly by `caller`.
   * Omit `caller` for work that anybody can cause, such as errors and the OpenAPI document, so that
   * all of it shares one quota.
   */
  #translate(job: TranslationJob, caller = ''): Promise<Uint8Array> {
    // Copy the bytes, because posting a view would clone its whole buffer.
    const input = 'bytes' in job ? { ...job, bytes: new Uint8Array(job.bytes) } : job;
    const isLarge = 'bytes' in job && job.bytes.length > SMALL_BODY_BYTES;
    return this.#jobs[isLarge ? 'large' : 'small'].run('http', input, { caller });
  }

  /**
   * Refuses requests from web pages (CSRF), and local plaintext requests for a foreign host (DNS
   * rebinding). A browser presents its certificate, or counts as `local`, whichever site makes it
   * call.
   */
  #checkSource({ headers }: IncomingMessage, conn: ConnectionInfo): void {
    if (headers.origin !== undefined) {
      const text = 'the header Origin: web pages may not call this port; call it from your server';
      throw refused('foreign_origin', text);
    }
    const isLocal = conn.isLoopback && !conn.isEncrypted;
    if (isLocal && !isOwnHost(headers.host ?? '', this.#deps.config, this.#address)) {
      const text =
        "the header Host: not this server's name; use localhost or the address of httpListen";
      throw refused('foreign_host', text);
    }
  }

  async #openApi(request: IncomingMessage, conn: ConnectionInfo): Promise<Uint8Array | CallStatus> {
    const nothing = Buffer.alloc(0);
    const outcome = await this.#serve(
      request,
      conn,
      OPENAPI_RULE,
      async () => nothing,
      (_, reply) => reply(null, nothing),
    );
    if (!Buffer.isBuffer(outcome)) return outcome;
    this.#document ??= await this.#translate({ kind: 'openapi', version: this.#deps.version });
    return this.#document;
  }

  /**
   * Authorizes the call and runs its handler. `read` is called only after the caller is authorized.
   */
  #serve(
    message: IncomingMessage,
    conn: ConnectionInfo,
    rule: CallRule,
    read: (caller: Caller) => Promise<Buffer>,
    handler: handleUnaryCall<Buffer, Buffer>,
  ): Promise<Buffer | CallStatus> {
    const { socket, headers } = message;
    const { authorization, traceparent, 'content-length': length } = headers;
    const request = (caller: Caller) => read(caller).catch((error) => this.#statusOf(error));
    const bytes = Number(length ?? 0);
    const call = { conn, rule, authorization, traceparent, request, bytes, socket };
    const unannounced = length === undefined && { discard: () => discardBody(message) };
    return this.#deps.auth.serve({ ...call, ...unannounced }, handler);
  }

  #statusOf(error: unknown): CallStatus {
    if (!(error instanceof EvenkeelError && Object.hasOwn(HTTP_ONLY_STATUSES, error.code))) {
      return toReportedStatus(error, this.#deps.onDefect);
    }
    const refusal = { code: status.INVALID_ARGUMENT, details: error.message };
    return withTrailer(refusal, Trailer.code, error.code);
  }

  async #failure(
    failed: CallStatus,
    request: IncomingMessage,
    headers: Headers,
  ): Promise<HttpReply> {
    const code = errorCodeOf(failed);
    const has = (trailer: string) => failed.metadata?.get(trailer)[0] !== undefined;
    const nothingDone =
      (failed.code === status.INVALID_ARGUMENT && !has(Trailer.partlyDone)) ||
      has(Trailer.nothingDone);
    const horizon = failed.metadata?.get(Trailer.horizon)[0]?.toString();
    const problem = { code, message: failed.details, nothingDone, ...(horizon && { horizon }) };
    if (code !== 'request_incomplete') await discardBody(request);
    const isWhole = code !== 'request_incomplete' && request.complete;
    const body = await this.#translate({ kind: 'problem', problem }).catch(() => null);
    const httpStatus =
      body === null ? 503 : (HTTP_ONLY_STATUSES[code] ?? HTTP_STATUSES[failed.code] ?? 500);
    if (httpStatus === 429 || httpStatus === 503) headers['retry-after'] = `${RETRY_AFTER_S}`;
    if (httpStatus === 401) headers['www-authenticate'] = 'Bearer';
    // Only a new connection can present another certificate.
    if (!isWhole || this.#isDraining || httpStatus === 401 || code === 'certificate_lapsed') {
      headers.connection = 'close';
    }
    return { status: httpStatus, body: body ?? NO_WORKER, headers };
  }
}

function bodyBytesMaxOf(caller: Caller): number {
  if (caller.rule.call !== OPENING) return BODY_BYTES_MAX;
  assertMayOpen(caller);
  return OPENING_BODY_BYTES_MAX;
}
