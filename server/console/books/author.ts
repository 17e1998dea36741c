import type { Transfer } from '../../../proto/evenkeel/v1/ledger_pb.ts';
import { html, type Markup } from '../parts/html.ts';
import { showLoaded, useLoaded } from '../parts/loaded.ts';
import type { Session } from '../parts/session.ts';
import { decodeU128 } from '../text/u128.ts';
import type { AuthorLine } from '../wire/metrics.ts';

const WITHIN_MS = 15_000;
const NOT_FOUND =
  "Not in the servers' access logs. Its sender's grant is not logged, or the lines are archived.";

/** Shows who booked a transfer. Each server has its own access log, so all are asked. */
export function Author({ session, transfer }: { session: Session; transfer: Transfer }): Markup {
  const { consoles } = session;
  const loaded = useLoaded(() => {
    const request = `${decodeU128(transfer.id)} ${transfer.timestamp / 1_000_000n}`;
    const ask = (origin: string) =>
      consoles.poll<AuthorLine[]>(origin, 'Console/GetAuthor', WITHIN_MS, request);
    return Promise.allSettled(consoles.origins.map(ask));
  });
  return showLoaded(loaded, (results) => {
    const lines = results.flatMap((one) => (one.status === 'fulfilled' ? one.value : []));
    const created = lines.filter(({ outcome }) => outcome === 'created');
    // After a crash, only the line that announced the transfer is there.
    const senders =
      created.length > 0 ? created : lines.filter(({ outcome }) => outcome === 'begun');
    const names = new Set(senders.map(({ who, call }) => `${who}, by ${call}`));
    if (created.length > 0) return [...names].join('; ');
    const silent = results.some(({ status }) => status === 'rejected')
      ? ' Some server did not answer.'
      : '';
    const text =
      names.size > 0 ? `Sent by ${[...names].join('; ')}. Who was first is not logged.` : NOT_FOUND;
    return html`<span class="quiet">${text}${silent}</span>`;
  });
}
