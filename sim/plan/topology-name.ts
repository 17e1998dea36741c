import { majority } from '../../consensus/quorum.ts';
import { TOPOLOGIES, ZONES } from '../world/topologies.ts';

/**
 * The name says how many servers there are in each zone. Null means that the world can have them.
 */
export function topologyProblem(name: string): string | null {
  if (Object.hasOwn(TOPOLOGIES, name)) return null;
  const known = `there are ${Object.keys(TOPOLOGIES).join(', ')}`;
  if (!/^\d{1,2}-\d{1,2}-\d{1,2}$/.test(name))
    return `no topology ${JSON.stringify(name)}; ${known}`;
  const counts = name.split('-').map(Number);
  const all = counts.reduce((sum, count) => sum + count, 0);
  const lost = counts.findIndex((count) => all - count < majority(all));
  if (all === 0 || lost !== -1)
    return `${name} has no quorum without zone ${ZONES[Math.max(0, lost)]!.name}; ${known}`;
  return `${name} is not supported; ${known}`;
}
