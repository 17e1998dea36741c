import { type DescMessage, fromBinary, toJsonString } from '@bufbuild/protobuf';
import { status } from '@grpc/grpc-js';
import { decodeRequest } from '../../core/codec/messages.ts';
import type { EvenkeelError } from '../../core/error.ts';
import { hostAndPort } from '../../system/net/host-and-port.ts';
import type { AccessLog, AccessRecord } from '../access-log/access-log.ts';
import type { Authority } from './authority.ts';
import type { Caller } from './caller.ts';
import { ADMINISTRATIVE_ROLES, STAFF_ROLES } from './rules.ts';

export interface CallLoggerDeps {
  readonly accessLog: Pick<AccessLog, 'countRefusal' | 'refusalOf' | 'write' | 'writeActivity'>;
  readonly authority: Authority;
  readonly hasTls: boolean;
}

/**
 * Writes one call's lines to the access log: refusals, and the start and outcome of administrative
 * calls, account blocks (freezes), orders to the bank, and a logged grant's transfers and reads.
 */
export class CallLogger {
  readonly #deps: CallLoggerDeps;
  readonly #caller: Caller;
  #request: string | null = null;
  /**
   * Whether the line that announces this call is on disk while rights are enforced. The call's
   * outcome must then be logged even if the log's queue is full.
   */
  #owesOutcome = false;
  /**
   * The write in progress of the line that announces this call, or null. The line with the outcome
   * waits for it, to keep their order.
   */
  #beginning: Promise<void> | null = null;
  #hasEnded = false;

  constructor(deps: CallLoggerDeps, caller: Caller) {
    this.#deps = deps;
    this.#caller = caller;
  }

  /**
   * Whether the call must be logged before it runs: its method is administrative, and the caller
   * has an administrative or compliance role. For other callers the same method, such as a trial
   * balance, counts as an ordinary read.
   */
  get isAdministrative(): boolean {
    const { logged, isRepeat } = this.#caller.rule;
    if (logged === undefined || isRepeat) return false;
    return this.#isEnabled && this.#isStaff && !this.#caller.isServer;
  }

  /**
   * Writes the call's `begun` line to the access log. Rejects with `access_log_failed` if rights
   * are enforced and the line can't be written.
   */
  async begin(request: Buffer): Promise<void> {
    // A call refused because the log is full gets no outcome line either.
    this.#checkQuota();
    this.#request = textOf(this.#caller.rule.logged!, request);
    this.#beginning = this.writeLine(this.#request, 'begun')
      .then(() => {
        this.#owesOutcome = this.#deps.authority.state.isInForce;
      })
      .finally(() => {
        this.#beginning = null;
      });
    await this.#beginning;
  }

