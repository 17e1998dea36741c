import {
  errors,
  type JWTPayload,
  type JWTVerifyGetKey,
  type JWTVerifyOptions,
  jwtVerify,
} from 'jose';
import { nameProblem } from '../../core/access/grant.ts';
import type { EvenkeelError } from '../../core/error.ts';
import { overloaded } from '../../core/gateway/admission.ts';
import { TOKEN_CHECKS_WAITING_MAX, TOKEN_CLOCK_SECONDS, TOKENS_KEPT } from './limits.ts';
import { refusal } from './refusals.ts';
import type { TokenKeys } from './token-keys.ts';

/** All are asymmetric: with HMAC anybody could sign by the public key. */
const ALGORITHMS = [
  ...['RS256', 'RS384', 'RS512', 'PS256', 'PS384', 'PS512'],
  ...['ES256', 'ES384', 'ES512', 'EdDSA', 'Ed25519'],
];

/** A token that was found good. */
export interface Token {
  readonly text: string;
  readonly name: string;
  /** The token counts until this time, in ms since 1970, with the allowance for clocks. */
  readonly untilMs: number;
  readonly checkedBy: JWTVerifyGetKey;
}

/** The tokens of one host that wait for their check. */
interface HostQueue {
  count: number;
  last: Promise<unknown>;
}

/** Checks the JWTs of callers. */
export class Tokens {
  readonly #keys: TokenKeys;
  readonly #options: JWTVerifyOptions;
  readonly #good = new Map<string, Token>();
  readonly #waiting = new Map<string, Promise<Token>>();
  readonly #byHost = new Map<string, HostQueue>();
  /** Signatures are checked one by one, for the threads that do it also do a part of the log's work. */
  #last: Promise<unknown> = Promise.resolve();

  constructor(keys: TokenKeys, issuer: string, audience: string) {
    this.#keys = keys;
    this.#options = {
      issuer,
      audience,
      algorithms: ALGORITHMS,
      requiredClaims: ['exp', 'sub'],
      clockTolerance: TOKEN_CLOCK_SECONDS,
    };
  }

  /** False if the keys have changed since the token was checked. */
  isCurrent(token: Token): boolean {
    return token.checkedBy === this.#keys.current;
  }

  /**
   * Rejects with `unauthenticated`, `token_expired` or `overloaded`. A token that is known from
   * before may have expired since: `untilMs` tells.
   */
  async check(text: string, host: string): Promise<Token> {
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
    const checkedBy = this.#keys.current;
    const { sub, exp } = await claimsOf(text, checkedBy, this.#options).catch((error: unknown) => {
      throw error instanceof errors.JWTExpired ? expired() : bad(this.#whyRefused(error));
    });
    const name = `token:${typeof sub === 'string' ? sub : ''}`;
    const problem = nameProblem(name);
    if (problem !== null) throw bad(`has a subject that can't be a name (${problem})`);
    const token = { text, name, untilMs: (exp! + TOKEN_CLOCK_SECONDS) * 1_000, checkedBy };
    if (this.#good.size >= TOKENS_KEPT) this.#good.delete(this.#good.keys().next().value!);
    this.#good.set(text, token);
    return token;
  }

  #whyRefused(error: unknown): string {
    if (error instanceof errors.JOSEAlgNotAllowed) {
      return `is not signed by one of ${ALGORITHMS.join(', ')}`;
    }
    if (error instanceof errors.JWSInvalid || error instanceof errors.JWTInvalid)
      return 'is no JWT';
    if (!(error instanceof errors.JWTClaimValidationFailed)) {
      return 'is not signed by a key of access.tokenKeysFile';
    }
    const { audience, issuer } = this.#options;
    const texts: Readonly<Record<string, string>> = {
      aud: `is not for the audience ${String(audience)}`,
      iss: `is not of the issuer ${String(issuer)}`,
      exp: 'has no expiry (exp)',
      sub: 'has no subject (sub)',
      nbf: "is not valid yet by this server's clock",
    };
    return texts[error.claim] ?? `has a wrong ${error.claim}`;
  }
}

export function expired(): EvenkeelError {
  return refusal('token_expired', 'the token has expired: go on with a new one');
}

function bad(why: string): EvenkeelError {
  return refusal('unauthenticated', `the token ${why}: get another from the identity provider`);
}

/** Several keys fit a token that names none, as while the provider changes its key. */
async function claimsOf(
  text: string,
  keys: JWTVerifyGetKey,
  options: JWTVerifyOptions,
): Promise<JWTPayload> {
  try {
    return (await jwtVerify(text, keys, options)).payload;
  } catch (error) {
    if (!(error instanceof errors.JWKSMultipleMatchingKeys)) throw error;
    for await (const key of error) {
      try {
        return (await jwtVerify(text, key, options)).payload;
      } catch (failed) {
        if (!(failed instanceof errors.JWSSignatureVerificationFailed)) throw failed;
      }
    }
    throw error;
  }
}
