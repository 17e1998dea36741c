import type { Accounts } from '../load/accounts.ts';
import type { World } from '../world/world.ts';
import type { Finding } from './checker.ts';
import { unitNumbers } from './unit-copies.ts';

export const ANSWERS = 'every server answers';

/** Finding a leader takes some refusals, and one that is gone may have to be given up first. */
const ANSWER_US_MAX = 3_000_000;

/**
 * Asks each server that runs for an account of each unit, once. Clients go on to another server
 * when one does not answer, so the load alone would not show a server that can't find a unit.
 */
export function askEveryServer(
  world: World,
  accounts: Accounts,
): { findings: Finding[]; made: number } {
  const { scheduler } = world;
  const open = new Map<string, string>();
  for (const host of world.members.filter(({ server, isPaused }) => server !== null && !isPaused)) {
    for (const unit of unitNumbers(world)) {
      const account = accounts.ofUnit[unit]![0];
      if (account === undefined) continue;
      const where = `unit ${unit} through server ${host.id}`;
      open.set(where, `no answer within ${ANSWER_US_MAX / 1e6} s`);
      host.serve((gateway) =>
        gateway.lookupAccounts(
          Uint32Array.of(accounts.idOf(account), 0, 0, 0),
          1,
          (error, words) => {
            if (error === null && words.length > 0) open.delete(where);
            else open.set(where, error?.message ?? 'its account is not found');
          },
        ),
      );
    }
  }
  const made = open.size;
  scheduler.run(scheduler.nowUs + ANSWER_US_MAX, () => open.size === 0);
  const findings = [...open].map(([where, text]) => ({
    check: ANSWERS,
    text: `${where}: ${text}`,
  }));
  return { findings, made };
}
