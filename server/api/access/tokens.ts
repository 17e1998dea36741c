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
import { CLOCK_SKEW_SECONDS, TOKEN_CACHE_MAX, TOKEN_CHECKS_WAITING_MAX } from './limits.ts';
import { refusal, UnknownKeyError } from './refusals.ts';
import type { TokenKeys } from './token-keys.ts';
import { kindProblem } from './token-kind.ts';

/**
 * The accepted JWT algorithms. All are asymmetric: with HMAC, anybody could sign using the public
 * key as the secret.
 */
const ALGORITHMS = [
  ...['RS256', 'RS384', 'RS512', 'PS256', 'PS384', 'PS512'],
  ...['ES256', 'ES384', 'ES512', 'EdDSA', 'Ed25519'],
];

/** A JWT whose signature and claims have been verified. */
export interface VerifiedToken {
  readonly text: string;
  readonly name: string;
  /** The token's groups as grants name them, such as `group:tellers`. */
  readonly groups: readonly string[];
  /** Whether the provider has left the groups out, as Entra ID does for a member of over 200 ("groups overage"). */
  readonly omitsGroups: boolean;
  /** When the token expires, in ms since 1970, including the tolerance for clock skew. */
  readonly untilMs: number;
  /**
   * Thumbprint of the client certificate that the token is bound to (RFC 8705), or null if it is
   * unbound.
   */
  readonly boundTo: string | null;
  /** The key set that verified the token. */
  readonly checkedBy: JWTVerifyGetKey;
}

/** The tokens from one client host that await verification. */
interface HostQueue {
  count: number;
  last: Promise<unknown>;
}

