import { BankRandom } from '../../../tools/migrate/generate/random.ts';

/**
 * Gives a random generator with a printed seed, so that a failure can be tried again. Random
 * moments of real processes are not repeated exactly.
 */
export function seededRandom(what: string): { seed: number; random: BankRandom } {
  const seed = Number(process.env.LIVE_SEED ?? 1);
  console.log(`${what}: EVENKEEL_SEED=${seed}`);
  return { seed, random: new BankRandom(seed) };
}
