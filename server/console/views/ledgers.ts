import type { LedgerInfo } from '../../../proto/evenkeel/v1/cluster_pb.ts';
import { html, type Markup } from '../parts/html.ts';
import { showLoaded, useLoaded } from '../parts/loaded.ts';
import type { Session } from '../parts/session.ts';
import { type Column, longTable } from '../parts/table.ts';
import { heading } from '../parts/widgets.ts';

const EXAMPLE = 1_234_567n;

export function LedgersView({ session: { ledgers, format } }: { session: Session }): Markup {
  const columns: Column<LedgerInfo>[] = [
    { name: 'Ledger', cell: ({ number }) => number },
    { name: 'Name', cell: ({ currency }) => currency },
    { name: 'Decimal places', isNumber: true, cell: ({ scale }) => scale },
    {
      name: `${format.count(EXAMPLE)} minor units are`,
      isNumber: true,
      cell: (ledger) => format.money(EXAMPLE, ledger),
    },
  ];
  return [
    heading('Ledgers'),
    showLoaded(
      useLoaded((signal) => ledgers.list(signal)),
      (rows) =>
        html`<div class="card">${longTable({ name: 'Ledgers', columns, rows }, format)}</div>`,
    ),
  ];
}
