import type { Charts } from '../cluster/charts.ts';
import type { Consoles } from '../cluster/consoles.ts';
import type { Ledgers } from '../cluster/ledgers.ts';
import type { Format } from '../text/format.ts';
import type { Viewer } from '../wire/figures.ts';
import { html, type Markup } from './html.ts';

/** Every view reads and writes by these. Another viewer, or other rights, get another session. */
export interface Session {
  readonly consoles: Consoles;
  readonly ledgers: Ledgers;
  readonly charts: Charts;
  readonly format: Format;
  readonly viewer: Viewer;
}

/** Says why the viewer does not see `what`, or gives null if they have one of the roles. */
export function hidden({ viewer }: Session, what: string, ...roles: string[]): Markup {
  if (roles.some((role) => viewer.roles.includes(role))) return null;
  return html`<p class="note">
    ${`${what} hidden: ${viewer.name} lacks the role ${roles.join(' or ')}. `}
    <a href="#/name">Give another name</a>
  </p>`;
}