  /**
   * Writes one line about this call to the access log. If rights are enforced, it waits for the
   * disk, and rejects with `access_log_failed` on failure.
   */
  async writeLine(detail: string, outcome: string): Promise<void> {
    if (!this.#isEnabled) return;
    if (outcome === 'begun') this.#checkQuota();
    const { isInForce } = this.#deps.authority.state;
    // While rights are not enforced nothing waits for its `begun` line, so outcomes must stay
    // subject to the queue limit.
    const isOwed = isInForce && outcome !== 'begun';
    const written = this.#deps.accessLog.write(this.#record(outcome, detail), isOwed);
    if (isInForce) await written;
    else written.catch(() => {});
  }

  /**
   * Writes one line about a payment or a read, and waits for the disk if rights are enforced. Rejects with
   * `access_log_failed` only if the caller's grant requires the log, and the line announces the action.
   */
  async writeActivity(detail: string, outcome: string): Promise<void> {
    if (!this.#isEnabled) return;
    const { isInForce } = this.#deps.authority.state;
    const isRequired = this.#caller.lastRights.logging === 'required';
    // Other callers go on without their `begun` line, so their outcomes must stay within the quota too.
    const isOwed = isRequired && outcome !== 'begun' && outcome !== 'read';
    const written = this.#deps.accessLog.writeActivity(this.#record(outcome, detail), isOwed);
    const attempted = written.catch(() => {});
    if (isInForce) await (isRequired ? written : attempted);
  }

  /**
   * Logs the call's outcome if it is a refusal or an administrative call. Later calls of `end` do
   * nothing.
   */
  end(code: status, details: string): void {
    if (this.#hasEnded || !this.#isEnabled) return;
    this.#hasEnded = true;
    const { accessLog } = this.#deps;
    const outcome = status[code].toLowerCase();
    if (this.#request === null && REFUSALS.includes(code)) {
      // Strip message numbers and list indexes, so that equal refusals are counted in one line.
      accessLog.countRefusal(this.#record(outcome, details.replace(/^message \d+: |\[\d+\]/g, '')));
    } else if (this.#request !== null || (this.#isStaffQuery && this.#quotaError() === null)) {
      const detail = [code === status.OK ? '' : details, this.#request, this.#caller.subject]
        .filter(Boolean)
        .join(' ');
      // It is too late to refuse the call, and the log reports its own failures.
      const write = () => accessLog.write(this.#record(outcome, detail), this.#owesOutcome);
      (this.#beginning?.then(write, write) ?? write()).catch(() => {});
    }
  }

  #checkQuota(): void {
    const refusal = this.#quotaError();
    if (refusal !== null) throw refusal;
  }

  /**
   * Returns an error if the caller has used up its quota of the access log, and records that
   * refusal. Otherwise returns null.
   */
  #quotaError(): EvenkeelError | null {
    const { accessLog, authority } = this.#deps;
    if (!authority.state.isInForce) return null;
    const refusal = accessLog.refusalOf(this.#caller.name, this.#isStaff);
    if (refusal !== null) accessLog.countRefusal(this.#record(refusal.code, refusal.message));
    return refusal;
  }

  /**
   * Whether this server keeps an access log. Without TLS or enforced rights, callers have no names
   * to log.
   */
  get #isEnabled(): boolean {
    return this.#deps.hasTls || this.#deps.authority.state.isInForce;
  }

  /**
   * Whether the caller has an administrative or compliance role. True for all until rights are
   * enforced.
   */
  get #isStaff(): boolean {
    const { authority } = this.#deps;
    const { roles } = authority.rightsOf(this.#caller.name, this.#caller.groups);
    return !authority.state.isInForce || STAFF_ROLES.some((role) => roles.has(role));
  }

  /**
   * Whether an operator, auditor or administrator called a method that needs authentication but no
   * role. Such calls are logged for these roles only.
   */
  get #isStaffQuery(): boolean {
    const { who, isRepeat } = this.#caller.rule;
    if (isRepeat || !who.includes('named')) return false;
    const { roles } = this.#deps.authority.rightsOf(this.#caller.name, this.#caller.groups);
    return ADMINISTRATIVE_ROLES.some((role) => roles.has(role));
  }

  #record(outcome: string, detail: string): AccessRecord {
    const { name, conn, rule } = this.#caller;
    const from = hostAndPort(conn.address).host;
    return { who: name || 'nobody', from, call: rule.call, detail, outcome };
  }
}

const REFUSALS = [status.UNAUTHENTICATED, status.PERMISSION_DENIED];
/**
 * Largest request that is decoded for the log without validation. A larger one may contain too many
 * values to decode cheaply.
 */
const UNCHECKED_BYTES_MAX = 4 << 10;

function textOf(schema: DescMessage, request: Buffer): string {
  try {
    if (request.length > UNCHECKED_BYTES_MAX) decodeRequest(schema, request, request.length);
    return toJsonString(schema, fromBinary(schema, request, { readUnknownFields: false }));
  } catch {
    return `${request.length} malformed bytes`;
  }
}
