import type { Topology } from '../../client/index.ts';
import { forecastFindings } from '../../tools/doctor/forecast.ts';
import { coloured } from '../../tools/terminal/colour.ts';

const TITLES = ['disk', 'memory', 'a new replica'] as const;

/**
 * Returns the capacity forecast of `status`: a line each for disk, memory and the time to build a
 * new replica, showing the server that is worst off in that respect.
 */
export function forecastLines(views: readonly Pick<Topology, 'serverId' | 'forecast'>[]): string[] {
  const servers = views.flatMap(({ serverId, forecast }) =>
    forecast === undefined ? [] : [{ serverId, findings: forecastFindings(forecast) }],
  );
  return TITLES.flatMap((title, i) => {
    const rank = ({ findings }: (typeof servers)[number]) =>
      i === 2 ? -findings[i].seconds! : (findings[i]!.days ?? Number.MAX_VALUE);
    const [worst] = servers.toSorted((a, b) => rank(a) - rank(b));
    if (worst === undefined) return [];
    const { message, hint } = worst.findings[i]!;
    const line = `${title} of server ${worst.serverId}: ${message}`;
    return hint === undefined ? line : coloured('yellow', `${line}; ${hint}`);
  });
}
