import { Metadata, ServerInterceptingCall, type ServerInterceptor } from '@grpc/grpc-js';
import { ANY_CLUSTER, ClusterHeader } from '../../../proto/trailers.ts';
import { EvenkeelError } from '../../core/error.ts';
import type { Predecessor } from '../../core/registry/predecessor.ts';
import type { ConnectionLimiter } from './connection-limiter.ts';
import { toCallStatus } from './status.ts';

/** A server's cluster, and the predecessor clusters that it replaced in disaster promotions. */
export interface Lineage {
  readonly clusterId: string;
  /**
   * Returns the predecessor clusters, oldest first, or null while the server has not loaded the
   * cluster registry.
   */
  readonly formers: () => readonly Predecessor[] | null;
}

/**
 * Returns an interceptor that refuses calls addressed to another cluster, before their requests are
 * read. A caller that names a predecessor cluster, or `any`, gets this cluster's id in the
 * response. The usual call costs one comparison.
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
 * Checks the cluster id that a call names. Returns an error for a foreign cluster, the headers to
 * respond with for a predecessor or `any`, or null if it names this cluster or none.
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
  const text = 'this server does not know yet whether its cluster succeeds yours; ask another one';
  return new EvenkeelError('unavailable', text, { nothingDone: true });
}

function otherCluster(own: string, wanted: string | string[]): EvenkeelError {
  const shown = /^[0-9a-f]{32}$/.test(String(wanted)) ? String(wanted) : 'one with an invalid id';
  return new EvenkeelError(
    'other_cluster',
    `other_cluster: this is cluster ${own}, which is neither the client's cluster, ${shown}, nor its successor; nothing was done. Check the addresses, and for a command EVENKEEL_CLIENT. If the cluster was restored from a backup, restart the program (with the new clusterId, if it sets one), and send again what it booked after that backup`,
    { nothingDone: true },
  );
}
