import type { Outage } from '../cluster/outage.ts';
import { html, type Markup } from '../parts/html.ts';

/** The banner above every view while some units cannot commit. */
export function outageBanner({ headline, causes }: Outage): Markup {
  return html`<div class="banner bad" role="alert">
    <p class="headline">${headline}</p>
    ${causes.map(({ text, page }) => html`<p>${`${text} See `}<code>${page}</code>.</p>`)}
  </div>`;
}

const FIRST_COMMANDS = [
  'evenkeel account create 1 --ledger EUR --code 1',
  'evenkeel account create 2 --ledger EUR --code 1',
  'evenkeel transfer 1 2 12.50 --ledger EUR',
];

/** The banner above every view until the first account is created. */
export function emptyBanner(): Markup {
  return html`<div class="banner" role="status">
    <p class="headline">This bank has no accounts yet.</p>
    <p>The console only reads. To begin, create two accounts and a transfer in a terminal:</p>
    <pre>${FIRST_COMMANDS.map((command) => html`<code>${command}</code>`)}</pre>
    <p>${'The tutorial in '}<code>docs/start.md</code> goes on from there.</p>
  </div>`;
}
