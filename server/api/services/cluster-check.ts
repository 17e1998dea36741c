import { Metadata, ServerInterceptingCall, type ServerInterceptor } from '@grpc/grpc-js';
import { ANY_CLUSTER, ClusterHeader } from '../../../proto/trailers.ts';
import { EvenkeelError } from '../../core/error.ts';
import type { Predecessor } from '../../core/registry/predecessor.ts';
import type { ConnectionLimiter } from './connection-limiter.ts';
import { toCallStatus } from './status.ts';

/**
 * A server's cluster id, and the earlier clusters that this one replaced. After a disaster, a
 * surviving server can found a new cluster, which still accepts the old one's clients.
 */
export interface Lineage {
  readonly clusterId: string;
  /**
   * Returns the clusters that this one replaced after disasters, oldest first. Null until the
   * server has loaded the cluster's metadata.
   */
  readonly formers: () => readonly Predecessor[] | null;
}

/**
 * Returns an interceptor that checks the cluster id in a call's headers, and refuses a call for
 * another cluster before its request is read. It accepts `any`, and the id of a cluster that this
 * one replaced after a disaster. The response then reports the current id.
 */
export function clusterCheck(limiter: ConnectionLimiter, lineage: Lineage): ServerInterceptor {
  return (_method, call) => {
    const verdict = checkCluster(lineage, limiter.arriving.headers[ClusterHeader.cluster]);
    if (verdict === null) return call as ServerInterceptingCall;
    if (verdict instanceof EvenkeelError) {
      const refusal = toCallStatus(verdict);
      const refusing: ServerInterceptingCall = new ServerInterceptingCall(call, {
        start: (begin) =>
          begin({
            onReceiveMetadata: () => refusing.sendStatus(refusal),
            onReceiveMessage: () => {},
            onReceiveHalfClose: () => {},
          }),
      });
      return refusing;
    }
    const headers = new Metadata();
    for (const [name, value] of Object.entries(verdict)) headers.set(name, value);
    const withHeaders = (metadata: Metadata | null | undefined): Metadata => {
      const merged = headers.clone();
      if (metadata) merged.merge(metadata);
      return merged;
    };
    return new ServerInterceptingCall(call, {
      sendMetadata: (metadata, send) => send(withHeaders(metadata)),
      // A call that fails at once has no headers.
      sendStatus: (status, send) => send({ ...status, metadata: withHeaders(status.metadata) }),
    });
  };
}

/**
 * Checks the cluster id that a client expects (`wanted`). Returns:
 * - null if it is this cluster's id, or missing;
 * - response headers with the current id if it is `any`, or a cluster that this one replaced;
 * - otherwise an error.
 */
export function checkCluster(
  { clusterId, formers }: Lineage,
  wanted: string | string[] | undefined,
): EvenkeelError | Readonly<Record<string, string>> | null {
  if (wanted === undefined || wanted === clusterId) return null;
  const all = formers();
  const at = all?.findIndex((former) => former.clusterId === wanted) ?? -1;
  if (at < 0 && wanted !== ANY_CLUSTER) {
    return all === null ? notKnownYet() : otherCluster(clusterId, wanted);
  }
  const headers: Record<string, string> = { [ClusterHeader.cluster]: clusterId };
  if (all !== null && all.length > 0) headers[ClusterHeader.promotions] = `${all.length}`;
  if (at >= 0) {
    const times = all!.slice(at).map(({ resendFrom }) => BigInt(resendFrom));
    headers[ClusterHeader.resendFrom] = `${times.reduce((a, b) => (a < b ? a : b))}`;
  }
  return headers;
}

function notKnownYet(): EvenkeelError {
  const text =
    "this server does not know yet whether its cluster is the successor of the client's cluster; ask another server";
  return new EvenkeelError('unavailable', text, { nothingDone: true });
}

function otherCluster(own: string, wanted: string | string[]): EvenkeelError {
  const shown = /^[0-9a-f]{32}$/.test(String(wanted)) ? String(wanted) : 'one with an invalid id';
  return new EvenkeelError(
    'other_cluster',
    `other_cluster: this is cluster ${own}, which is neither the client's cluster, ${shown}, nor its successor; nothing was done. Check the addresses and, if you ran a command, EVENKEEL_CLIENT. If the cluster was restored from a backup, restart the program (with the new clusterId, if it sets one), and send again what it booked after that backup`,
    { nothingDone: true },
  );
}
