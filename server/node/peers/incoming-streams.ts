import { status } from '@grpc/grpc-js';
import type { ServerId } from '../../../consensus/types.ts';
import type { LogLine } from '../../core/log-line.ts';
import { messageProblem } from '../../core/peers/message-problem.ts';
import type { PeerMessage } from '../../core/peers/messages.ts';
import type { LinkServer } from '../../system/net/emulation.ts';
import { FrameDecoder, FrameError } from './decode-frame.ts';
import {
  commonVersion,
  decodeHello,
  encodeWelcome,
  type HelloRefusal,
  type HelloRules,
  helloRefusal,
  type PeerHello,
  unknownServer,
} from './handshake.ts';
import type { HistoryHandshake } from './history-handshake.ts';
import type { IncomingCall, RemoteEnd } from './incoming-call.ts';
import { REFUSALS_LOGGED_MAX, STREAM_CALLS_MAX } from './limits.ts';
import type { PeerVersions } from './peer-versions.ts';

export interface IncomingStreamsOptions extends HelloRules {
  readonly epoch: number;
  readonly log: LogLine;
  readonly versions: PeerVersions;
  readonly history?: Pick<HistoryHandshake, 'answer'>;
  peerOf(id: ServerId): (LinkServer & { readonly certName: string }) | undefined;
  /** Called for each valid message from a peer. An exception from it ends the process. */
  receive(from: ServerId, message: PeerMessage): void;
  /** Called when a peer's handshake is accepted, which shows that its process is alive. */
  onHello(from: ServerId, epoch: number): void;
  /** Called when a peer's handshake is refused because its release is too old. */
  onTooOld(from: ServerId): void;
  /**
   * Handles handshakes that concern a disaster promotion. It returns the text with which to end
   * such a stream, without logging a refusal, or null for an ordinary handshake.
   */
  readonly fence?: { responseTo(hello: PeerHello): string | null };
}

interface AcceptedCall {
  readonly call: IncomingCall;
  readonly hello: PeerHello;
}

/**
 * Accepts peers' streams: it validates each handshake, and then decodes and delivers the messages.
 * A peer needs one stream per traffic class, so a new one replaces the old. If both come from the
 * same process, that happens only at the new stream's first message. A peer may be dialling a
 * removed server that had this address, and then hangs up after the handshake.
 */
export class IncomingStreams {
  readonly #options: IncomingStreamsOptions;
  /** The accepted calls by "<server id>/<traffic class>", oldest first. */
  readonly #calls = new Map<string, AcceptedCall[]>();
  #logged = { second: 0, refusals: 0 };

  constructor(options: IncomingStreamsOptions) {
    this.#options = options;
  }

  accept(call: IncomingCall): void {
    call.onMessage = (frame) => this.#handshake(call, frame);
  }

  close(): void {
    for (const { call } of [...this.#calls.values()].flat()) {
      call.end({ code: status.OK, details: 'OK' });
    }
    this.#calls.clear();
  }

  /** Ends a peer's streams, so that it must repeat its handshakes. */
  closeFrom(peer: ServerId): void {
    replace(this.#callsOf(peer));
  }

  #callsOf(peer: ServerId): AcceptedCall[] {
    const calls = [...this.#calls.values()].flat();
    return calls.filter(({ call, hello }) => hello.serverId === peer && !call.isOver);
  }

  #handshake(call: IncomingCall, first: Uint8Array): void {
    let hello: PeerHello;
    try {
      hello = decodeHello(first);
    } catch (error) {
      const details = `the first frame must be a hello: ${String(error)}`;
      call.end({ code: status.INVALID_ARGUMENT, details });
      return;
    }
    const details = this.#options.fence?.responseTo(hello) ?? null;
    if (details !== null) {
      call.end({ code: status.FAILED_PRECONDITION, details });
      return;
    }
    const refusal = this.#nameRefusal(hello, call.caller) ?? helloRefusal(hello, this.#options);
    if (refusal !== null) {
      this.#refuse(call, hello, refusal);
      return;
    }
    const { versions } = this.#options;
    versions.record(hello, hello.ruleVersion ?? 0);
    const tooOld = versions.refusalOf(hello);
    if (tooOld !== null) {
      this.#refuse(call, hello, { text: tooOld });
      this.#options.onTooOld(hello.serverId);
      return;
    }
    this.#checkHistory(call, hello);
  }

  /**
   * Concludes a valid handshake. A peer whose history is not accepted still gets a welcome, from
   * which it learns whether it must exit, but its stream ends at once.
   */
  #checkHistory(call: IncomingCall, hello: PeerHello): void {
    const { self, epoch, protocol, history } = this.#options;
    const hasOther = this.#callsOf(hello.serverId).some((one) => one.hello.epoch !== hello.epoch);
    const answer = history?.answer(hello, hasOther);
    if (answer !== undefined && 'text' in answer) {
      this.#refuse(call, hello, answer);
      return;
    }
    const protocolVersion = commonVersion(hello.protocol, protocol)!;
    call.welcome(
      encodeWelcome({ serverId: self, epoch, protocolVersion, history: answer?.history }),
    );
    if (answer?.isAccepted === false)
      this.#refuse(call, hello, { text: 'the caller is a clone, was restored, or has diverged' });
    else this.#register(call, hello);
  }

