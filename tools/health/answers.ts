import type { Topology } from '../../client/index.ts';

/** A server as it describes itself, or the reason why it doesn't. */
export type Answer =
  | { address: string; topology: Topology & { readonly program?: { readonly version: string } } }
  | { address: string; error: string };

export function topologiesOf(answers: readonly Answer[]): Topology[] {
  return answers.flatMap((answer) => ('topology' in answer ? [answer.topology] : []));
}
