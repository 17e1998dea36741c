import { useRef } from 'preact/hooks';
import type { LiveState } from '../cluster/poller.ts';
import { html, type Markup } from '../parts/html.ts';

/**
 * Whether the viewer has clicked "Sign out". Calls then fail as if the sign-in had expired, which
 * must not start a new one.
 */
let isLeaving = false;

/** Returns the URL that starts a sign-in at oauth2-proxy, and then returns to the current view. */
function signInUrl(): string {
  return `/oauth2/start?rd=${encodeURIComponent(`/${location.hash}`)}`;
}

/**
 * Redirects to the proxy's sign-in when the session has expired. It does so only if the session
 * once worked, to avoid a redirect loop.
 */
export function useNewSignIn({ viewer, wantsName }: LiveState, isProxied: boolean): void {
  const hasWorked = useRef(false);
  hasWorked.current ||= viewer !== null;
  if (!isProxied || wantsName === null || !hasWorked.current || isLeaving) return;
  hasWorked.current = false;
  location.replace(signInUrl());
}

export function signInLinks(): Markup {
  const leave = (): void => {
    isLeaving = true;
  };
  return html`<p>
    <a href=${signInUrl()}>Sign in again</a>${' · '}<a href="/oauth2/sign_out" onClick=${leave}>Sign out</a>
  </p>`;
}
