import { useRef } from 'preact/hooks';
import type { Sight } from '../cluster/watch.ts';
import { html, type Markup } from '../parts/html.ts';

/** While the viewer signs out, calls fail as if the sign-in had run out. */
let isLeaving = false;

/** oauth2-proxy comes back to the same view. */
function signInUrl(): string {
  return `/oauth2/start?rd=${encodeURIComponent(`/${location.hash}`)}`;
}

/** Begins a new sign-in when one has ended. One that never worked would only lead round in a circle. */
export function useNewSignIn({ viewer, wantsName }: Sight, isProxied: boolean): void {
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
