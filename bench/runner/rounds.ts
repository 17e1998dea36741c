export interface RoundOptions {
  readonly rounds: number;
  /**
   * Whether every second round runs the cases in reverse order, so that drift in the machine's
   * speed favours none.
   */
  readonly alternates?: boolean;
  /** Called after each round except the last. Returning false skips the remaining rounds. */
  readonly goesOn?: () => boolean;
  readonly progress: (text: string) => void;
}

/**
 * Runs each case once per round, interleaved, so that other load on the machine slows all cases
 * alike. Returns each case's results in round order. The cases' names are shown as progress.
 */
export async function inRounds<Results extends Record<string, unknown>>(
  { rounds, alternates, goesOn, progress }: RoundOptions,
  cases: { readonly [Name in keyof Results]: () => Promise<Results[Name]> },
): Promise<{ [Name in keyof Results]: Results[Name][] }> {
  const names = Object.keys(cases);
  const results = Object.fromEntries(names.map((name): [string, unknown[]] => [name, []]));
  for (let round = 1; round <= rounds; round += 1) {
    for (const name of names) {
      progress(`round ${round} of ${rounds}: ${name}`);
      results[name]!.push(await cases[name]!());
    }
    if (round < rounds && goesOn?.() === false) break;
    if (alternates) names.reverse();
  }
  return results as { [Name in keyof Results]: Results[Name][] };
}
