import { hash, randomUUID } from 'node:crypto';
import type { IncomingMessage, ServerResponse } from 'node:http';
import { keysText, type TestProvider } from '../../../server/api/access/testing/provider.ts';

/** The code flow of OpenID Connect with PKCE, and a form that believes any name. */
export class IdentityProvider {
  /** The next access tokens have these claims. */
  claims: Record<string, unknown> = {};
  signOuts = 0;
  readonly #issuer: string;
  readonly #signer: TestProvider;
  readonly #codes = new Map<string, URLSearchParams>();

  constructor(issuer: string, signer: TestProvider) {
    this.#issuer = issuer;
    this.#signer = signer;
  }

  async answer(request: IncomingMessage, response: ServerResponse): Promise<unknown> {
    const issuer = this.#issuer;
    const { pathname, searchParams: query } = new URL(request.url!, issuer);
    const form = new URLSearchParams(Buffer.concat(await request.toArray()).toString());
    const json = (value: object) =>
      response.setHeader('content-type', 'application/json').end(JSON.stringify(value));
    switch (`${request.method} ${pathname.split('/').at(-1)}`) {
      case 'GET openid-configuration':
        return json({
          issuer,
          authorization_endpoint: `${issuer}/auth`,
          token_endpoint: `${issuer}/token`,
          jwks_uri: `${issuer}/keys`,
          id_token_signing_alg_values_supported: ['ES256'],
        });
      case 'GET keys':
        return json(JSON.parse(keysText(this.#signer)));
      case 'GET auth':
        return response
          .setHeader('content-type', 'text/html')
          .end('<form method="post"><input name="user" aria-label="User"></form>');
      case 'POST auth': {
        const code = randomUUID();
        this.#codes.set(code, new URLSearchParams([...query, ...form]));
        const back = new URLSearchParams({ code, state: query.get('state')! }).toString();
        return response.writeHead(303, { location: `${query.get('redirect_uri')}?${back}` }).end();
      }
      case 'POST token': {
        const renewed = this.#codes.get(form.get('refresh_token') ?? '');
        if (renewed !== undefined) return json(await this.#tokens(renewed));
        const asked = this.#codes.get(form.get('code') ?? '');
        const challenge = hash('sha256', form.get('code_verifier') ?? '', 'base64url');
        if (asked?.get('code_challenge') !== challenge) return response.writeHead(400).end();
        return json(await this.#tokens(asked));
      }
      case 'GET logout':
        this.signOuts += 1;
        return json({});
      default:
        return response.writeHead(404).end();
    }
  }

  async #tokens(asked: URLSearchParams): Promise<object> {
    const { user, nonce, client_id: aud } = Object.fromEntries(asked);
    const both = { iss: this.#issuer, email: `${user}@bank.example` };
    const refresh = randomUUID();
    this.#codes.set(refresh, asked);
    return {
      refresh_token: refresh,
      token_type: 'Bearer',
      expires_in: 3_600,
      id_token: await this.#signer.sign(user, { ...both, aud, nonce, typ: 'ID' }),
      access_token: await this.#signer.sign(user, { ...both, ...this.claims }),
    };
  }
}
