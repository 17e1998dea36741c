import {
  create,
  type DescMessage,
  fromBinary,
  type MessageInitShape,
  type MessageShape,
  toBinary,
} from '@bufbuild/protobuf';

/**
 * A failed call to a server. `code` is the name of a gRPC status, `unreachable`, or
 * `other_cluster`.
 */
export class ApiError extends Error {
  readonly code: string;

  constructor(code: string, message: string) {
    super(message);
    this.code = code;
  }
}

export interface ApiMethod<Input extends DescMessage, Output extends DescMessage> {
  readonly name: string;
  readonly parent: { readonly name: string };
  readonly input: Input;
  readonly output: Output;
}

/** Error codes after which a call is retried on another server. */
const TRANSIENT_CODES = ['unreachable', 'unavailable', 'resource_exhausted'];
/** How long a call keeps retrying while no server can be reached. */
const RETRY_MS_MAX = 30_000;
/** Pause between rounds of retries while no server can be reached. */
const PAUSE_MS = 250;

/**
 * The page's API client. It knows the console endpoint of each server, and fails over between them.
 */
export class ConsoleClient {
  /** The base URL of each server's console. The one that served the page comes first. */
  readonly origins: readonly string[];
  /**
   * Whether the page is behind a sign-in proxy, which adds the viewer's token and has a path for
   * each server's console.
   */
  readonly isProxied: boolean;
  /**
   * The viewer's bearer token, or empty. It is kept only here, so it is gone when the page closes.
   */
  readonly #token: string;
  /**
   * An AbortController for each origin. It is aborted while polls of that server fail, which
   * cancels its open calls and skips it in new ones.
   */
  readonly #controllers = new Map<string, AbortController>();

  constructor(home: string, addresses: readonly string[], token: string, isProxied: boolean) {
    this.isProxied = isProxied;
    this.#token = token;
    const others = addresses.map((address) => (isProxied ? pathAt : originAt)(home, address));
    this.origins = [...new Set([home, ...others])];
    for (const origin of this.origins) this.#controllers.set(origin, new AbortController());
  }

  get hasToken(): boolean {
    return this.#token !== '';
  }

  setAvailable(origin: string, isAvailable: boolean): void {
    const controller = this.#controllers.get(origin)!;
    if (!isAvailable) controller.abort();
    else if (controller.signal.aborted) this.#controllers.set(origin, new AbortController());
  }

  /**
   * Calls an API method on the first server that answers. All calls are reads, so an interrupted
   * one is safely retried elsewhere.
   */
  async call<Input extends DescMessage, Output extends DescMessage>(
    { name, parent, input, output }: ApiMethod<Input, Output>,
    request: MessageInitShape<Input>,
    signal: AbortSignal,
  ): Promise<MessageShape<Output>> {
    const body = toBinary(input, create(input, request));
    const untilMs = performance.now() + RETRY_MS_MAX;
    for (;;) {
      const response = await this.#postToAny(`${parent.name}/${name}`, body, signal);
      if (response !== null) return fromBinary(output, response);
      if (performance.now() > untilMs) throw new ApiError('unreachable', 'No server answers.');
      await new Promise((resolve) => setTimeout(resolve, PAUSE_MS));
    }
  }

  /**
   * Calls a console-only JSON method, such as `Console/GetFigures`, on one server, without retries.
   */
  async poll<Result>(
    origin: string,
    name: string,
    withinMs: number,
    request = '',
  ): Promise<Result> {
    const body = new TextEncoder().encode(request);
    const bytes = await this.#post(origin, name, body, AbortSignal.timeout(withinMs));
    return JSON.parse(new TextDecoder().decode(bytes)) as Result;
  }

  /**
   * Tries each available server once. Returns the response's body, or null if none could be
   * reached.
   */
  async #postToAny(
    name: string,
    body: Uint8Array<ArrayBuffer>,
    signal: AbortSignal,
  ): Promise<Uint8Array | null> {
    let refusal: ApiError | null = null;
    for (const origin of this.origins) {
      signal.throwIfAborted();
      const answering = this.#controllers.get(origin)!.signal;
      if (answering.aborted) continue;
      try {
        return await this.#post(origin, name, body, AbortSignal.any([signal, answering]));
      } catch (error) {
        if (!(error instanceof ApiError && TRANSIENT_CODES.includes(error.code))) throw error;
        if (error.code !== 'unreachable') refusal = error;
      }
    }
    // The server's message tells a writer to resend with the same ids, which makes no sense for a
    // read.
    if (refusal?.message.startsWith('outcome_unknown')) {
      throw new ApiError(refusal.code, 'This cannot be read while its units are unavailable.');
    }
    if (refusal !== null) throw refusal;
    return null;
  }

  async #post(
    origin: string,
    name: string,
    body: Uint8Array<ArrayBuffer>,
    signal: AbortSignal,
  ): Promise<Uint8Array> {
    const headers = {
      'content-type': 'application/protobuf',
      ...(this.#token !== '' && { authorization: `Bearer ${this.#token}` }),
    };
    try {
      // Without `credentials`, the browser would not present its client certificate to the other
      // servers.
      const how = { method: 'POST', credentials: 'include', redirect: 'manual' } as const;
      const response = await fetch(`${origin}/api/${name}`, { ...how, headers, body, signal });
      if (response.ok) return new Uint8Array(await response.arrayBuffer());
      const { code, message } = (await response.json().catch(() => ({}))) as Partial<ApiError>;
      if (code !== undefined && message !== undefined) throw new ApiError(code, message);
      // The response is not from an Evenkeel server, but from a proxy, for example.
      const isTurnedAway =
        response.type === 'opaqueredirect' || [401, 403].includes(response.status);
      if (this.isProxied && isTurnedAway)
        throw new ApiError('unauthenticated', 'Your sign-in has ended.');
      throw new Error(response.statusText);
    } catch (error) {
      throw error instanceof ApiError ? error : new ApiError('unreachable', 'It does not answer.');
    }
  }
}

/**
 * Returns the origin of the console at `address`. It uses the scheme of the page's origin, `home`,
 * so that an HTTPS page never sends a token in plaintext.
 */
export function originAt(home: string, address: string): string {
  return new URL(`${new URL(home).protocol}//${address}`).origin;
}

/**
 * Returns the base URL under which the sign-in proxy (`deploy/oauth2-proxy/`) forwards calls to the
 * console at `address`.
 */
export function pathAt(proxy: string, address: string): string {
  return `${proxy}/servers/${address}`;
}
