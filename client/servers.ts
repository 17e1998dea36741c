import { PauseHistory } from '../proto/flow/pause-history.ts';
import type { CallEnd } from './connection/call-end.ts';
import { Connection } from './connection/connection.ts';
import { ClientTls } from './connection/tls.ts';
import { ClientToken } from './connection/token.ts';
import type { Reason } from './error.ts';
import { type ClientEvent, tell } from './events.ts';
import { type CheckedOptions, TIMER_MS_MAX } from './options.ts';
import { OwnCluster, type Succession } from './own-cluster.ts';
import { Route } from './route.ts';

/** Once every address has failed, the pause before a retry doubles between these bounds. */
const DELAY_MS_MIN = 20;
const DELAY_MS_MAX = 1_000;
/** The pause that an overloaded server asks for doubles with each refusal, up to this. */
const OVERLOADED_MS_MAX = 10_000;

type ServersOptions = Pick<
  CheckedOptions,
  'addresses' | 'silenceTimeoutMs' | 'stallTimeoutMs' | 'onEvent' | 'tls' | 'token' | 'clusterId'
>;

/** The servers that a client may ask, and its connections to them. */
export class Servers {
  readonly route: Route;
  readonly #connections = new Map<string, Connection>();
  #hasAnswer = false;
  /** Servers that have not answered since their last failure, with its reason. */
  readonly #failing = new Map<string, string>();
  /** Servers that did not prove who they are at the last attempt, or belong to another cluster. */
  readonly #distrusted = new Map<string, Reason>();
  readonly #cluster: OwnCluster;

  readonly #tls: ClientTls | undefined;
  readonly #token: ClientToken | undefined;
  readonly #silenceTimeoutMs: number;
  readonly #rhythm = new PauseHistory<string>();
  #onEvent: (event: ClientEvent) => unknown;

