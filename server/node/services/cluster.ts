import type { DescMessage, MessageShape } from '@bufbuild/protobuf';
import { Cluster } from '../../../proto/evenkeel/v1/cluster_pb.ts';
import { invalid } from '../../core/codec/reader.ts';
import { EvenkeelError } from '../../core/error.ts';
import { CROSSINGS_LISTED_MAX, SERVERS_MAX } from '../../core/limits.ts';
import type { ClusterChange } from '../../core/registry/cluster-change.ts';
import type { LedgerDefinition } from '../../core/topology.ts';
import { methodHandler } from './method-handler.ts';
import { openCrossingsPage } from './open-crossings.ts';
import type { ServiceDeps } from './register.ts';
import { trialBalanceMessage } from './trial-balance.ts';
import { trialBalancePage, trialBalanceQuery } from './trial-balance-page.ts';

export function clusterHandlers(deps: ServiceDeps) {
  const { gateway, ledgers, changes, topology, onDefect } = deps;
  const { method } = Cluster;
  const change = <Input extends DescMessage, Output extends DescMessage>(
    changed: { readonly input: Input; readonly output: Output },
    changeOf: (request: MessageShape<Input>) => ClusterChange,
  ) => methodHandler(changed, onDefect, (request, reply) => changes.make(changeOf(request), reply));
  return {
    GetTopology: methodHandler(method.getTopology, onDefect, (_, reply) => {
      reply(null, topology);
      return null;
    }),
    CreateLedger: methodHandler(method.createLedger, onDefect, (request, reply) => {
      const { number, currency, scale } = request;
      return ledgers.create({ ledger: number, currency, scale }, (error, existed) =>
        reply(error, () => ({ ledger: { number, currency, scale }, existed })),
      );
    }),
    ListLedgers: methodHandler(method.listLedgers, onDefect, (_, reply) =>
      ledgers.list((error, all) => reply(error, () => ({ ledgers: all.map(infoOf) }))),
    ),
    ListOpenCrossings: methodHandler(method.listOpenCrossings, onDefect, (request, reply) => {
      const limit = request.limit || CROSSINGS_LISTED_MAX;
      if (limit > CROSSINGS_LISTED_MAX) {
        throw invalid(`limit: ${limit}, at most ${CROSSINGS_LISTED_MAX}`);
      }
      // One crossing more than is given tells whether there are more.
      const query = { unit: request.unitId, minAgeMs: request.minAgeMs, limit: limit + 1 };
      return gateway.openCrossings(query, (error, rows) =>
        reply(error, () => openCrossingsPage(rows, limit)),
      );
    }),
    GetTrialBalance: methodHandler(method.getTrialBalance, onDefect, (request, reply) => {
      const query = trialBalanceQuery(request.epoch, request.limit, request.pageToken);
      return gateway.trialBalance(query.epoch, (error, whole) =>
        reply(error, () => {
          const { balance, nextPageToken } = trialBalancePage(whole!, query);
          return { ...trialBalanceMessage(balance), nextPageToken };
        }),
      );
    }),
    AddServer: change(method.addServer, ({ server }) => {
      const { id = 0, zone = '', address = '', peerAddress = '', certName = '' } = server ?? {};
      // Only this server's view has all addresses: the registry lacks those of the first servers.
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
    DrainZone: change(method.drainZone, ({ zone }) => ({ change: 'drainZone', zone })),
    RestoreZone: change(method.restoreZone, ({ zone }) => ({ change: 'restoreZone', zone })),
  };
}

function infoOf({ ledger, currency, scale }: LedgerDefinition) {
  return { number: ledger, currency, scale };
}
