import type { DescMessage, MessageInitShape, MessageShape } from '@bufbuild/protobuf';
import { Cluster, type LedgerInfoSchema } from '../../../proto/evenkeel/v1/cluster_pb.ts';
import { invalid } from '../../core/codec/reader.ts';
import { EvenkeelError } from '../../core/error.ts';
import { CROSSINGS_LISTED_MAX, SERVERS_MAX } from '../../core/limits.ts';
import type { AccessState } from '../../core/registry/access-state.ts';
import type { ClusterChange } from '../../core/registry/cluster-change.ts';
import type { LedgerDefinition } from '../../core/topology.ts';
import { callGateway } from '../call-gateway.ts';
import type { ServiceDeps } from './deps.ts';
import { asyncHandlers, methodHandler } from './method-handler.ts';
import { openCrossingsPage } from './open-crossings.ts';
import { trialBalanceHandler } from './trial-balance.ts';

export function clusterHandlers(deps: ServiceDeps) {
  const { gateway, ledgers, access, topology, onDefect } = deps;
  const { method } = Cluster;
  const handle = asyncHandlers(onDefect);
  const change = <Input extends DescMessage>(
    changed: { readonly input: Input; readonly output: DescMessage },
    changeOf: (request: MessageShape<Input>) => ClusterChange,
  ) =>
    handle(changed, async (request, caller, signal) => {
      const wanted = changeOf(request);
      if (wanted.change === 'addServer' || wanted.change === 'removeServers') {
        await access.administration.assertMayDoAlone(caller, wanted);
      }
      if (wanted.change === 'setAddress') await deps.checkNewAddress(wanted);
      await changeCluster(deps, wanted, signal);
      return {};
    });
  const infoOf = (ledger: LedgerDefinition) => ledgerInfoOf(ledger, access.authority.state);
  return {
    GetTopology: methodHandler(method.getTopology, onDefect, (_, reply) => {
      reply(null, topology);
      return null;
    }),
    CreateLedger: methodHandler(method.createLedger, onDefect, (request, reply) => {
      const { number, currency, scale, currencyCode } = request;
      const ledger = { ledger: number, currency, scale, ...(currencyCode && { currencyCode }) };
      return ledgers.create(ledger, (error, existed) =>
        reply(error, () => ({ ledger: infoOf(ledger), existed })),
      );
    }),
    ListLedgers: methodHandler(method.listLedgers, onDefect, (_, reply) =>
      ledgers.list((error, all) => reply(error, () => ({ ledgers: all.map(infoOf) }))),
    ),
    ListOpenCrossings: methodHandler(
      method.listOpenCrossings,
      onDefect,
      (request, reply, caller) => {
        const limit = request.limit || CROSSINGS_LISTED_MAX;
        if (limit > CROSSINGS_LISTED_MAX) {
          throw invalid(`limit: ${limit}, at most ${CROSSINGS_LISTED_MAX}`);
        }
        // Fetch one extra crossing to learn whether there are more.
        const query = { unit: request.unitId, minAgeMs: request.minAgeMs, limit: limit + 1 };
        const rights = caller.rights();
        return gateway.openCrossings(query, (error, rows) =>
          reply(error, () => openCrossingsPage(rows, limit, rights, access.isInside)),
        );
      },
    ),
    GetTrialBalance: trialBalanceHandler(deps),
    AddServer: change(method.addServer, ({ server, certName }) => {
      const { id = 0, zone = '', address = '', peerAddress = '' } = server ?? {};
      // Checked here, because the registry doesn't have the founding servers' addresses.
      const taken = topology().servers.find(
        (one) => one.id !== id && one.peerAddress === peerAddress,
      );
      if (taken !== undefined) {
        const message = `member_exists: server ${taken.id} is at ${taken.peerAddress} already`;
        throw new EvenkeelError('member_exists', message);
      }
      return {
        change: 'addServer',
        server: { id, zone, address, peerAddress, ...(certName !== '' && { certName }) },
      };
    }),
    RemoveServers: change(method.removeServers, ({ serverIds, acceptRisk }) => {
      if (serverIds.length > SERVERS_MAX) throw invalid(`server_ids: more than ${SERVERS_MAX}`);
      return { change: 'removeServers', ids: serverIds, ...(acceptRisk && { acceptRisk }) };
    }),
    SetServerAddress: change(method.setServerAddress, ({ serverId, address, peerAddress }) => ({
      change: 'setAddress',
      id: serverId,
      address,
      peerAddress,
      formerPeerAddress: topology().servers.find(({ id }) => id === serverId)?.peerAddress ?? '',
    })),
    DrainZone: change(method.drainZone, ({ zone }) => ({ change: 'drainZone', zone })),
    RestoreZone: change(method.restoreZone, ({ zone }) => ({ change: 'restoreZone', zone })),
  };
}

/**
 * Submits a cluster change to the registry, and resolves once it is made. Stops retrying when
 * `signal` is aborted.
 */
export function changeCluster(
  { changes }: ServiceDeps,
  change: ClusterChange,
  signal: AbortSignal,
): Promise<void> {
  return callGateway(signal, (done) => changes.make(change, done));
}

export function ledgerInfoOf(
  { ledger, currencyCode = '', ...rest }: LedgerDefinition,
  { reserved = [] }: AccessState,
): MessageInitShape<typeof LedgerInfoSchema> {
  return { number: ledger, currencyCode, isReserved: reserved.includes(ledger), ...rest };
}
