import type { ClusterStatus, ServerState, ServerStatus, ZoneStatus } from '../cluster/status.ts';
import { html, type Markup } from '../parts/html.ts';
import { badge, facts, type Tone } from '../parts/widgets.ts';
import { type Formatter, unitsText } from '../text/format.ts';

/** Above this number of units, each is drawn as a small square without its number. */
const NUMBERED_UNITS_MAX = 32;

const TONES: Record<ServerState, Tone> = {
  up: 'good',
  heard: 'warn',
  'cut off': 'bad',
  lost: 'bad',
};

export function stateBadge({ state }: ServerStatus): Markup {
  return badge(TONES[state], state === 'heard' ? 'no figures' : state);
}

/** Draws each zone with its servers, and on each server the units that it replicates and leads. */
export function zonesSection(picture: ClusterStatus, format: Formatter): Markup {
  const isDense = picture.units.length > NUMBERED_UNITS_MAX;
  const spare = picture.units.filter(({ isSpare }) => isSpare).map(({ id }) => id);
  return html`<section aria-label="Zones">
    <div class="section-head">
      <h2>Zones</h2>
      <span class="legend" aria-hidden="true">
        <span><i class="unit leads"></i>leads the unit</span><span><i class="unit"></i>holds a replica</span>
      </span>
    </div>
    <div class="zones ${isDense ? 'dense' : ''}">
      ${picture.zones.map((zone) => zoneCard(zone, isDense, format))}
    </div>
    ${spare.length > 0 && html`<p class="quiet">${`Spare, and nearly empty until new customers are opened there: ${unitsText(spare)}.`}</p>`}
  </section>`;
}

function zoneCard(zone: ZoneStatus, isDense: boolean, format: Formatter): Markup {
  const { name, city, isLost, drained, leaderWeight, servers } = zone;
  const role = drained ? 'drained' : leaderWeight === 0 ? 'rarely leads' : null;
  return html`<div key=${name} class="card zone ${isLost ? 'lost' : ''}" role="group" aria-label="Zone ${name}">
    <div class="zone-head">
      <h3>${name}</h3><span class="quiet">${city}</span>
      ${role !== null && badge(drained ? 'warn' : 'quiet', role)}
    </div>
    ${servers.length === 0 && html`<p class="quiet">This zone has no server.</p>`}
    ${servers.map((server) => serverBox(server, isDense, format))}
  </div>`;
}

function serverBox(server: ServerStatus, isDense: boolean, format: Formatter): Markup {
  const { id, state, address, holds, leads, figures, rates } = server;
  const led = new Set(leads);
  const perSecond = rates && [...rates.transfers.values()].reduce((sum, rate) => sum + rate, 0);
  return html`<div key=${id} class="server" data-state=${state}>
    <div class="server-head"><h4 title=${address}>Server ${id}</h4><span class="quiet">leads ${leads.length}</span>${stateBadge(server)}</div>
    <div class="units" role="img" aria-label="Server ${id} leads ${unitsText(leads)}">
      ${holds.map(
        (unit) =>
          html`<i key=${unit} class=${led.has(unit) ? 'unit leads' : 'unit'} title="Unit ${unit}">${isDense ? null : unit}</i>`,
      )}
    </div>
    ${facts([
      ['Transfers/s', perSecond === null ? '–' : format.count(perSecond)],
      ['CPU', rates === null ? '–' : format.percent(rates.cpu)],
      ['Free space', figures === null ? '–' : format.bytes(figures.roomBytes)],
    ])}
  </div>`;
}
