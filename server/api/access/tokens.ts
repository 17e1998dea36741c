import {
  errors,
  type JWTPayload,
  type JWTVerifyGetKey,
  type JWTVerifyOptions,
  type JWTVerifyResult,
  jwtVerify,
} from 'jose';
import { nameProblem } from '../../core/access/grant.ts';
import type { EvenkeelError } from '../../core/error.ts';
import { overloaded } from '../../core/gateway/admission.ts';
import { type IssuerSettings, tokenPrefix } from '../../system/config/issuers.ts';
import { TOKEN_CHECKS_WAITING_MAX, TOKEN_CLOCK_SECONDS, TOKENS_KEPT } from './limits.ts';
import { refusal, UnknownKeyError } from './refusals.ts';
import type { TokenKeys } from './token-keys.ts';
import { kindProblem } from './token-kind.ts';

/** All are asymmetric: with HMAC anybody could sign by the public key. */
const ALGORITHMS = [
  ...['RS256', 'RS384', 'RS512', 'PS256', 'PS384', 'PS512'],
  ...['ES256', 'ES384', 'ES512', 'EdDSA', 'Ed25519'],
];

/** A token that was found good. */
export interface Token {
  readonly text: string;
  readonly name: string;
  /** Grants know its groups by these names, such as `group:tellers`. */
  readonly groups: readonly string[];
  /** The token counts until this time, in ms since 1970, with the allowance for clocks. */
  readonly untilMs: number;
  /** The token counts only with the certificate that has this thumbprint, if it is not null. */
  readonly boundTo: string | null;
  readonly checkedBy: JWTVerifyGetKey;
}

/** The tokens of one host that wait for their check. */
interface HostQueue {
  count: number;
  last: Promise<unknown>;
}

/** Checks the JWTs of one identity provider. */
export class Tokens {
  readonly keys: TokenKeys;
  readonly issuer: string;
  readonly #settings: IssuerSettings;
  readonly #options: JWTVerifyOptions;
  readonly #good = new Map<string, Token>();
  readonly #waiting = new Map<string, Promise<Token>>();
  readonly #byHost = new Map<string, HostQueue>();
  /** Signatures are checked one by one, for the threads that do it also do a part of the log's work. */
  #last: Promise<unknown> = Promise.resolve();

