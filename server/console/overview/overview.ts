import { h } from 'preact';
import { useState } from 'preact/hooks';
import type { News, Sight } from '../cluster/watch.ts';
import { html, type Markup } from '../parts/html.ts';
import { badge, heading, section } from '../parts/pieces.ts';
import type { Session } from '../parts/session.ts';
import type { Format } from '../text/format.ts';
import { type Alert, alertsOf } from './alerts.ts';
import { Crossings } from './crossings.ts';
import { loadCharts, loadTiles } from './load.ts';
import { Units } from './units.ts';
import { zones } from './zones.ts';

/** Shows the whole cluster, live. A pause holds it still for whoever needs time to read it. */
export function Overview({ session, sight: live }: { session: Session; sight: Sight }): Markup {
  const [paused, pause] = useState<Sight | null>(null);
  const { samples, news, origins, source, ...sight } = paused ?? live;
  const picture = sight.picture!;
  const { format, consoles } = session;
  const alerts = alertsOf(picture, consoles.origins, format, Date.now());
  const beside = html`<span role="status">${source === null ? badge('quiet', 'not known') : verdict(alerts)}</span>
    <button type="button" onClick=${() => pause(paused === null ? live : null)}>
      ${paused === null ? 'Pause' : 'Go on'}
    </button>`;
  return html`${heading('Cluster', beside)}
    <div class="stack ${source === null ? 'old' : ''}">
      ${
        alerts.length > 0 &&
        html`<ul class="alerts" aria-label="Alerts">
        ${alerts.map(({ tone, text }) => html`<li class="note ${tone}">${text}</li>`)}
      </ul>`
      }
      ${loadTiles(picture, samples, format)}
      ${zones(picture, format)}
      ${loadCharts(samples, format)}
      ${h(Units, { session, picture, origins, isPaused: paused !== null })}
      <div class="pair">${newsLog(news, format)}${h(Crossings, { session, units: picture.units })}</div>
    </div>`;
}

function verdict([worst]: readonly Alert[]): Markup {
  if (worst === undefined) return badge('good', 'all is well');
  return badge(worst.tone, worst.tone === 'bad' ? 'in trouble' : 'needs a look');
}

/** A screen reader reads out what is added to a log, and none of the figures that change. */
function newsLog(news: readonly News[], format: Format): Markup {
  const lines = news
    .toReversed()
    .map(
      ({ number, atMs, text }) =>
        html`<p key=${number}><span class="quiet">${format.clock(atMs)}</span> <span>${text}</span></p>`,
    );
  return section(
    'What happened',
    news.length === 0 && html`<p class="quiet">Nothing has changed since this page was opened.</p>`,
    html`<div class="news" role="log" aria-label="Changes" tabindex=${news.length === 0 ? undefined : 0}>${lines}</div>`,
  );
}
