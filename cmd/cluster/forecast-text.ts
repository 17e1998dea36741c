import type { Topology } from '../../client/index.ts';
import type { DoctorFinding } from '../../tools/doctor/finding.ts';
import { forecastFindings } from '../../tools/doctor/forecast.ts';
import { coloured } from '../../tools/terminal/colour.ts';

const TITLES = {
  disk_growth: 'disk',
  memory: 'memory',
  new_replica: 'a new replica',
  repair_space: 'repair space',
};

/**
 * Returns the capacity forecast of `status`: a line each for disk, memory, the time to build a new
 * replica and the space for a repair, showing the server that is worst off in that respect.
 */
export function forecastLines(views: readonly Pick<Topology, 'serverId' | 'forecast'>[]): string[] {
  const findings = views.flatMap(({ serverId, forecast }) =>
    forecast === undefined ? [] : forecastFindings(forecast).map((one) => ({ ...one, serverId })),
  );
  const rank = ({ seconds, days }: DoctorFinding): number =>
    seconds === undefined ? (days ?? Number.MAX_VALUE) : -seconds;
  return Object.entries(TITLES).flatMap(([check, title]) => {
    const [worst] = findings.filter((one) => one.check === check).sort((a, b) => rank(a) - rank(b));
    if (worst === undefined) return [];
    const line = `${title} of server ${worst.serverId}: ${worst.message}`;
    return worst.hint === undefined ? line : coloured('yellow', `${line}; ${worst.hint}`);
  });
}
