import type { Command } from 'commander';
import type { ApprovedChange, EvenkeelClient } from '../../client/index.ts';
import { parseWhole } from '../../tools/terminal/parse.ts';
import { type ChangeFlags, COPY_TIMEOUT_SECONDS, report, withChange } from '../cluster/change.ts';
import { type ConnectionFlags, withClient, withConnection } from '../cluster/connect.ts';
import { followAddition, followRemoval } from '../cluster/member.ts';
import { followRule } from '../cluster/survive.ts';
import { followKeepers, movesLeft } from '../cluster/unit-moves.ts';
import { watchCluster } from '../cluster/watch-cluster.ts';
import { U32_MAX } from './grant-flags.ts';

/**
 * Default `--wait` of `access approve`. It is long because carrying out the request may involve
 * checking an archive horizon or taking an epoch seal (balance snapshot).
 */
const WAIT_SECONDS = 60;

/**
 * Adds `access approve` and `access reject`, with which a second person decides a pending request
 * under the four-eyes rule.
 */
export function register(access: Command): void {
  withChange(
    access.command('approve <number>'),
    'a change of servers or units has finished',
    COPY_TIMEOUT_SECONDS,
    WAIT_SECONDS,
  ).action(approve);
  withConnection(access.command('reject <number>')).action(reject);
}

function approve(given: string, flags: ChangeFlags): Promise<void> {
  const number = parseWhole('number', given, U32_MAX, 1);
  return withClient(flags, async (client) => {
    const { text, change } = await client.approve(number);
    const after = change === undefined ? '' : `\n${await follow(client, change, flags)}`;
    const done = change === undefined || flags.background !== true;
    report(
      flags,
      { number, text, done, ok: true },
      `request ${number} is carried out: ${text}${after}`,
    );
  });
}

/**
 * Waits for an approved cluster change to finish, as the command that requested it would have, and
 * returns a line that describes the outcome.
 */
async function follow(
  client: EvenkeelClient,
  change: ApprovedChange,
  flags: ChangeFlags,
): Promise<string> {
  const { addedServerId, removedServerIds, keepers, survives, moves } = change;
  if (addedServerId !== 0) return (await followAddition(client, addedServerId, flags)).text;
  if (removedServerIds.length > 0) return followRemoval(client, removedServerIds, flags);
  if (keepers.length > 0) return followKeepers(client, keepers, flags);
  if (survives !== '') {
    const look = await followRule(client, survives, flags);
    return look === null
      ? "'evenkeel survive' shows how many units have switched"
      : 'all units have switched';
  }
  const unitIds = moves.map(({ unitId }) => unitId);
  const look = await watchCluster(client, flags, 'units move', movesLeft(change, unitIds));
  return look === null ? "'evenkeel status' shows the moves" : 'the replicas are in place';
}

function reject(given: string, flags: ConnectionFlags): Promise<void> {
  const number = parseWhole('number', given, U32_MAX, 1);
  return withClient(flags, async (client) => {
    const { text } = await client.reject(number);
    report(flags, { number, text, ok: true }, `request ${number} is dropped: ${text}`);
  });
}
