import {
  create,
  type DescMessage,
  fromBinary,
  type MessageInitShape,
  type MessageShape,
  toBinary,
} from '@bufbuild/protobuf';

/** `code` is the name of a gRPC status, or `unreachable`. */
export class CallError extends Error {
  readonly code: string;

  constructor(code: string, message: string) {
    super(message);
    this.code = code;
  }
}

export interface Method<Input extends DescMessage, Output extends DescMessage> {
  readonly name: string;
  readonly parent: { readonly name: string };
  readonly input: Input;
  readonly output: Output;
}

/** Another server may answer where one has failed in these ways. */
const PASSING = ['unreachable', 'unavailable', 'resource_exhausted'];
/** A read waits this long for any server to answer again, and looks after each pause. */
const SILENCE_MS_MAX = 30_000;
const PAUSE_MS = 250;

/** The consoles that this page may call. A read goes to whichever of them answers. */
export class Consoles {
  /** The page's own server comes first. */
  readonly origins: readonly string[];
  /** A proxy has signed the viewer in. It adds their token, and has a path for each console. */
  readonly isProxied: boolean;
  /** The token is kept nowhere but here, so it goes with the page. */
  readonly #token: string;
  /** A console's controller is aborted while it is found silent, which ends its open calls. */
  readonly #answering = new Map<string, AbortController>();

  constructor(home: string, addresses: readonly string[], token: string, isProxied: boolean) {
    this.isProxied = isProxied;
    this.#token = token;
    const others = addresses.map((address) => (isProxied ? pathAt : originAt)(home, address));
    this.origins = [...new Set([home, ...others])];
    for (const origin of this.origins) this.#answering.set(origin, new AbortController());
  }

  get hasToken(): boolean {
    return this.#token !== '';
  }

  noteAnswering(origin: string, answers: boolean): void {
    const controller = this.#answering.get(origin)!;
    if (!answers) controller.abort();
    else if (controller.signal.aborted) this.#answering.set(origin, new AbortController());
  }

  /** Makes a call of the API. All are reads, so one that breaks off can be made again elsewhere. */
  async call<Input extends DescMessage, Output extends DescMessage>(
    { name, parent, input, output }: Method<Input, Output>,
    request: MessageInitShape<Input>,
    signal: AbortSignal,
  ): Promise<MessageShape<Output>> {
    const body = toBinary(input, create(input, request));
    const untilMs = performance.now() + SILENCE_MS_MAX;
    for (;;) {
      const answer = await this.#postToAny(`${parent.name}/${name}`, body, signal);
      if (answer !== null) return fromBinary(output, answer);
      if (performance.now() > untilMs) throw new CallError('unreachable', 'No server answers.');
      await new Promise((resolve) => setTimeout(resolve, PAUSE_MS));
    }
  }

  /** Makes one of the calls that only the console has, to one server. */
  async poll<Answer>(
    origin: string,
    name: string,
    withinMs: number,
    request = '',
  ): Promise<Answer> {
    const body = new TextEncoder().encode(request);
    const bytes = await this.#post(origin, name, body, AbortSignal.timeout(withinMs));
    return JSON.parse(new TextDecoder().decode(bytes)) as Answer;
  }

  /** Gives null if no server has said anything. */
  async #postToAny(
    name: string,
    body: Uint8Array<ArrayBuffer>,
    signal: AbortSignal,
  ): Promise<Uint8Array | null> {
    let refusal: CallError | null = null;
    for (const origin of this.origins) {
      signal.throwIfAborted();
      const answering = this.#answering.get(origin)!.signal;
      if (answering.aborted) continue;
      try {
        return await this.#post(origin, name, body, AbortSignal.any([signal, answering]));
      } catch (error) {
        if (!(error instanceof CallError && PASSING.includes(error.code))) throw error;
        if (error.code !== 'unreachable') refusal = error;
      }
    }
    // The server's own words are meant for a writer, who has to send the same ids again.
    if (refusal?.message.startsWith('outcome_unknown')) {
      throw new CallError(refusal.code, 'This cannot be read while its units are unavailable.');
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
      // Without credentials a browser would not show its certificate to the other servers.
      const how = { method: 'POST', credentials: 'include', redirect: 'manual' } as const;
      const response = await fetch(`${origin}/api/${name}`, { ...how, headers, body, signal });
      if (response.ok) return new Uint8Array(await response.arrayBuffer());
      const { code, message } = (await response.json().catch(() => ({}))) as Partial<CallError>;
      if (code !== undefined && message !== undefined) throw new CallError(code, message);
      // This is no answer of a server.
      const isTurnedAway =
        response.type === 'opaqueredirect' || [401, 403].includes(response.status);
      if (this.isProxied && isTurnedAway)
        throw new CallError('unauthenticated', 'Your sign-in has ended.');
      throw new Error(response.statusText);
    } catch (error) {
      throw error instanceof CallError
        ? error
        : new CallError('unreachable', 'It does not answer.');
    }
  }
}

/** All servers are called as the page's own was, so that a token never leaves in plaintext. */
export function originAt(home: string, address: string): string {
  return new URL(`${new URL(home).protocol}//${address}`).origin;
}

/** deploy/oauth2-proxy/ passes calls under this path on to the console at the address. */
export function pathAt(proxy: string, address: string): string {
  return `${proxy}/servers/${address}`;
}
