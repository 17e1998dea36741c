import { isBasicName, LOCAL, type Role } from '../../core/access/grant.ts';
import {
  ALL_RIGHTS,
  isLogged,
  mayBeBarred,
  NO_RIGHTS,
  type Rights,
} from '../../core/access/rights.ts';
import type { IsInScope } from '../../core/access/scope.ts';
import type { EvenkeelError } from '../../core/error.ts';
import type { LedgerGateway } from '../../core/gateway/api.ts';
import { ScopedGateway } from '../../core/gateway/scoped-gateway.ts';
import type { AccessState } from '../../core/registry/access-state.ts';
import type { ConnectionInfo } from '../../system/net/connection-info.ts';
import { hostAndPort } from '../../system/net/host-and-port.ts';
import type { TimedRequest } from '../latency/latency.ts';
import { type Authority, rightsUnknown } from './authority.ts';
import type { Issuers } from './issuers.ts';
import { refusal } from './refusals.ts';
import type { CallRule } from './rules.ts';
import { type JwtVerifier, tokenExpired, type VerifiedToken } from './tokens.ts';

/** The server-wide state that a `Caller` is authenticated and authorized against. */
export interface CallerDeps {
  readonly authority: Authority;
  /** The identity providers whose tokens are accepted. Null if the server accepts no tokens. */
  readonly issuers: Issuers | null;
  /**
   * Whether peers may connect without TLS. If so, any plaintext caller is accepted as a server,
   * because nothing distinguishes it from a client.
   */
  readonly peersMaySpeakPlaintext: boolean;
  readonly gateway: LedgerGateway;
  readonly isInside: IsInScope;
}

/**
 * The identity and current rights of the client behind one call. A refusal is final for that call.
 */
export class Caller {
  readonly conn: ConnectionInfo;
  readonly rule: CallRule;
  /** Ends the call if its caller is refused after it began. A handler may replace this callback. */
  onRefused: (error: EvenkeelError) => void = () => {};
  /**
   * Extra text for the call's access-log line. A handler sets it if the request doesn't show what
   * the call is about.
   */
  subject = '';
  /**
   * Writes an access-log line about one part of the call. Rejects with `access_log_failed` if
   * rights are enforced and the line can't be written.
   */
  writeLine: (detail: string, outcome: string) => Promise<void> = () => Promise.resolve();
  /**
   * Writes an access-log line about a payment or a read. If the line can't be written, it is only counted,
   * unless the caller's grant requires the log. It then rejects with `access_log_failed`.
   */
  writeActivity: (detail: string, outcome: string) => Promise<void> = () => Promise.resolve();
  /** When the handler began work on the request, by `performance.now()`. Null until then. */
  begunMs: number | null = null;
  /**
   * Wire size of the request, or of a stream's latest message. If the request is refused, this size
   * counts towards throttling the caller.
   */
  requestBytes = 0;
  /**
   * Records the size of a body or message before it is decoded. Throws `overloaded` if it is large
   * and too many of the caller's large requests were refused recently.
   */
  beforeRead: (bytes: number) => void = () => {};
  /** Records the latency of a unary call, or of one request within a stream. */
  recordLatency: (part: TimedRequest) => void = () => {};
  readonly #deps: CallerDeps;
  #name: string;
  #token: VerifiedToken | null = null;
  /** The verifier for the identity provider that signed `#token`. */
  #issuer: JwtVerifier | null = null;
  #checkedState: AccessState | null = null;
  #refusal: EvenkeelError | null = null;
  #rights = NO_RIGHTS;
  #gateway: LedgerGateway | null = null;

  constructor(deps: CallerDeps, conn: ConnectionInfo, rule: CallRule) {
    this.#deps = deps;
    this.conn = conn;
    this.rule = rule;
    this.#name = nameOf(conn);
  }

  /** The authenticated name, such as `cert:ann` or `token:alice`. Empty for an anonymous caller. */
  get name(): string {
    return this.#name;
  }

  get groups(): readonly string[] {
    return this.#token?.groups ?? [];
  }

  /** Whether the method is open to peers, and the caller counts as a server of this cluster. */
  get isServer(): boolean {
    if (!this.rule.who.includes('server')) return false;
    if (this.conn.isEncrypted) return this.conn.proof().kind === 'server';
    return this.#deps.peersMaySpeakPlaintext;
  }

