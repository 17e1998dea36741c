import { h } from 'preact';
import { useEffect, useLayoutEffect, useMemo, useRef, useState } from 'preact/hooks';
import { ChartCache } from './cluster/chart-cache.ts';
import { ConsoleClient } from './cluster/console-client.ts';
import { LedgerCache } from './cluster/ledger-cache.ts';
import { TROUBLESHOOT } from './cluster/outage.ts';
import { ClusterPoller, type LiveState, NO_STATE } from './cluster/poller.ts';
import { DrillView } from './drill/view.ts';
import { html, type Markup } from './parts/html.ts';
import { heading, problem } from './parts/widgets.ts';
import { isLive, newestEpochOf, type Route, routeOf, TABS, viewOf } from './routes.ts';
import type { Formatter } from './text/format.ts';
import { emptyBanner, outageBanner } from './views/banner.ts';
import { IdentityView } from './views/identity.ts';
import { useNewSignIn } from './views/sign-in.ts';

interface Props {
  readonly format: Formatter;
  /**
   * The host:port of each server's console that the page's Content Security Policy allows it to
   * call.
   */
  readonly addresses: readonly string[];
  readonly isProxied: boolean;
}

/**
 * The console's root component. It polls the cluster, and renders the header, banners and current
 * view.
 */
export function App({ format, addresses, isProxied }: Props): Markup {
  const route = useRoute();
  const consolesWith = (token: string) =>
    new ConsoleClient(location.origin, addresses, token, isProxied);
  const [consoles, setConsoles] = useState(() => consolesWith(''));
  const state = useLiveState(consoles);
  useNewSignIn(state, isProxied);
  const { viewer } = state;
  // A change of viewer or rights creates a new session, so that nothing read with the old rights
  // stays on the page.
  const rights = JSON.stringify(viewer);
  const session = useMemo(
    () =>
      viewer && {
        consoles,
        ledgers: new LedgerCache(consoles),
        charts: new ChartCache(consoles, viewer),
        format,
        viewer,
      },
    [consoles, rights],
  );
  const view = useMemo(
    () => session && viewOf(route, session, state),
    [route, session, isLive(route) ? state : newestEpochOf(state)],
  );
  const drill = useMemo(() => h(DrillView, { format }), []);
  const setToken = (token: string) => setConsoles(consolesWith(token));
  const content = () => {
    if (route.view === 'drill') return drill;
    if (state.wantsName !== null || (route.view === 'name' && viewer !== null))
      return h(IdentityView, { state, isProxied, hasToken: consoles.hasToken, setToken });
    if (view !== null) return html`<div class="stack" key=${rights}>${view}</div>`;
    return [heading('Evenkeel'), html`<p class="quiet" role="status">Asking the servers…</p>`];
  };
  return html`${header(route, state)}
    <main class="stack">
      ${bannerOf(state)}
      ${route.view !== 'name' && noRoleNotice(state)}
      ${content()}
    </main>
    <footer>
      <span>The console only reads.</span>
      ${state.source !== null && html`<span>Reads go to server ${state.source}.</span>`}
      <span>Times are in ${format.timeZone}.</span>
    </footer>`;
}

/**
 * Returns the banner above every view, if any: no server answers, units cannot commit, or there are
 * no accounts yet.
 */
function bannerOf({ refusal, picture, outage }: LiveState): Markup {
  if (refusal !== null) {
    const old = picture === null ? '' : ' What you see is out of date.';
    return problem(`${refusal}${old} The page keeps trying. See ${TROUBLESHOOT}.`);
  }
  if (outage !== null) return outageBanner(outage);
  return picture?.units.every(({ isEmpty }) => isEmpty) && emptyBanner();
}

function header({ view }: Route, { viewer, picture }: LiveState): Markup {
  const tabs = TABS.map(({ name, views }) => {
    const current = views.includes(view) ? 'page' : undefined;
    return html`<a href="#/${views[0]}" aria-current=${current}>${name}</a>`;
  });
  const name = picture?.registry.rightsInForce ? viewer?.name : null;
  return html`<header>
    <button type="button" class="skip" onClick=${focusHeading}>Skip to the content</button>
    <span class="brand">
      <svg viewBox="0 0 24 24" aria-hidden="true"><path d="M1 6h22l-4 7h-5l-2 7-2-7H5z" /></svg>Evenkeel
    </span>
    <nav aria-label="Views">${tabs}</nav>
    ${name && html`<a class="viewer" href="#/name"><span class="quiet">You are</span> ${name}</a>`}
  </header>`;
}

/**
 * Returns a notice that the viewer has no role, with a link to identify as someone else. That is
 * common on the server's own machine, where a browser is identified without signing in.
 */
function noRoleNotice({ viewer }: LiveState): Markup {
  if (viewer === null || viewer.roles.length > 0) return null;
  return html`<p class="note">
    ${`Rights are in force, and ${viewer.name} has no role, so the books are hidden. `}
    <a href="#/name">Give another name</a>
  </p>`;
}

function useLiveState(consoles: ConsoleClient): LiveState {
  const [seen, see] = useState({ consoles, state: NO_STATE });
  useEffect(() => {
    const watch = new ClusterPoller(consoles, (state) => see({ consoles, state }));
    void watch.run();
    return () => watch.stop();
  }, [consoles]);
  return seen.consoles === consoles ? seen.state : NO_STATE;
}

/**
 * Returns the current route, from the URL's fragment. A new view or id gets the keyboard focus, as
 * a new page would. If only the query changes, the focus stays.
 */
function useRoute(): Route {
  const [route, setRoute] = useState(() => routeOf(location.hash));
  const isFirst = useRef(true);
  useEffect(() => {
    const follow = () => setRoute(routeOf(location.hash));
    addEventListener('hashchange', follow);
    return () => removeEventListener('hashchange', follow);
  }, []);
  useEffect(() => {
    const tab = TABS.find(({ views }) => views.includes(route.view));
    document.title = [route.id, tab?.name, 'Evenkeel'].filter(Boolean).join(' · ');
    if (!isFirst.current) focusHeading();
    isFirst.current = false;
  }, [route.view, route.id]);
  // Fields keep what was typed, so after Back they would no longer match the results below them.
  useLayoutEffect(() => {
    for (const form of document.forms) form.reset();
  }, [route]);
  return route;
}

function focusHeading(): void {
  document.querySelector('h1')?.focus({ preventScroll: true });
  scrollTo(0, 0);
}
