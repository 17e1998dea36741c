import { originAt } from '../cluster/console-client.ts';
import type { ClusterStatus, ServerStatus, ZoneStatus } from '../cluster/status.ts';
import { stateBadge } from '../overview/zones.ts';
import { html, type Markup } from '../parts/html.ts';
import type { Session } from '../parts/session.ts';
import { type Column, table } from '../parts/table.ts';
import { badge, facts, heading, section } from '../parts/widgets.ts';

export function membersView(
  { format }: Session,
  { registry, servers, zones }: ClusterStatus,
): Markup {
  const certificate = ({ figures }: ServerStatus) => {
    if (!figures?.certificate) return figures === null ? '–' : 'no TLS';
    const day = format.day(figures.certificate.endsMs);
    return figures.certificate.endsSoon ? badge('warn', `${day}, soon`) : day;
  };
  const consoleLink = ({ consoleAddress: at }: ServerStatus) =>
    at === null ? '–' : html`<a class="id" href=${originAt(location.origin, at)}>${at}</a>`;
  const serverColumns: Column<ServerStatus>[] = [
    { name: 'Server', cell: ({ id }) => id },
    { name: 'Zone', cell: ({ zone }) => zone },
    { name: 'State', cell: stateBadge },
    { name: 'Address', cell: ({ address }) => html`<span class="id">${address}</span>` },
    { name: 'Console', cell: consoleLink },
    { name: 'Replicas', isNumber: true, cell: ({ figures }) => figures?.replicas.length ?? '–' },
    { name: 'Leads', isNumber: true, cell: ({ leads }) => leads.length },
    { name: 'Release', cell: ({ figures }) => figures?.version ?? '–' },
    {
      name: 'Uptime',
      isNumber: true,
      cell: ({ figures }) => (figures ? format.duration(figures.uptimeMs) : '–'),
    },
    { name: 'Certificate expires', cell: certificate },
  ];
  const zoneState = ({ isLost, drained }: ZoneStatus) =>
    isLost ? badge('bad', 'lost') : drained ? badge('warn', 'drained') : badge('good', 'up');
  const zoneColumns: Column<ZoneStatus>[] = [
    { name: 'Zone', cell: ({ name }) => name },
    { name: 'City', cell: ({ city }) => city },
    {
      name: 'State',
      cell: (zone) => (zone.servers.length === 0 ? badge('quiet', 'empty') : zoneState(zone)),
    },
    { name: 'Servers', cell: (zone) => zone.servers.map(({ id }) => id).join(', ') },
    { name: 'Leader weight', isNumber: true, cell: ({ leaderWeight }) => leaderWeight },
  ];
  const { clusterId, unitCount, survives, keepers, registryLeader, rightsInForce } = registry;
  const predecessor = registry.promotion?.formers.at(-1)?.clusterId;
  return [
    heading('Members'),
    section('Servers', table({ name: 'Servers', columns: serverColumns, rows: servers })),
    section('Zones', table({ name: 'Zones', columns: zoneColumns, rows: zones })),
    section(
      'Cluster',
      facts([
        ['Id', html`<span class="id">${clusterId}</span>`],
        [
          'Successor of',
          predecessor === undefined ? null : html`<span class="id">${predecessor}</span>`,
        ],
        ['Units', unitCount],
        ['Of those spare', registry.spareUnits || null],
        ['A commit survives', `the loss of one ${survives}`],
        [
          'Full replicas (keepers)',
          keepers.map((id) => `server ${id}`).join(' and ') || 'none named',
        ],
        ['Registry leader', registryLeader === 0 ? 'none' : `server ${registryLeader}`],
        ['Rights', rightsInForce ? 'in force' : 'not in force'],
      ]),
    ),
  ];
}
