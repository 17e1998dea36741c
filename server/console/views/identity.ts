import { useState } from 'preact/hooks';
import type { LiveState } from '../cluster/poller.ts';
import { html, type Markup } from '../parts/html.ts';
import { facts, heading, problem, section } from '../parts/widgets.ts';
import { signInLinks } from './sign-in.ts';

interface Props {
  readonly state: LiveState;
  readonly isProxied: boolean;
  readonly hasToken: boolean;
  /** Restarts the session with this bearer token, or without one if it is empty. */
  readonly setToken: (token: string) => void;
}

/**
 * Matches the characters that a bearer token may contain. A browser refuses to send a header with
 * some of the others.
 */
const TOKEN = /^[\w.~+/=-]+$/;

/**
 * Shows the viewer's name and roles as the servers see them, and offers to authenticate by token or
 * client certificate.
 */
export function IdentityView({ state, isProxied, hasToken, setToken }: Props): Markup {
  const { viewer, picture, wantsName } = state;
  const [isMalformed, setMalformed] = useState(false);
  const isSecure = location.protocol === 'https:';
  const secureUrl = `https://${location.host}/`;
  const onSubmit = (event: SubmitEvent) => {
    event.preventDefault();
    const token = (
      new FormData(event.currentTarget as HTMLFormElement).get('token') as string
    ).trim();
    if (TOKEN.test(token)) setToken(token);
    else setMalformed(true);
  };
  const form = html`<form class="fields" onSubmit=${onSubmit}>
    <label class="wide">Token of your identity provider
      <input type="password" name="token" required autocomplete="off" />
    </label>
    <button class="primary">Use it</button>
  </form>`;
  const overTls = html`<p>
    ${'Certificates and tokens work only over TLS. If this server has TLS, open '}<a href=${secureUrl}>${secureUrl}</a>.
  </p>`;
  const identity = [
    heading(viewer === null ? 'Who are you?' : 'Your name'),
    wantsName !== null &&
      problem(`The servers show nothing without a name. They say: ${wantsName}`),
    viewer !== null &&
      section(
        'As the servers know you',
        facts([
          ['Name', viewer.name || 'none'],
          [
            'Roles',
            picture?.registry.rightsInForce
              ? viewer.roles.join(', ') || 'none'
              : 'all, because rights are not in force',
          ],
        ]),
        hasToken &&
          html`<p><button type="button" onClick=${() => setToken('')}>Forget the token</button></p>`,
      ),
  ];
  if (isProxied) return [identity, signInLinks()];
  return [
    identity,
    isSecure
      ? [
          section(
            'By a token',
            form,
            isMalformed && problem('This is not a token: paste the JWT alone, without “Bearer”.'),
            html`<p class="quiet">The page keeps it in memory only, and sends it to this cluster’s consoles alone.</p>`,
          ),
          section(
            'By a certificate',
            html`<p>
              Import your client certificate into the browser, and choose it when the browser asks. It may remember its choice until it is closed.
            </p>
            <p><button type="button" onClick=${() => setToken('')}>Try again with a certificate</button></p>`,
          ),
        ]
      : section('Give another name', overTls),
  ];
}
