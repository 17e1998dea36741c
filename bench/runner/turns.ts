export interface TurnOptions {
  readonly rounds: number;
  /** Every second round runs backwards, so that a drift of the machine favours no case. */
  readonly alternates?: boolean;
  /** Is asked after each round but the last, and ends the rounds early with false. */
  readonly goesOn?: () => boolean;
  readonly progress: (text: string) => void;
}

/**
 * Measures each case once a round, so that what else the machine does slows all of them alike.
 * Returns the results of each case by round. A case's name is shown as progress.
 */
export async function inTurns<Results extends Record<string, unknown>>(
  { rounds, alternates, goesOn, progress }: TurnOptions,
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
