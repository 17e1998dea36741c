import { type DescMessage, fromBinary, toJsonString } from '@bufbuild/protobuf';
import { status } from '@grpc/grpc-js';
import { decodeRequest } from '../../core/codec/messages.ts';
import type { EvenkeelError } from '../../core/error.ts';
import { hostAndPort } from '../../system/net/host-and-port.ts';
import type { AccessLog, AccessRecord } from '../access-log/access-log.ts';
import type { Authority } from './authority.ts';
import type { Caller } from './caller.ts';
import { ADMINISTRATIVE_ROLES, STAFF_ROLES } from './rules.ts';

export interface CallRecordDeps {
  readonly accessLog: Pick<AccessLog, 'note' | 'refusalOf' | 'write'>;
  readonly authority: Authority;
  readonly hasTls: boolean;
}

/** Decides what the access log hears of one call. Of the books only blocks and decisions on loans go there. */
export class CallRecord {
  readonly #deps: CallRecordDeps;
  readonly #caller: Caller;
  #request: string | null = null;
  /** The `begun` line of the request is on disk, so its outcome must follow. */
  #owesOutcome = false;
  /** This is set while that line waits for the disk. */
  #beginning: Promise<void> | null = null;
  #hasEnded = false;

  constructor(deps: CallRecordDeps, caller: Caller) {
    this.#deps = deps;
    this.#caller = caller;
  }

  /** True if `begin` must come before the call is carried out. A writer's trial balance is only a read. */
  get isAdministrative(): boolean {
    const { logged, isRepeat } = this.#caller.rule;
    if (logged === undefined || isRepeat) return false;
    return this.#isKept && this.#isStaff && !this.#caller.isServer;
  }

  /** Rejects with `access_log_failed` if rights are in force and the line can't be written. */
  async begin(request: Buffer): Promise<void> {
    // A call that the log has no room for gets no line for its outcome either.
    this.#checkRoom();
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

  /** Rejects as `begin` does. */
  async writeLine(detail: string, outcome: string): Promise<void> {
    if (!this.#isKept) return;
    if (outcome === 'begun') this.#checkRoom();
    const { isInForce } = this.#deps.authority.state;
    // Without rights nothing waits for its `begun` line, so nothing else would limit the outcomes.
    const isOwed = isInForce && outcome !== 'begun';
    const written = this.#deps.accessLog.write(this.#record(outcome, detail), isOwed);
    if (isInForce) await written;
    else written.catch(() => {});
  }

  /** Only the first end counts. */
  end(code: status, details: string): void {
    if (this.#hasEnded || !this.#isKept) return;
    this.#hasEnded = true;
    const { accessLog } = this.#deps;
    const outcome = status[code].toLowerCase();
    if (this.#request === null && REFUSALS.includes(code)) {
      // Equal refusals are counted together, wherever they stood in a stream or in a request.
      accessLog.note(this.#record(outcome, details.replace(/^message \d+: |\[\d+\]/g, '')));
    } else if (this.#request !== null || (this.#isQuestionOfStaff && this.#noRoom() === null)) {
      const detail = [code === status.OK ? '' : details, this.#request, this.#caller.subject]
        .filter(Boolean)
        .join(' ');
      // What was done can't be refused any more, and the log tells of its own failure.
      const write = () => accessLog.write(this.#record(outcome, detail), this.#owesOutcome);
      (this.#beginning?.then(write, write) ?? write()).catch(() => {});
    }
  }

  #checkRoom(): void {
    const refusal = this.#noRoom();
    if (refusal !== null) throw refusal;
  }

  /** Gives the refusal of a caller that has no room left in the log, and counts it among the refusals. */
  #noRoom(): EvenkeelError | null {
    const { accessLog, authority } = this.#deps;
    if (!authority.state.isInForce) return null;
    const refusal = accessLog.refusalOf(this.#caller.name, this.#isStaff);
    if (refusal !== null) accessLog.note(this.#record(refusal.code, refusal.message));
    return refusal;
  }

  /** A server that knows nobody's name keeps no log. */
  get #isKept(): boolean {
    return this.#deps.hasTls || this.#deps.authority.state.isInForce;
  }

  /** Until rights are in force, everybody has all roles. */
  get #isStaff(): boolean {
    const { authority } = this.#deps;
    const { roles } = authority.rightsOf(this.#caller.name, this.#caller.groups);
    return !authority.state.isInForce || STAFF_ROLES.some((role) => roles.has(role));
  }

  /** An operator, auditor or administrator has asked what everybody may. */
  get #isQuestionOfStaff(): boolean {
    const { who, isRepeat } = this.#caller.rule;
    if (isRepeat || !who.includes('named')) return false;
    const { roles } = this.#deps.authority.rightsOf(this.#caller.name, this.#caller.groups);
    return ADMINISTRATIVE_ROLES.some((role) => roles.has(role));
  }

  #record(outcome: string, detail: string): AccessRecord {
    const { name, line, rule } = this.#caller;
    const from = hostAndPort(line.address).host;
    return { who: name || 'nobody', from, call: rule.call, detail, outcome };
  }
}

const REFUSALS = [status.UNAUTHENTICATED, status.PERMISSION_DENIED];
/** A larger request may have too many values to decode, so it is checked first. */
const UNCHECKED_BYTES_MAX = 4 << 10;

function textOf(schema: DescMessage, request: Buffer): string {
  try {
    if (request.length > UNCHECKED_BYTES_MAX) decodeRequest(schema, request, request.length);
    return toJsonString(schema, fromBinary(schema, request, { readUnknownFields: false }));
  } catch {
    return `${request.length} malformed bytes`;
  }
}