  constructor({
    addresses,
    silenceTimeoutMs,
    stallTimeoutMs,
    onEvent,
    tls,
    token,
    clusterId,
  }: ServersOptions) {
    this.#cluster = new OwnCluster(clusterId);
    this.#tls = tls === undefined ? undefined : new ClientTls(tls);
    this.#token = token === undefined ? undefined : new ClientToken(token, stallTimeoutMs);
    this.route = new Route(addresses, (address) => this.#probe(address));
    this.#silenceTimeoutMs = silenceTimeoutMs;
    this.#onEvent = onEvent;
  }

  get count(): number {
    return this.route.addresses.length;
  }

  /** Gives the reasons of all servers that have not answered since their last failure. */
  get failures(): readonly string[] {
    return [...this.#failing.values()];
  }

  /**
   * Gives the reason to give up after this many failures in a row, if each server was tried and
   * none is trusted. One bad certificate is only a server that is away.
   */
  distrust(failures: number): Reason | null {
    const isOfAll = this.route.addresses.every((address) => this.#distrusted.has(address));
    if (failures < this.count || !isOfAll) return null;
    return this.#distrusted.get(this.route.addresses[0]!)!;
  }

  /** Another cluster at one address says more than the silence of the address that was tried last. */
  explained(reason: Reason): Reason {
    if (reason.nothingDone !== undefined && reason.nothingDone !== 'other_cluster') return reason;
    const all = [...this.#distrusted.values()];
    const foreign = all.find(({ nothingDone }) => nothingDone === 'other_cluster');
    if (foreign === undefined) return reason;
    // The client's own cluster may only be away, so this is no final refusal.
    if (reason.text.includes('other_cluster')) return { text: reason.text };
    return { text: `${reason.text}; ${foreign.text}` };
  }

  /** A token that one server has no key for is refused for good only once each has had a try. */
  mayKnowKey({ isKeyUnknown }: CallEnd, failures: number): boolean {
    return isKeyUnknown === true && failures + 1 < this.count;
  }

  succeeded(address: string): void {
    this.#distrusted.delete(address);
    const isBack = this.#failing.delete(address);
    const from = this.route.preferred;
    if (this.route.answered(address) && this.#hasAnswer) {
      const reason = this.#failing.get(from) ?? `${address} answers again`;
      tell(this.#onEvent, { kind: 'moved', address, from, reason });
    } else if (isBack || !this.#hasAnswer) tell(this.#onEvent, { kind: 'connected', address });
    this.#hasAnswer = true;
  }

  /** Call this when a server has given no answer, whatever the reason. A busy one keeps its turns. */
  failed(address: string, reason: string, isBusy = false): void {
    if (!this.#failing.has(address)) tell(this.#onEvent, { kind: 'failed', address, reason });
    this.#failing.set(address, reason);
    if (!isBusy) this.route.rest(address);
  }

  async #probe(address: string): Promise<boolean> {
    try {
      await this.connection(address, 0).expectServing();
      if (this.#failing.delete(address)) tell(this.#onEvent, { kind: 'connected', address });
      return true;
    } catch (error) {
      this.failed(address, `${address}: ${(error as Error).message}`);
      return false;
    }
  }

  /**
   * Gives the time to wait before the next try. There is none while some servers were not asked
   * yet. Then it grows, and is partly random, so that clients don't all come back at once.
   *
   * `afterMs` comes from a server that has too much to do. The others mostly have as well, so the
   * wait is no shorter than that.
   */
  delayMs(failures: number, afterMs?: number): number {
    if (afterMs !== undefined) {
      const delayMs = Math.min(afterMs * 2 ** Math.min(failures - 1, 16), OVERLOADED_MS_MAX);
      return delayMs * (0.5 + Math.random());
    }
    const rounds = failures - this.count;
    if (rounds < 0) return 0;
    const delayMs = Math.min(DELAY_MS_MIN * 2 ** Math.min(rounds, 16), DELAY_MS_MAX);
    return delayMs * (0.5 + Math.random() / 2);
  }

  /** The time-out grows with every round over all servers, because a slow server is not dead. */
  timeoutMs(baseMs: number, failures: number): number {
    const rounds = Math.min(Math.floor(failures / this.count), 4);
    return Math.min(baseMs * 2 ** rounds, TIMER_MS_MAX);
  }

  /** Gives the open or opening connection to a server, after this many failures in a row. */
  connection(address: string, failures: number): Connection {
    const known = this.#connections.get(address);
    if (known !== undefined) return known;
    const connection: Connection = new Connection({
      address,
      connectTimeoutMs: this.timeoutMs(this.#silenceTimeoutMs, failures),
      silenceTimeoutMs: this.#silenceTimeoutMs,
      pauses: this.#rhythm,
      tls: this.#tls,
      token: this.#token,
      cluster: this.#cluster,
      onSucceeded: (succession) => this.#follow(succession, connection),
      onForeign: (text) => this.#distrust(address, text, 'other_cluster'),
      onTried: (distrust) => {
        if (distrust === null) this.#distrusted.delete(address);
        else this.#distrust(address, distrust, 'untrusted_server');
      },
      onUnusable: () => {
        if (this.#connections.get(address) === connection) this.#connections.delete(address);
      },
    });
    this.#connections.set(address, connection);
    return connection;
  }

  #distrust(address: string, text: string, nothingDone: Reason['nothingDone']): void {
    this.#distrusted.set(address, { text: `${address}: ${text}`, nothingDone });
  }

  /** Calls on other connections may be at the former cluster, whose answers count no longer. */
  #follow(succession: Succession, kept: Connection): void {
    tell(this.#onEvent, { kind: 'succeeded', address: kept.address, ...succession });
    for (const connection of [...this.#connections.values()]) {
      if (connection !== kept)
        connection.destroy("the client has followed its cluster's successor");
    }
  }

  close(): void {
    this.#onEvent = () => {};
    for (const connection of [...this.#connections.values()]) connection.destroy('client closed');
  }
}
