import type { IncomingMessage } from 'node:http';
import type { ServerConfig } from '../../system/config/config.ts';
import type { ConnectionInfo, NamedMember } from '../../system/net/connection-info.ts';
import { type HttpReply, serveHttp } from '../../system/net/http-port.ts';
import type { ServerTls } from '../../system/tls/server-tls.ts';
import type { Authorizer } from '../services/authorizer.ts';
import type { FetchTopology } from '../services/free-space.ts';
import { consoleAddressOf, isOwnHost, originsOf } from './addresses.ts';
import { ConsoleApi, httpError } from './api.ts';
import { type ConsoleCallDeps, consoleCalls } from './calls.ts';
import { ConsoleDirectory } from './directory.ts';
import { PageFiles } from './files.ts';
import { CONNECTIONS_MAX, IDLE_TIMEOUT_MS, UNANSWERED_MAX } from './limits.ts';
import { type ConsoleSources, liveMetrics } from './live-metrics.ts';
import { pageResponse } from './page.ts';
import { HistoryRecorder, keepSampling } from './recorder.ts';

export interface ConsoleDeps extends Omit<ConsoleCallDeps, 'figures' | 'recorder'> {
  readonly config: ServerConfig;
  readonly tls: ServerTls | null;
  readonly members: () => readonly (NamedMember & { readonly address: string })[];
  /**
   * Fetches a peer's topology under this server's identity. Used only to learn the other consoles'
   * addresses.
   */
  readonly askTopology: FetchTopology;
  readonly auth: Authorizer;
  readonly sources: () => ConsoleSources;
}

const API = '/api/';

const DEFAULT_HEADERS = {
  'cache-control': 'no-store',
  'content-security-policy': "default-src 'none'; frame-ancestors 'none'",
  'cross-origin-resource-policy': 'same-origin',
  'referrer-policy': 'same-origin',
  'x-content-type-options': 'nosniff',
};

const PREFLIGHT: HttpReply = {
  status: 204,
  body: '',
  headers: {
    'access-control-allow-methods': 'POST',
    'access-control-allow-headers': 'authorization, content-type',
    'access-control-max-age': '600',
  },
};

/** Starts the web console's HTTP server, for the page and its API calls. Throws `port_in_use`. */
export async function serveConsole(address: string, deps: ConsoleDeps): Promise<{ close(): void }> {
  const { config, tls, members, onDefect } = deps;
  const directory = new ConsoleDirectory(
    config.server,
    consoleAddressOf(config),
    members,
    deps.askTopology,
  );
  const recorder = new HistoryRecorder();
  const metrics = () => ({
    ...liveMetrics(deps.sources(), (id) => directory.addressOf(id)),
    historyMs: recorder.untilMs,
  });
  const api = new ConsoleApi(deps.auth, consoleCalls({ ...deps, figures: metrics, recorder }));
  const site = new Site(deps, directory, api);
  const port = await serveHttp(address, {
    tls,
    connectionsMax: CONNECTIONS_MAX,
    idleTimeoutMs: IDLE_TIMEOUT_MS,
    unansweredMax: UNANSWERED_MAX,
    answer: async (request) => withHeaders(await site.answer(request), DEFAULT_HEADERS),
    onDefect,
  }).catch((error: unknown) => {
    directory.close();
    throw error;
  });
  const sampling = keepSampling((nowMs) => {
    try {
      recorder.sample(metrics(), nowMs);
    } catch (error) {
      onDefect(error);
    }
  });
  return {
    close: () => {
      sampling.close();
      directory.close();
      port.close();
    },
  };
}

/**
 * Routes the console's HTTP requests to the page, its files or its API, after checking host and
 * origin.
 */
class Site {
  readonly #deps: ConsoleDeps;
  readonly #directory: ConsoleDirectory;
  readonly #api: ConsoleApi;
  readonly #files = new PageFiles();

  constructor(deps: ConsoleDeps, directory: ConsoleDirectory, api: ConsoleApi) {
    this.#deps = deps;
    this.#directory = directory;
    this.#api = api;
  }

  async answer(request: IncomingMessage): Promise<HttpReply> {
    const { tls, members, auth } = this.#deps;
    const conn = auth.httpConnOf(request.socket, tls === null ? null : { tls, members });
    const { host = '' } = request.headers;
    if (!conn.isEncrypted && !isOwnHost(host, this.#deps.config)) {
      return text(
        421,
        "this is not the console's host name: open it by the address of consoleListen",
      );
    }
    const [path] = request.url!.split('?') as [string];
    if (path.startsWith(API)) return this.#call(path.slice(API.length), request, conn);
    if (request.method !== 'GET' && request.method !== 'HEAD') {
      return withHeaders(text(405, 'GET and HEAD only'), { allow: 'GET, HEAD' });
    }
    const proof = conn.proof();
    // A page served in plaintext could be modified in transit.
    if (proof.kind === 'refused' && !conn.isEncrypted) return text(403, `${proof.why} (https://)`);
    if (path !== '/') return this.#file(path, request);
    await this.#directory.settled();
    // A browser never sends a token when it loads a page, so a proxy must have added it.
    const isProxied = conn.isEncrypted && /^bearer /i.test(request.headers.authorization ?? '');
    return pageResponse(schemeOf(conn), this.#directory.addresses, isProxied);
  }

  /**
   * Serves an API call if it comes from one of the cluster's consoles, or has no `Origin`. The
   * check prevents CSRF: a browser presents its certificate, or counts as `local`, whichever site
   * makes it call.
   */
  async #call(name: string, request: IncomingMessage, conn: ConnectionInfo): Promise<HttpReply> {
    const { origin, host } = request.headers;
    const scheme = schemeOf(conn);
    // A proxy may rewrite the header `host`, so trust `sec-fetch-site`, which no page can set.
    const isOwnPage = conn.isEncrypted && request.headers['sec-fetch-site'] === 'same-origin';
    if (isOwnPage || origin === undefined || origin === `${scheme}://${host}`) {
      return this.#api.answer(name, request, conn);
    }
    const isKnown = () =>
      this.#directory.addresses.some((one) => originsOf(scheme, one).includes(origin));
    // A server that has just started may not have asked the others yet.
    if (!isKnown()) await this.#directory.settled();
    if (!isKnown()) {
      return httpError(
        403,
        'foreign_origin',
        'only the consoles of this cluster may call this console',
      );
    }
    const isPreflight = request.method === 'OPTIONS';
    return withHeaders(isPreflight ? PREFLIGHT : await this.#api.answer(name, request, conn), {
      'access-control-allow-origin': origin,
      'access-control-allow-credentials': 'true',
      vary: 'origin',
    });
  }

  async #file(path: string, request: IncomingMessage): Promise<HttpReply> {
    const file = await this.#files.get(path);
    if (file === null) return text(404, 'the console has no such file');
    const headers = { 'content-type': file.type, 'cache-control': 'no-cache', etag: file.etag };
    const isKnown = request.headers['if-none-match'] === file.etag;
    return isKnown ? { status: 304, body: '', headers } : { status: 200, body: file.text, headers };
  }
}

function schemeOf({ isEncrypted }: ConnectionInfo): string {
  return isEncrypted ? 'https' : 'http';
}

function text(status: number, sentence: string): HttpReply {
  return { status, body: `${sentence}\n`, headers: { connection: 'close' } };
}

/** Adds default headers to a response. The response's own headers take precedence. */
function withHeaders(answer: HttpReply, headers: HttpReply['headers']): HttpReply {
  return { ...answer, headers: { ...headers, ...answer.headers } };
}
