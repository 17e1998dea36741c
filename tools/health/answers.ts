import type { Topology } from '../../client/index.ts';

/** The result of asking one server for its topology: its response, or the error. */
export type Answer =
  | { address: string; topology: Topology & { readonly program?: { readonly version: string } } }
  | { address: string; error: string };

export function topologiesOf(answers: readonly Answer[]): Topology[] {
  return answers.flatMap((answer) => ('topology' in answer ? [answer.topology] : []));
}
