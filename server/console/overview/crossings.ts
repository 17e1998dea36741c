import { h } from 'preact';
import { useState } from 'preact/hooks';
import { Cluster, type OpenCrossing } from '../../../proto/evenkeel/v1/cluster_pb.ts';
import type { UnitStatus } from '../cluster/status.ts';
import { html, type Markup } from '../parts/html.ts';
import { showLoaded, useLoaded } from '../parts/loaded.ts';
import { roleNotice, type Session } from '../parts/session.ts';
import { type Column, longTable } from '../parts/table.ts';
import { idLink, section } from '../parts/widgets.ts';
import { decodeU128 } from '../text/u128.ts';

/**
 * Maximum units to query, those with the oldest open transfers first. Each query adds 2 lines to
 * the access log.
 */
const UNITS_QUERIED_MAX = 8;
const ROWS_OF_UNIT_MAX = 200;
const PAGE_ROWS = 8;

interface Props {
  readonly session: Session;
  readonly units: readonly UnitStatus[];
}

/** Lists, at the press of a button, the cross-unit transfers (crossings) that are in flight. */
export function Crossings(props: Props): Markup {
  const [round, setRound] = useState(0);
  return section(
    'Transfers in flight between units',
    roleNotice(props.session, 'Transfers in flight are', 'operator') ?? [
      html`<div class="row">
        <p class="quiet">A transfer between two units is reserved in the first until the second has decided.</p>
        <button type="button" onClick=${() => setRound(round + 1)}>List them now</button>
      </div>`,
      round > 0 && h(List, { ...props, key: round }),
    ],
  );
}

function List({ session, units }: Props): Markup {
  const { consoles, ledgers, format } = session;
  const loaded = useLoaded(async (signal) => {
    // A unit without a leader would not answer.
    const led = units.filter(({ leader }) => leader !== 0);
    const queried = led
      .sort((a, b) => b.oldestCrossingMs - a.oldestCrossingMs)
      .slice(0, UNITS_QUERIED_MAX);
    const pages = await Promise.all(
      queried.map(({ id }) =>
        consoles.call(
          Cluster.method.listOpenCrossings,
          { unitId: id, limit: ROWS_OF_UNIT_MAX },
          signal,
        ),
      ),
    );
    const rows = pages
      .flatMap(({ crossings }) => crossings)
      .sort((a, b) => Number(b.ageNs - a.ageNs));
    await ledgers.ensureLoaded(rows, signal);
    const skipped = units.filter((unit) => unit.crossings > 0 && !queried.includes(unit));
    return {
      rows,
      atMs: Date.now(),
      isPartial: skipped.length > 0 || pages.some(({ more }) => more),
    };
  });
  const columns: Column<OpenCrossing>[] = [
    { name: 'Transfer', cell: ({ id }) => idLink('transfer', decodeU128(id)) },
    { name: 'Units', cell: (row) => `${row.homeUnitId} to ${row.farUnitId}` },
    {
      name: 'Amount',
      isNumber: true,
      cell: (row) =>
        row.hidden ? 'hidden' : format.money(decodeU128(row.amount), ledgers.of(row.ledger)),
    },
    {
      name: 'Age',
      isNumber: true,
      cell: ({ ageNs }) => format.duration(Number(ageNs) / 1e6),
    },
  ];
  return showLoaded(loaded, ({ rows, atMs, isPartial }) => {
    const readable = rows.filter((row) => !row.hidden);
    const sums = [...Map.groupBy(readable, ({ ledger }) => ledger)].map(([ledger, own]) =>
      format.money(
        own.reduce((sum, { amount }) => sum + decodeU128(amount), 0n),
        ledgers.of(ledger),
      ),
    );
    const unread = rows.length - readable.length;
    const parts = unread === 0 ? sums : [...sums, `amounts that you may not read (${unread})`];
    const what = rows.length === 0 ? 'nothing was' : `${parts.join(' and ')} were`;
    const rest = isPartial
      ? " The list is incomplete: 'evenkeel unit crossings' lists all those of a unit."
      : '';
    return [
      html`<p role="status">${`At ${format.clock(atMs)}, ${what} in flight.${rest}`}</p>`,
      rows.length > 0 &&
        longTable({ name: 'Transfers in flight', columns, rows }, format, { pageRows: PAGE_ROWS }),
    ];
  });
}