/** Verifies the JWTs of one identity provider, and caches the valid ones. */
export class JwtVerifier {
  readonly keys: TokenKeys;
  readonly issuer: string;
  readonly #settings: IssuerSettings;
  readonly #options: JWTVerifyOptions;
  readonly #cache = new Map<string, VerifiedToken>();
  readonly #waiting = new Map<string, Promise<VerifiedToken>>();
  readonly #byHost = new Map<string, HostQueue>();
  /**
   * Tail of the verification queue. Signatures are checked one at a time, because the write-ahead
   * log needs the same thread pool.
   */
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
      clockTolerance: CLOCK_SKEW_SECONDS,
    };
  }

  /** Whether the provider's keys are unchanged since the token was verified. */
  isCurrent(token: VerifiedToken): boolean {
    return token.checkedBy === this.keys.current;
  }

  /**
   * Verifies a token sent from `host` over a connection whose client certificate has `thumbprint`.
   * Rejects with `unauthenticated`, `token_expired` or `overloaded`. A cached token may have
   * expired, so callers must check `untilMs`.
   */
  async check(text: string, host: string, thumbprint?: string): Promise<VerifiedToken> {
    const keys = this.keys.current;
    // The keys are refetched outside the queue, so that the wait delays no other token.
    const token = await this.#checked(text, host).catch(async (error: unknown) => {
      if (!(error instanceof UnknownKeyError)) throw error;
      await this.keys.reloadForNewKey();
      if (this.keys.current === keys) throw error;
      return this.#checked(text, host);
    });
    if (token.boundTo === null || token.boundTo === thumbprint) return token;
    throw refusal(
      'unauthenticated',
      'the token is bound to a certificate that this connection has not shown: connect with that certificate, or get a token for the certificate in use',
    );
  }

  async #checked(text: string, host: string): Promise<VerifiedToken> {
    const cached = this.#cache.get(text);
    if (cached !== undefined && this.isCurrent(cached)) return cached;
    if (!this.#waiting.has(text)) this.#enqueue(text, host);
    return await this.#waiting.get(text)!;
  }

  /**
   * Queues a token for verification. Client hosts share the queue fairly and are served round
   * robin, because a flood of bad tokens would otherwise lock out every caller that needs a new
   * one.
   */
  #enqueue(text: string, host: string): void {
    const queue = this.#byHost.get(host) ?? { count: 0, last: Promise.resolve() };
    const free = TOKEN_CHECKS_WAITING_MAX - this.#waiting.size;
    if (queue.count > 0 && queue.count >= free) throw overloaded();
    const checked = queue.last.then(() => this.#verifySerially(text));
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

  #verifySerially(text: string): Promise<VerifiedToken> {
    const checked = this.#last.then(() => this.#verify(text));
    this.#last = checked.catch(() => {});
    return checked;
  }

  async #verify(text: string): Promise<VerifiedToken> {
    const checkedBy = this.keys.current;
    const result = await verifyJwt(text, checkedBy, this.#options).catch((error: unknown) => {
      throw this.#refusalOf(error);
    });
    const problem = kindProblem(result, this.#settings);
    if (problem !== null) throw bad(problem);
    const { payload } = result;
    const untilMs = (payload.exp! + CLOCK_SKEW_SECONDS) * 1_000;
    const name = this.#nameOf(payload);
    const groups = this.#groupsOf(payload);
    const externalClaims = (payload._claim_names ?? {}) as Readonly<Record<string, unknown>>;
    const omitsGroups = externalClaims[this.#settings.tokenGroupsClaim ?? 'groups'] !== undefined;
    const token = {
      text,
      name,
      groups,
      omitsGroups,
      untilMs,
      boundTo: bindingOf(payload),
      checkedBy,
    };
    if (this.#cache.size >= TOKEN_CACHE_MAX) this.#cache.delete(this.#cache.keys().next().value!);
    this.#cache.set(text, token);
    return token;
  }

  /**
   * Returns the caller name from the configured claim. There is no fallback claim, because its
   * value could be somebody else's name.
   */
  #nameOf(claims: JWTPayload): string {
    const { tokenNameClaim: claim = 'sub' } = this.#settings;
    const what = claim === 'sub' ? 'subject (sub)' : `claim ${claim}`;
    const value = claims[claim];
    if (typeof value !== 'string') throw bad(`has no ${what} that is a string`);
    const { email_verified: isVerified = true } = claims;
    if (claim === 'email' && isVerified !== true && isVerified !== 'true') {
      throw bad('has an email address that is not verified');
    }
    const name = tokenPrefix(this.#settings) + value;
    const problem = nameProblem(name);
    if (problem !== null) throw bad(`has a ${what} that can't be a name (${problem})`);
    return name;
  }

  /**
   * Returns the token's groups with their prefix. The claim may be a list or a single string; any
   * other form yields none.
   */
  #groupsOf(claims: JWTPayload): string[] {
    const listed = new Set([claims[this.#settings.tokenGroupsClaim ?? 'groups']].flat());
    const prefix = tokenPrefix(this.#settings, 'group');
    return [...listed].filter((one) => typeof one === 'string').map((one) => prefix + one);
  }

  #refusalOf(error: unknown): EvenkeelError {
    if (error instanceof errors.JWTExpired) return tokenExpired();
    if (error instanceof errors.JOSEAlgNotAllowed) {
      return bad(`is not signed by one of ${ALGORITHMS.join(', ')}`);
    }
    if (error instanceof errors.JWSInvalid || error instanceof errors.JWTInvalid) {
      return bad('is not a JWT');
    }
    if (!(error instanceof errors.JWTClaimValidationFailed)) {
      // A provider may omit the `kid`, or reuse the old key's `kid` for a new key.
      return new UnknownKeyError(
        `the token is not signed by a key of ${this.issuer} that this server has: get another from the identity provider, or see in 'evenkeel status' whether its keys can be read`,
      );
    }
    const { audience, issuer } = this.#options;
    const texts: Readonly<Record<string, string>> = {
      aud: `is not for the audience ${String(audience)}`,
      iss: `is not from the issuer ${String(issuer)}`,
      exp: 'has no expiry (exp)',
      nbf: "is not valid yet by this server's clock",
    };
    return bad(texts[error.claim] ?? `has a wrong ${error.claim}`);
  }
}

export function tokenExpired(): EvenkeelError {
  return refusal('token_expired', 'the token has expired: get a new one');
}

function bad(why: string): EvenkeelError {
  return refusal('unauthenticated', `the token ${why}: get another from the identity provider`);
}

/**
 * Returns the thumbprint of the certificate that a token is bound to (RFC 8705, section 3.1), or
 * null. Throws for any other binding: it can't be checked here, and ignoring it would let a stolen
 * token work.
 */
function bindingOf({ cnf }: JWTPayload): string | null {
  if (cnf === undefined) return null;
  const { 'x5t#S256': thumbprint, ...others } = (cnf ?? {}) as Record<string, unknown>;
  if (typeof thumbprint === 'string' && Object.keys(others).length === 0) return thumbprint;
  throw bad('is bound (cnf) to something other than a certificate (x5t#S256), such as a DPoP key');
}

/**
 * Verifies a JWT against each matching key. Several match a token without a `kid`, for example
 * during a key rotation.
 */
async function verifyJwt(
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
