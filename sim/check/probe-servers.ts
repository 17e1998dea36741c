import type { LoadAccounts } from '../load/accounts.ts';
import type { World } from '../world/world.ts';
import type { Finding } from './checker.ts';
import { unitNumbers } from './cluster-view.ts';

export const ANSWERS_CHECK = 'every server answers';

/**
 * Timeout of the probing lookups. A gateway may be redirected a few times before it finds a leader,
 * and may first have to time out on a dead one.
 */
const ANSWER_US_MAX = 3_000_000;

/**
 * Looks up one account of each unit through each running server, and reports the lookups that fail.
 * The load alone would not reveal a server that can't reach a unit, because clients fail over to
 * another server.
 */
export function probeServers(
  world: World,
  accounts: LoadAccounts,
): { findings: Finding[]; checked: number } {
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
  const checked = open.size;
  scheduler.run(scheduler.nowUs + ANSWER_US_MAX, () => open.size === 0);
  const findings = [...open].map(([where, text]) => ({
    check: ANSWERS_CHECK,
    text: `${where}: ${text}`,
  }));
  return { findings, checked };
}
