import type { ChartCache } from '../cluster/chart-cache.ts';
import type { ConsoleClient } from '../cluster/console-client.ts';
import type { LedgerCache } from '../cluster/ledger-cache.ts';
import type { Formatter } from '../text/format.ts';
import type { Viewer } from '../wire/metrics.ts';
import { html, type Markup } from './html.ts';

/**
 * What every view needs: the API client, caches, formatting and the viewer. It is replaced when the
 * viewer or their rights change.
 */
export interface Session {
  readonly consoles: ConsoleClient;
  readonly ledgers: LedgerCache;
  readonly charts: ChartCache;
  readonly format: Formatter;
  readonly viewer: Viewer;
}

/**
 * Returns null if the viewer has one of `roles`, or else a notice that the content is hidden.
 * `what` begins the sentence, as in "Trial balances are".
 */
export function roleNotice({ viewer }: Session, what: string, ...roles: string[]): Markup {
  if (roles.some((role) => viewer.roles.includes(role))) return null;
  return html`<p class="note">
    ${`${what} hidden: ${viewer.name} lacks the role ${roles.join(' or ')}. `}
    <a href="#/name">Give another name</a>
  </p>`;
}
