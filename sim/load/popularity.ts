import type { LoadPlan } from '../plan/plan.ts';
import type { Random } from '../world/random.ts';

/** Number of the account that half of all transfers debit under the popularity 'one hot'. */
export const HOT_ACCOUNT = 0;

export type DrawAccount = () => number;

export function accountSampler(
  kind: LoadPlan['popularity'],
  accounts: number,
  random: Random,
): DrawAccount {
  switch (kind) {
    case 'uniform':
      return () => random.below(accounts);
    case 'one hot':
      return () => (random.chance(0.5) ? HOT_ACCOUNT : random.below(accounts));
    case 'zipf':
      return zipf(accounts, random);
  }
}

/**
 * Returns a sampler of account numbers with a Zipf distribution: the n-th account is drawn 1/n as
 * often as the first.
 */
function zipf(accounts: number, random: Random): DrawAccount {
  const upTo = new Float64Array(accounts);
  let sum = 0;
  for (let account = 0; account < accounts; account += 1) {
    sum += 1 / (account + 1);
    upTo[account] = sum;
  }
  return () => {
    const point = (random.next() / 0x1_0000_0000) * sum;
    let low = 0;
    let high = accounts - 1;
    while (low < high) {
      const middle = (low + high) >>> 1;
      if (upTo[middle]! > point) high = middle;
      else low = middle + 1;
    }
    return low;
  };
}
