import { RuleVersion } from '../../../ledger/layout.ts';
import { codedError, EvenkeelError } from '../../core/error.ts';
import { type AddressChange, changeProblem } from '../../core/registry/cluster-change.ts';
import { tooOldError } from '../../core/registry/cluster-version.ts';
import { inspectServer } from './inspect-server.ts';
import type { ProcessParts } from './parts.ts';

/**
 * Throws unless a member answers at its new addresses, under its certificate name. The registry's
 * addresses override the configurations, so a mistyped one must never get there.
 */
export async function checkNewAddress(
  { config, core, tls, members }: ProcessParts,
  change: AddressChange,
): Promise<void> {
  const { id, address, peerAddress } = change;
  const problem = changeProblem(change);
  if (problem !== null) throw new EvenkeelError('invalid_request', problem);
  const tooOld = tooOldError(core.version.refusal(RuleVersion.changedAddresses, 'a new address'));
  if (tooOld !== null) throw tooOld;
  const member = members().find((row) => row.id === id);
  if (member === undefined) throw codedError('member_unknown', `server ${id} is not a member`);
  const holder = members().find((row) => row !== member && row.peerAddress === peerAddress);
  if (holder !== undefined)
    throw codedError('member_exists', `server ${holder.id} is at ${peerAddress} already`);
  const row = { ...member, address, peerAddress };
  const { users, peers } = await inspectServer(row, config.server, tls);
  let why = peers?.why;
  if (!('topology' in users)) why = users.why;
  else if (users.topology.clusterId !== config.clusterId || users.topology.serverId !== id)
    why = `server ${users.topology.serverId} of cluster ${users.topology.clusterId} answers at ${address}`;
  if (why !== undefined)
    throw codedError('server_silent', `${why}; start server ${id} at its new addresses first`);
}