  /** Whether the access log records the accounts that this call reads. */
  get logsReads(): boolean {
    return isLogged(this.#rights);
  }

  /** Whether the access log records every transfer of this call. */
  get logsTransfers(): boolean {
    return isLogged(this.#rights);
  }

  /** The rights found by the last `authorize`, without rechecking them. */
  get lastRights(): Rights {
    return this.#rights;
  }

  /**
   * Returns the caller's current rights, or throws if it is refused. Cheap enough to call for each
   * message of a stream.
   */
  rights(): Rights {
    if (this.#checkedState !== this.#deps.authority.state) this.authorize();
    if (this.#refusal !== null) throw this.#refusal;
    return this.#rights;
  }

  /**
   * Returns a gateway to the ledger that is restricted to what the caller may read and write.
   * Throws if the caller is refused.
   */
  gateway(): LedgerGateway {
    const rights = this.rights();
    if (this.#gateway !== null) return this.#gateway;
    const { gateway, isInside } = this.#deps;
    const isUnscoped = [rights.reads, rights.writes, rights.complies, rights.overdraws].every(
      ({ isAll }) => isAll,
    );
    this.#gateway =
      isUnscoped && !mayBeBarred(rights)
        ? gateway
        : new ScopedGateway(gateway, isInside, this.name, rights);
    return this.#gateway;
  }

  /**
   * Verifies the bearer token in an `authorization` header. It does not reject: the next
   * `authorize` reports a failure.
   */
  async authenticate(header: string): Promise<void> {
    const { issuers, authority } = this.#deps;
    // A proxy in front of a cluster without access control may use the header for its own purposes.
    if (issuers === null && !authority.state.isInForce) return;
    const text = /^bearer +(\S+)$/i.exec(header)?.[1];
    if (!this.conn.isEncrypted) this.#refuse('a token is accepted only over TLS: connect with TLS');
    else if (issuers === null) this.#refuse('this server has no access.tokenIssuer: send no token');
    else if (text === undefined) this.#refuse('the header must be "authorization: Bearer TOKEN"');
    else await this.#checkToken(issuers.of(text), text);
  }

  /**
   * Rechecks the caller's certificate, token and grants. Returns the refusal, or null if the call
   * may go on.
   */
  authorize(): EvenkeelError | null {
    const { authority } = this.#deps;
    const { state } = authority;
    const rights = state.isInForce ? authority.rightsOf(this.#name, this.groups) : ALL_RIGHTS;
    if (rights !== this.#rights) this.#gateway = null;
    this.#rights = rights;
    this.#checkedState = state;
    this.#refusal ??= this.#proofRefusal() ?? this.#ruleRefusal();
    // The token's signing key may have been withdrawn. The next `authorize` sees the result.
    if (this.#refusal === null && this.#token !== null && !this.#issuer!.isCurrent(this.#token)) {
      void this.#checkToken(this.#issuer!, this.#token.text);
    }
    return this.#refusal;
  }

  async #checkToken(issuer: JwtVerifier, text: string): Promise<void> {
    try {
      const { address, thumbprint } = this.conn;
      this.#token = await issuer.check(text, hostAndPort(address).host, thumbprint);
      this.#issuer = issuer;
      this.#name = this.#token.name;
    } catch (error) {
      const isBusy = (error as EvenkeelError).code === 'overloaded';
      if (this.#token === null || !isBusy) this.#refusal ??= error as EvenkeelError;
    }
  }

  #refuse(why: string): void {
    this.#refusal = refusal('unauthenticated', why);
  }

  #proofRefusal(): EvenkeelError | null {
    const proof = this.conn.proof();
    if (proof.kind === 'refused') {
      if (!proof.hasLapsed) return refusal('unauthenticated', proof.why);
      return refusal('certificate_lapsed', `connect again, because ${proof.why}`);
    }
    if (this.#token !== null && Date.now() >= this.#token.untilMs) return tokenExpired();
    const { authority } = this.#deps;
    // A token's name hides the certificate's, which must not be a revoked one either.
    const revoked = [this.#name, nameOf(this.conn)].find((name) => authority.isRevoked(name));
    if (revoked !== undefined)
      return refusal('permission_denied', `the name ${revoked} is revoked: ask an administrator`);
    const { state, isKnown } = authority;
    const givesAllRights = isKnown && !state.isInForce;
    // A company-wide CA for workloads or staff also signs for many who have no business with this
    // ledger.
    if (givesAllRights && proof.kind === 'client' && !isBasicName(proof.name)) {
      const { roles } = authority.rightsOf(proof.name);
      if (roles.size === 0) return refusal('unauthenticated', `${proof.name} ${NO_ROLE}`);
    }
    // Until rights are enforced, accepting a token would give every user of the identity provider
    // full access.
    const tokenCounts = this.#token !== null && !givesAllRights;
    if (proof.kind === 'none' && this.conn.isEncrypted && !tokenCounts) {
      const token =
        this.#token === null ? '' : '; a token is accepted only once rights are in force';
      return refusal('unauthenticated', `${NO_CERTIFICATE}${token}`);
    }
    if (this.#name !== '' || !state.isInForce || this.isServer) return null;
    return refusal('unauthenticated', NO_NAME);
  }

  #ruleRefusal(): EvenkeelError | null {
    const { call, who } = this.rule;
    if (who.includes('named') || this.isServer) return null;
    const roles = who.filter((one): one is Role => one !== 'server');
    if (roles.length === 0) {
      const whom = who.length === 0 ? 'nobody' : 'only the servers of this cluster';
      return refusal('permission_denied', `${whom} may call ${call}`);
    }
    if (!this.#deps.authority.isKnown) return rightsUnknown();
    if (roles.some((role) => this.#rights.roles.has(role))) return null;
    const text = `${this.#name} may not call ${call}: ask an administrator for the role ${roles.join(' or ')}`;
    return refusal(
      'permission_denied',
      this.#token?.omitsGroups ? `${text}. ${GROUPS_OMITTED_HINT}` : text,
    );
  }
}

const NO_CERTIFICATE =
  'no certificate was shown: connect with one that the CA for clients has signed';
const NO_ROLE =
  'has no role. Until rights are in force, a certificate needs a role unless it has exactly one common name: grant it a role, or name it in access.administrators';
const NO_NAME = 'plaintext from another machine is anonymous: connect with TLS';

/**
 * Returns the caller name that a connection proves, or '' if none. No grant can match a server's
 * name.
 */
function nameOf(conn: ConnectionInfo): string {
  const proof = conn.proof();
  if (proof.kind === 'server') return `server:${proof.id}`;
  if (proof.kind === 'client') return proof.name;
  return proof.kind === 'none' && !conn.isEncrypted && conn.isLoopback ? LOCAL : '';
}

const GROUPS_OMITTED_HINT =
  "The token lists no groups, because its holder is in too many groups: have the identity provider send only this application's groups";