  constructor(keys: TokenKeys, issuer: string, audience: string, settings: IssuerSettings = {}) {
    this.keys = keys;
    this.issuer = issuer;
    this.#settings = settings;
    this.#options = {
      issuer,
      audience,
      algorithms: ALGORITHMS,
      requiredClaims: ['exp'],
      clockTolerance: TOKEN_CLOCK_SECONDS,
    };
  }

  /** False if the keys have changed since the token was checked. */
  isCurrent(token: Token): boolean {
    return token.checkedBy === this.keys.current;
  }

  /**
   * Rejects with `unauthenticated`, `token_expired` or `overloaded`. A token that is known from
   * before may have expired since: `untilMs` tells. `thumbprint` is that of the caller's certificate.
   */
  async check(text: string, host: string, thumbprint?: string): Promise<Token> {
    const keys = this.keys.current;
    // The wait for the provider is outside the queue, so that it holds up no other token.
    const token = await this.#checked(text, host).catch(async (error: unknown) => {
      if (!(error instanceof UnknownKeyError)) throw error;
      await this.keys.lookForNewKey();
      if (this.keys.current === keys) throw error;
      return this.#checked(text, host);
    });
    if (token.boundTo === null || token.boundTo === thumbprint) return token;
    throw refusal(
      'unauthenticated',
      'the token is bound to a certificate that this connection has not shown: connect with that one, or get a token for this one',
    );
  }

  async #checked(text: string, host: string): Promise<Token> {
    const known = this.#good.get(text);
    if (known !== undefined && this.isCurrent(known)) return known;
    if (!this.#waiting.has(text)) this.#enqueue(text, host);
    return await this.#waiting.get(text)!;
  }

  /**
   * Anybody can send tokens, so hosts share the room and take turns. Else a flood of bad ones would
   * lock out each caller as soon as it needs a new token.
   */
  #enqueue(text: string, host: string): void {
    const queue = this.#byHost.get(host) ?? { count: 0, last: Promise.resolve() };
    const free = TOKEN_CHECKS_WAITING_MAX - this.#waiting.size;
    if (queue.count > 0 && queue.count >= free) throw overloaded();
    const checked = queue.last.then(() => this.#verifyInTurn(text));
    this.#waiting.set(text, checked);
    this.#byHost.set(host, queue);
    queue.count += 1;
    const leave = () => {
      this.#waiting.delete(text);
      queue.count -= 1;
      if (queue.count === 0) this.#byHost.delete(host);
    };
    queue.last = checked.then(leave, leave);
  }

  #verifyInTurn(text: string): Promise<Token> {
    const checked = this.#last.then(() => this.#verify(text));
    this.#last = checked.catch(() => {});
    return checked;
  }

  async #verify(text: string): Promise<Token> {
    const checkedBy = this.keys.current;
    const result = await verified(text, checkedBy, this.#options).catch((error: unknown) => {
      throw this.#refusalOf(error);
    });
    const problem = kindProblem(result, this.#settings);
    if (problem !== null) throw bad(problem);
    const { payload } = result;
    const untilMs = (payload.exp! + TOKEN_CLOCK_SECONDS) * 1_000;
    const name = this.#nameOf(payload);
    const groups = this.#groupsOf(payload);
    const token = { text, name, groups, untilMs, boundTo: bindingOf(payload), checkedBy };
    if (this.#good.size >= TOKENS_KEPT) this.#good.delete(this.#good.keys().next().value!);
    this.#good.set(text, token);
    return token;
  }

  /** No other claim stands in for a missing one, for its value may be somebody else's name. */
  #nameOf(claims: JWTPayload): string {
    const { tokenNameClaim: claim = 'sub' } = this.#settings;
    const what = claim === 'sub' ? 'subject (sub)' : `claim ${claim}`;
    const value = claims[claim];
    if (typeof value !== 'string') throw bad(`has no ${what} that is a text`);
    const { email_verified: isVerified = true } = claims;
    if (claim === 'email' && isVerified !== true && isVerified !== 'true') {
      throw bad('has an email address that is not verified');
    }
    const name = tokenPrefix(this.#settings) + value;
    const problem = nameProblem(name);
    if (problem !== null) throw bad(`has a ${what} that can't be a name (${problem})`);
    return name;
  }

  /** Some providers give a single group as a text. A claim of any other form gives none. */
  #groupsOf(claims: JWTPayload): string[] {
    const listed = new Set([claims[this.#settings.tokenGroupsClaim ?? 'groups']].flat());
    const prefix = tokenPrefix(this.#settings, 'group');
    return [...listed].filter((one) => typeof one === 'string').map((one) => prefix + one);
  }

  #refusalOf(error: unknown): EvenkeelError {
    if (error instanceof errors.JWTExpired) return expired();
    if (error instanceof errors.JOSEAlgNotAllowed) {
      return bad(`is not signed by one of ${ALGORITHMS.join(', ')}`);
    }
    if (error instanceof errors.JWSInvalid || error instanceof errors.JWTInvalid) {
      return bad('is not a JWT');
    }
    if (!(error instanceof errors.JWTClaimValidationFailed)) {
      // A provider may name no key, or give a new key the `kid` of the old one.
      return new UnknownKeyError(
        `the token is not signed by a key of ${this.issuer} that this server has: get another from the identity provider, or see in 'evenkeel status' whether its keys can be read`,
      );
    }
    const { audience, issuer } = this.#options;
    const texts: Readonly<Record<string, string>> = {
      aud: `is not for the audience ${String(audience)}`,
      iss: `is not of the issuer ${String(issuer)}`,
      exp: 'has no expiry (exp)',
      nbf: "is not valid yet by this server's clock",
    };
    return bad(texts[error.claim] ?? `has a wrong ${error.claim}`);
  }
}

export function expired(): EvenkeelError {
  return refusal('token_expired', 'the token has expired: get a new one');
}

function bad(why: string): EvenkeelError {
  return refusal('unauthenticated', `the token ${why}: get another from the identity provider`);
}

/**
 * Gives the certificate's thumbprint of RFC 8705, section 3.1. No other kind of binding can be
 * checked here, and to ignore one would let a stolen token work.
 */
function bindingOf({ cnf }: JWTPayload): string | null {
  if (cnf === undefined) return null;
  const { 'x5t#S256': thumbprint, ...others } = (cnf ?? {}) as Record<string, unknown>;
  if (typeof thumbprint === 'string' && Object.keys(others).length === 0) return thumbprint;
  throw bad('is bound (cnf) to something else than a certificate (x5t#S256), such as a DPoP key');
}

/** Several keys fit a token that names none, as while the provider changes its key. */
async function verified(
  text: string,
  keys: JWTVerifyGetKey,
  options: JWTVerifyOptions,
): Promise<JWTVerifyResult> {
  try {
    return await jwtVerify(text, keys, options);
  } catch (error) {
    if (!(error instanceof errors.JWKSMultipleMatchingKeys)) throw error;
    for await (const key of error) {
      try {
        return await jwtVerify(text, key, options);
      } catch (failed) {
        if (!(failed instanceof errors.JWSSignatureVerificationFailed)) throw failed;
      }
    }
    throw error;
  }
}
