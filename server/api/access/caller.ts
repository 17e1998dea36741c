import { isOfFirstForms, LOCAL, type Role } from '../../core/access/grant.ts';
import { ALL_RIGHTS, mayBeBarred, NO_RIGHTS, type Rights } from '../../core/access/rights.ts';
import type { IsInside } from '../../core/access/scope.ts';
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
import type { Rule } from './rules.ts';
import { expired, type Token, type Tokens } from './tokens.ts';

/** All callers of a server are judged by this. */
export interface CallerDeps {
  readonly authority: Authority;
  /** A server that takes no tokens has null here. */
  readonly issuers: Issuers | null;
  /** Nothing tells a server from a client then, unless it uses TLS. */
  readonly peersMaySpeakPlaintext: boolean;
  readonly gateway: LedgerGateway;
  readonly isInside: IsInside;
}

/** Whoever has made one call, and what they may do by now. A caller who was refused stays so. */
export class Caller {
  readonly line: ConnectionInfo;
  readonly rule: Rule;
  /** Ends the call when its caller is refused later on. A handler may put its own way here. */
  onRefused: (error: EvenkeelError) => void = () => {};
  /** A handler tells the access log here what the call is about, if its request doesn't show that. */
  subject = '';
  /** Gives the access log a line about a part of the call. It rejects as `CallRecord.begin` does. */
  writeLine: (detail: string, outcome: string) => Promise<void> = () => Promise.resolve();
  /** A handler notes here when it has begun with the request, by `performance.now`. */
  begunMs: number | null = null;
  /** The size of the request as it was sent, or of a stream's last message. A refusal costs so much. */
  requestBytes = 0;
  /** Notes the size of a body or message, and throws `overloaded` if it must be refused unread. */
  willRead: (bytes: number) => void = () => {};
  /** A stream tells here how long each of its parts has taken. */
  timed: (part: TimedRequest) => void = () => {};
  readonly #deps: CallerDeps;
  #name: string;
  #token: Token | null = null;
  /** The provider that has signed `#token`. */
  #issuer: Tokens | null = null;
  #judgedBy: AccessState | null = null;
  #refusal: EvenkeelError | null = null;
  #rights = NO_RIGHTS;
  #gateway: LedgerGateway | null = null;

  constructor(deps: CallerDeps, line: ConnectionInfo, rule: Rule) {
    this.#deps = deps;
    this.line = line;
    this.rule = rule;
    this.#name = nameOf(line);
  }

  /** The name is empty if the caller has none. */
  get name(): string {
    return this.#name;
  }

  get groups(): readonly string[] {
    return this.#token?.groups ?? [];
  }

  /** True if the call is one between servers. */
  get isServer(): boolean {
    if (!this.rule.who.includes('server')) return false;
    if (this.line.isEncrypted) return this.line.proof().kind === 'server';
    return this.#deps.peersMaySpeakPlaintext;
  }

  /** The caller had these rights when it was judged last. */
  get lastRights(): Rights {
    return this.#rights;
  }

  /** Throws if the caller is refused by now. It is cheap enough for each message of a stream. */
  rights(): Rights {
    if (this.#judgedBy !== this.#deps.authority.state) this.judge();
    if (this.#refusal !== null) throw this.#refusal;
    return this.#rights;
  }

  /** Gives the books as far as the caller may see and change them. Throws as `rights` does. */
  gateway(): LedgerGateway {
    const rights = this.rights();
    if (this.#gateway !== null) return this.#gateway;
    const { gateway, isInside } = this.#deps;
    const isFree = [rights.reads, rights.writes, rights.complies, rights.overdraws].every(
      ({ isAll }) => isAll,
    );
    this.#gateway =
      isFree && !mayBeBarred(rights)
        ? gateway
        : new ScopedGateway(gateway, isInside, this.name, rights);
    return this.#gateway;
  }

  /** Takes the header `authorization`. `judge` tells what has come of it. */
  async showToken(header: string): Promise<void> {
    const { issuers, authority } = this.#deps;
    // A proxy in front of a cluster without rights may use the header for its own ends.
    if (issuers === null && !authority.state.isInForce) return;
    const text = /^bearer +(\S+)$/i.exec(header)?.[1];
    if (!this.line.isEncrypted)
      this.#unnamed('a token is accepted only over TLS: connect with TLS');
    else if (issuers === null)
      this.#unnamed('this server has no access.tokenIssuer: send no token');
    else if (text === undefined) this.#unnamed('the header must be "authorization: Bearer TOKEN"');
    else await this.#checkToken(issuers.of(text), text);
  }

  /** Looks at certificate, token and grants anew, and gives the reason for a refusal or null. */
  judge(): EvenkeelError | null {
    const { authority } = this.#deps;
    const { state } = authority;
    const rights = state.isInForce ? authority.rightsOf(this.#name, this.groups) : ALL_RIGHTS;
    if (rights !== this.#rights) this.#gateway = null;
    this.#rights = rights;
    this.#judgedBy = state;
    this.#refusal ??= this.#proofRefusal() ?? this.#ruleRefusal();
    // The token's key may have been withdrawn. The next judgement knows.
    if (this.#refusal === null && this.#token !== null && !this.#issuer!.isCurrent(this.#token)) {
      void this.#checkToken(this.#issuer!, this.#token.text);
    }
    return this.#refusal;
  }

  async #checkToken(issuer: Tokens, text: string): Promise<void> {
    try {
      const { address, thumbprint } = this.line;
      this.#token = await issuer.check(text, hostAndPort(address).host, thumbprint);
      this.#issuer = issuer;
      this.#name = this.#token.name;
    } catch (error) {
      const isBusy = (error as EvenkeelError).code === 'overloaded';
      if (this.#token === null || !isBusy) this.#refusal ??= error as EvenkeelError;
    }
  }

  #unnamed(why: string): void {
    this.#refusal = refusal('unauthenticated', why);
  }

  #proofRefusal(): EvenkeelError | null {
    const proof = this.line.proof();
    if (proof.kind === 'refused') {
      if (!proof.hasLapsed) return refusal('unauthenticated', proof.why);
      return refusal('certificate_lapsed', `connect again, because ${proof.why}`);
    }
    if (this.#token !== null && Date.now() >= this.#token.untilMs) return expired();
    const { authority } = this.#deps;
    const { state, isKnown } = authority;
    const givesAllRights = isKnown && !state.isInForce;
    // A CA for workloads or for staff signs for many who have nothing to do with this ledger.
    if (givesAllRights && proof.kind === 'client' && !isOfFirstForms(proof.name)) {
      const { roles } = authority.rightsOf(proof.name);
      if (roles.size === 0) return refusal('unauthenticated', `${proof.name} ${NO_ROLE}`);
    }
    // Without grants a token would let everybody whom the identity provider knows do everything.
    const tokenCounts = this.#token !== null && !givesAllRights;
    if (proof.kind === 'none' && this.line.isEncrypted && !tokenCounts) {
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
    return refusal('permission_denied', text);
  }
}

const NO_CERTIFICATE =
  'no certificate was shown: connect with one that the CA for clients has signed';
const NO_ROLE =
  'has no role, which a certificate without exactly one common name needs until rights are in force: grant it one, or name it in access.administrators';
const NO_NAME = 'plaintext from another machine is anonymous: connect with TLS';

/** No grant can be for a server's name. */
function nameOf(line: ConnectionInfo): string {
  const proof = line.proof();
  if (proof.kind === 'server') return `server:${proof.id}`;
  if (proof.kind === 'client') return proof.name;
  return proof.kind === 'none' && !line.isEncrypted && line.isLoopback ? LOCAL : '';
}