  #register(call: IncomingCall, hello: PeerHello): void {
    const key = `${hello.serverId}/${hello.lane}`;
    const before = (this.#calls.get(key) ?? []).filter((one) => !one.call.isOver);
    const kept = before
      .filter((one) => one.hello.epoch === hello.epoch)
      .slice(1 - STREAM_CALLS_MAX);
    replace(before.filter((one) => !kept.includes(one)));
    const accepted: AcceptedCall = { call, hello };
    this.#calls.set(key, [...kept, accepted]);
    const decoder = new FrameDecoder(hello.serverId, this.#options.self);
    call.onMessage = (frame) => {
      if (kept.length > 0) replace(kept.splice(0));
      this.#deliver(accepted, decoder, frame);
    };
    this.#options.onHello(hello.serverId, hello.epoch);
  }

  /**
   * Returns a refusal unless the connection is authenticated as the server that the handshake
   * names. It must precede the other checks, whose refusals reveal details of the cluster, and
   * which record the peer's disk.
   */
  #nameRefusal(hello: PeerHello, caller: RemoteEnd): HelloRefusal | null {
    const peer = this.#options.peerOf(hello.serverId);
    // For an unknown server, check the empty name, which no certificate has.
    const why = caller.refusalAs(peer?.certName ?? '');
    if (why === null) return null;
    if (peer === undefined) return { text: unknownServer(hello) };
    return { text: `not proved to be server ${hello.serverId}: ${why}` };
  }

  #refuse(call: IncomingCall, hello: PeerHello, { text, isOtherDisk }: HelloRefusal): void {
    call.end({ code: status.FAILED_PRECONDITION, details: text, isOtherDisk });
    const second = Math.floor(performance.now() / 1_000);
    if (second !== this.#logged.second) this.#logged = { second, refusals: 0 };
    this.#logged.refusals += 1;
    if (this.#logged.refusals > REFUSALS_LOGGED_MAX) return;
    const { serverId: server, lane } = hello;
    const fields = { server, lane, refusal: text, from: call.caller.address };
    this.#options.log('warn', 'hello refused', fields);
  }

  #deliver(accepted: AcceptedCall, decoder: FrameDecoder, frame: Uint8Array): void {
    const { call, hello } = accepted;
    let messages: PeerMessage[];
    try {
      messages = decoder.decode(frame);
      for (const message of messages) {
        const problem = messageProblem(message);
        if (problem !== null) throw new FrameError(problem);
      }
    } catch (error) {
      const { serverId, lane } = hello;
      this.#options.log('error', 'bad frame', { server: serverId, lane, error: String(error) });
      call.end({ code: status.INVALID_ARGUMENT, details: String(error) });
      return;
    }
    for (const message of messages) {
      if (!this.#isFromRefused(message)) this.#options.receive(hello.serverId, message);
    }
  }

  /**
   * Whether a message is a request that a peer forwards for a server whose release is too old, and
   * so must be dropped. Such a server mistakes its refused handshake for a network fault, and sends
   * its requests through a peer that still accepts it.
   */
  #isFromRefused(relay: PeerMessage): boolean {
    if (relay.type !== 'relay' || relay.message.type !== 'request') return false;
    const origin = { serverId: relay.from, epoch: relay.message.epoch };
    return this.#options.versions.refusalOf(origin) !== null;
  }
}

function replace(older: readonly AcceptedCall[]): void {
  for (const { call } of older) {
    call.end({ code: status.ABORTED, details: 'replaced by a newer stream' });
  }
}
