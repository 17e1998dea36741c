import { useEffect, useRef, useState } from 'preact/hooks';
import { type CheckpointInfo, checkpointOf } from '../cluster/checkpoint.ts';
import type { ClusterStatus, UnitStatus } from '../cluster/status.ts';
import { html, type Markup } from '../parts/html.ts';
import { roleNotice, type Session } from '../parts/session.ts';
import { type Column, longTable } from '../parts/table.ts';
import { badge, section } from '../parts/widgets.ts';
import type { CheckpointsResponse } from '../wire/metrics.ts';

const PAGE_ROWS = 16;
/**
 * Base interval between polls for audit log checkpoints. CHECKPOINTS_LOG_MS is added for each unit.
 */
const CHECKPOINTS_MS = 2_000;
const CHECKPOINTS_LOG_MS = 30;
const POLL_TIMEOUT_MS = 10_000;
const EPOCHS_LOG = 0;

interface Props {
  readonly session: Session;
  readonly picture: ClusterStatus;
  readonly origins: ReadonlyMap<number, string>;
  readonly isPaused: boolean;
}

/** Renders the table of units, each with its leader, lags and newest audit log checkpoint. */
export function UnitsTable(props: Props): Markup {
  const { session, picture } = props;
  const { format } = session;
  const hasLogs = picture.servers.some(({ figures }) => figures?.hasAuditLog);
  const refusal = hasLogs && roleNotice(session, 'Checkpoints and who signed them are', 'auditor');
  const checkpoints = useCheckpoints(props, hasLogs && !refusal);
  const count = (name: string, of: (unit: UnitStatus) => number): Column<UnitStatus> => ({
    name,
    isNumber: true,
    cell: (unit) => (unit.leader === null ? '–' : format.count(of(unit))),
  });
  const signedText = ({ signers, signedMs }: CheckpointInfo) => {
    const names = signers.map(({ zone, server }) => `${server} (${zone})`).join(', ');
    return signedMs === null ? 'no server' : `${names} at ${format.clock(signedMs)}`;
  };
  const ofCheckpoint = (text: (checkpoint: CheckpointInfo) => string) => (unit: UnitStatus) => {
    const checkpoint = checkpoints.get(unit.id);
    return checkpoint === undefined ? '–' : text(checkpoint);
  };
  const signed: Column<UnitStatus>[] = [
    { name: 'Checkpoint', isNumber: true, cell: ofCheckpoint(({ size }) => format.count(size)) },
    { name: 'Signed by servers', cell: ofCheckpoint(signedText) },
  ];
  const columns: Column<UnitStatus>[] = [
    {
      name: 'Unit',
      cell: ({ id, isSpare }) => (isSpare ? html`${id} ${badge('quiet', 'spare')}` : id),
    },
    { name: 'Leader', cell: (unit) => leaderText(unit, picture) },
    count('Term', (unit) => unit.term),
    count('Transfers/s', (unit) => unit.transfersPerSecond),
    count('In flight', (unit) => unit.crossings),
    count('Replica lag', (unit) => unit.replicaLag),
    count('Books lag', (unit) => unit.booksLag),
    ...(hasLogs ? [count('Audit lag', (unit) => unit.auditBehind)] : []),
    ...(hasLogs && !refusal ? signed : []),
  ];
  const epochs = checkpoints.get(EPOCHS_LOG);
  return section(
    'Units',
    longTable({ name: 'Units', columns, rows: picture.units }, format, { pageRows: PAGE_ROWS }),
    epochs !== undefined &&
      html`<p class="quiet">
        ${`The checkpoint over all units covers epoch ${epochs.size}. It was signed by servers ${signedText(epochs)}.`}
      </p>`,
    refusal,
  );
}

function leaderText({ leader }: UnitStatus, { servers }: ClusterStatus): Markup {
  if (leader === null) return badge('quiet', 'unknown');
  if (leader === 0) return badge('bad', 'none');
  return `server ${leader} (${servers.find(({ id }) => id === leader)?.zone})`;
}

/**
 * A hook that polls for the newest signed checkpoint of each audit log. The key is the unit's
 * number, or 0 for the cluster-wide log. It asks the server with the most replicas, and other
 * servers only if they have a unit that is not yet covered.
 */
function useCheckpoints(props: Props, isWanted: boolean): ReadonlyMap<number, CheckpointInfo> {
  const [checkpoints, setCheckpoints] = useState(new Map<number, CheckpointInfo>());
  const newest = useRef(props);
  newest.current = props;
  useEffect(() => {
    if (!isWanted || props.isPaused) return;
    let timer = 0;
    let isOver = false;
    const poll = async () => {
      const { session, picture, origins } = newest.current;
      const up = picture.servers
        .filter(({ id, state }) => state === 'up' && origins.has(id))
        .sort((a, b) => b.holds.length - a.holds.length);
      const polled = up.filter(({ holds }, i) =>
        holds.some((unit) => up.findIndex((one) => one.holds.includes(unit)) === i),
      );
      const responses = polled.map(({ id }) =>
        session.consoles
          .poll<CheckpointsResponse>(origins.get(id)!, 'Console/GetCheckpoints', POLL_TIMEOUT_MS)
          .catch(() => []),
      );
      const notes = (await Promise.all(responses)).flat();
      if (isOver) return;
      // Keep the old checkpoints if none arrive. Each shows its time, so they don't mislead.
      if (notes.length > 0)
        setCheckpoints(new Map(notes.map(({ log, note }) => [log, checkpointOf(note)])));
      const waitMs = CHECKPOINTS_MS + CHECKPOINTS_LOG_MS * picture.units.length;
      timer = window.setTimeout(() => void poll(), waitMs);
    };
    void poll();
    return () => {
      isOver = true;
      clearTimeout(timer);
    };
  }, [isWanted, props.isPaused]);
  return checkpoints;
}
