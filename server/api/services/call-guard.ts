import { status } from '@grpc/grpc-js';
import { LOCAL } from '../../core/access/grant.ts';
import { ALL_RIGHTS } from '../../core/access/rights.ts';
import type { EvenkeelError } from '../../core/error.ts';
import { overloaded } from '../../core/gateway/admission.ts';
import type { ConnectionQuotas, FairSlots } from '../../system/net/fair-slots.ts';
import { hostAndPort } from '../../system/net/host-and-port.ts';
import type { CallLogger } from '../access/call-logger.ts';
import type { Caller } from '../access/caller.ts';
import type { Latency } from '../latency/latency.ts';
import { firstIdIn } from './first-id.ts';
import { CALLS_MAX, REFUSAL_DELAY_MS_MAX } from './limits.ts';
import type { RefusalThrottle } from './refusal-throttle.ts';
import { type CallStatus, errorCodeOf } from './status.ts';

/** The limits and counters that all calls of a server share, whichever port they arrive on. */
export interface CallLimits {
  readonly calls: FairSlots<CallGuard>;
  readonly connections: ConnectionQuotas;
  readonly latency: Latency;
  readonly refused: RefusalThrottle;
}

/**
 * The statuses that are the caller's fault, and so are charged against its quota of refused
 * requests.
 */
const CLIENT_FAULTS = [status.INVALID_ARGUMENT, status.PERMISSION_DENIED, status.UNAUTHENTICATED];

/**
 * Authorizes one call, and counts it against the server's limits. Call `enter` when the headers
 * arrive, and `begin` when the request is complete. Each runs its `pass` callback if the call may
 * continue, or else the constructor's `refuse`. Call `end` when the call is over, even after a
 * refusal.
 */
export class CallGuard {
  readonly caller: Caller;
  readonly #record: CallLogger;
  readonly #limits: CallLimits;
  readonly #refuse: (error: unknown) => void;
  #hasEnded = false;
  #isOverQuota = false;
  /**
   * Records a unary call's latency when it ends. Null before its request arrives, and for streams.
   */
  #onEnd: ((outcome: string) => void) | null = null;

  constructor(
    caller: Caller,
    record: CallLogger,
    limits: CallLimits,
    refuse: (error: unknown) => void,
  ) {
    this.caller = caller;
    this.#record = record;
    this.#limits = limits;
    this.#refuse = (error) => {
      if (!this.#hasEnded) refuse(error);
    };
    caller.onRefused = this.#refuse;
    caller.writeLine = (detail, outcome) => record.writeLine(detail, outcome);
    caller.writeActivity = (detail, outcome) => record.writeActivity(detail, outcome);
    caller.recordLatency = (part) => limits.latency.record(caller.rule.call, caller.name, part);
    caller.beforeRead = (bytes) => {
      caller.requestBytes = bytes;
      const refusal = this.#quotaError();
      if (refusal !== null) throw refusal;
    };
  }

  /** Handles the call's headers: authorizes the caller and takes a call slot, then calls `pass`. */
  enter(authorization: string | undefined, pass: () => void): void {
    const letIn = () => {
      if (this.#admits() && this.#mayBeRead() && this.#takesSlot()) pass();
    };
    if (authorization === undefined) letIn();
    else void this.caller.authenticate(authorization).then(letIn);
  }

  /** Starts measuring a unary call's latency, until its `end`. */
  time(request: Buffer, traceparent: unknown): void {
    const [{ caller }, arrivedMs] = [this, performance.now()];
    const firstId = () => caller.rule.input && firstIdIn(caller.rule.input, request);
    const traceparents = () => [String(traceparent)];
    this.#onEnd = (outcome) =>
      caller.recordLatency({
        arrivedMs,
        begunMs: caller.begunMs,
        count: 1,
        outcome,
        firstId,
        traceparents,
      });
  }

  /**
   * Handles the complete request: authorizes again, logs an administrative call, then calls `pass`.
   * `request` is null if the client half-closed without sending one.
   */
  begin(request: Buffer | null, pass: () => void): void {
    // The caller disconnected while the request was read, so charge that wasted work like a
    // refusal.
    if (this.#hasEnded) this.#limits.refused.charge(this.#payer, this.caller.requestBytes);
    if (!this.#admits() || !this.#mayBeRead()) return;
    this.caller.begunMs = performance.now();
    if (request === null || !this.#record.isAdministrative) pass();
    else this.#record.begin(request).then(() => this.#admits() && pass(), this.#refuse);
  }

  /** Rechecks the caller's rights and connection limit. Returns the refusal, or null. */
  authorize(): EvenkeelError | null {
    const { caller } = this;
    const { connections } = this.#limits;
    return (
      caller.authorize() ?? connections.admit(caller.name, caller.conn, caller.rights().connections)
    );
  }

  /**
   * Records the call's end, the first time only. Returns how many ms to delay the status, which
   * throttles callers whose large requests keep being refused.
   */
  end(sent: CallStatus): number {
    const { code, details } = sent;
    // A caller that has disconnected is still charged for the reading of its request.
    if (this.#hasEnded) return this.#charge(code);
    this.#hasEnded = true;
    this.#onEnd?.(code === status.OK ? 'ok' : errorCodeOf(sent));
    this.#onEnd = null;
    this.#limits.calls.release(this.caller.name, this);
    this.#record.end(code, details);
    // An over-quota refusal is not charged, or retries of good requests would lock their caller out
    // for ever.
    return this.#isOverQuota ? REFUSAL_DELAY_MS_MAX : this.#charge(code);
  }

  #charge(code: status): number {
    if (!CLIENT_FAULTS.includes(code)) return 0;
    return this.#limits.refused.charge(this.#payer, this.caller.requestBytes);
  }

  /**
   * The identity that is charged for refused requests. Like `requesterOf`, but it never throws, and
   * an unauthenticated caller is charged by host, so reconnecting gains it nothing.
   */
  get #payer(): string {
    const { name, conn, lastRights } = this.caller;
    if (lastRights === ALL_RIGHTS && (name === '' || name === LOCAL)) return conn.address;
    return name || hostAndPort(conn.address).host;
  }

  #quotaError(): EvenkeelError | null {
    this.#isOverQuota = this.#limits.refused.isOverQuota(this.#payer, this.caller.requestBytes);
    if (!this.#isOverQuota) return null;
    return overloaded(`too many large requests of ${this.#payer} were invalid or denied`);
  }

  #mayBeRead(): boolean {
    const refusal = this.#quotaError();
    if (refusal !== null) this.#refuse(refusal);
    return !this.#hasEnded;
  }

  #takesSlot(): boolean {
    const { name } = this.caller;
    const { calls } = this.#limits;
    if (calls.canTake(name)) calls.take(name, this);
    else {
      const share = `its share of this server's ${CALLS_MAX} open calls`;
      this.#refuse(overloaded(`${name || 'this caller'} has used ${share}`));
    }
    return !this.#hasEnded;
  }

  #admits(): boolean {
    const refusal = this.authorize();
    if (refusal !== null) this.#refuse(refusal);
    return !this.#hasEnded;
  }
}
