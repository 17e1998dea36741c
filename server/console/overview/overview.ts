import { h } from 'preact';
import { useState } from 'preact/hooks';
import type { ClusterHistory } from '../cluster/history.ts';
import type { LiveState } from '../cluster/poller.ts';
import type { ClusterStatus } from '../cluster/status.ts';
import { html, type Markup } from '../parts/html.ts';
import type { Session } from '../parts/session.ts';
import { badge, heading, section } from '../parts/widgets.ts';
import type { Formatter } from '../text/format.ts';
import { farServerOf } from '../wire/far-server.ts';
import { type Alert, alertsOf } from './alerts.ts';
import { Crossings } from './crossings.ts';
import { LoadCharts, loadTiles } from './load.ts';
import { protectionTiles } from './protection.ts';
import { UnitsTable } from './units.ts';
import { zonesSection } from './zones.ts';

const EVENTS_MAX = 500;

/**
 * The live dashboard of the whole cluster. Its Pause button freezes the display, for those who need
 * time to read it.
 */
export function Overview({ session, state: live }: { session: Session; state: LiveState }): Markup {
  const [paused, pause] = useState<LiveState | null>(null);
  const { past, outage, origins, source, ...state } = paused ?? live;
  const picture = state.picture!;
  const { format, consoles } = session;
  const alerts = alertsOf(picture, consoles.origins, format, Date.now());
  const beside = html`<span role="status">${source === null ? badge('quiet', 'unknown') : healthBadge(alerts, outage !== null)}</span>
    <button type="button" onClick=${() => pause(paused === null ? live : null)}>
      ${paused === null ? 'Pause' : 'Resume'}
    </button>`;
  return html`${heading('Cluster', beside)}
    <div class="stack ${source === null ? 'old' : ''}">
      ${
        alerts.length > 0 &&
        html`<ul class="alerts" aria-label="Alerts">
        ${alerts.map(({ tone, text }) => html`<li class="note ${tone}">${text}</li>`)}
      </ul>`
      }
      ${loadTiles(picture, past, format)}
      ${zonesSection(picture, format)}
      ${farServer(picture)}
      ${protectionTiles(picture, format)}
      ${h(LoadCharts, { past, format })}
      ${h(UnitsTable, { session, picture, origins, isPaused: paused !== null })}
      <div class="pair">${eventLog(past, format)}${h(Crossings, { session, units: picture.units })}</div>
    </div>`;
}

function farServer({ servers }: ClusterStatus): Markup {
  const { isPromotable, state, serverId, text } = farServerOf(
    servers.flatMap(({ figures }) => figures ?? []),
  );
  const tone = isPromotable ? 'good' : serverId === null ? 'quiet' : 'warn';
  const isKnown = state !== 'silent' && state !== 'unknown';
  const word = isPromotable ? 'promotable' : isKnown ? 'not promotable' : 'unknown';
  return html`<p>${badge(tone, word)} Far server: ${text}.</p>`;
}

function healthBadge([worst]: readonly Alert[], isOutage: boolean): Markup {
  if (isOutage) return badge('bad', 'outage');
  if (worst === undefined) return badge('good', 'healthy');
  return badge(worst.tone, worst.tone === 'bad' ? 'degraded' : 'needs attention');
}

/**
 * Renders the "What happened" log, newest first. It has the ARIA role `log`, so a screen reader
 * announces new events, and none of the changing metrics.
 */
function eventLog({ news, sinceMs }: ClusterHistory, format: Formatter): Markup {
  const lines = news
    .slice(-EVENTS_MAX)
    .toReversed()
    .map(
      ({ atMs, text }) =>
        html`<p key="${atMs} ${text}"><span class="quiet">${format.clock(atMs)}</span> <span>${text}</span></p>`,
    );
  const about = [
    sinceMs !== null &&
      `${news.length === 0 ? 'Nothing has changed' : 'Recorded by the servers'} since ${format.clock(sinceMs)}.`,
    news.length > EVENTS_MAX &&
      `The newest ${EVENTS_MAX} of ${format.count(news.length)} events are shown.`,
  ];
  return section(
    'What happened',
    html`<p class="quiet">${about.filter(Boolean).join(' ')}</p>`,
    html`<div class="news" role="log" aria-label="Changes" tabindex=${news.length === 0 ? undefined : 0}>${lines}</div>`,
  );
}
