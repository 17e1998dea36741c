import type { Topology } from '../../client/index.ts';

/** The result of asking one server for its topology: its response, or the error. */
export type TopologyResult =
  | { address: string; topology: Topology & { readonly program?: { readonly version: string } } }
  | { address: string; error: string };

export function topologiesOf(results: readonly TopologyResult[]): Topology[] {
  return results.flatMap((result) => ('topology' in result ? [result.topology] : []));
}
