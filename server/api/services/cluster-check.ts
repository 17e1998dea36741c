import { Metadata, ServerInterceptingCall, type ServerInterceptor } from '@grpc/grpc-js';
import { ANY_CLUSTER, ClusterHeader } from '../../../proto/trailers.ts';
import { EvenkeelError } from '../../core/error.ts';
import type { Former } from '../../core/registry/former.ts';
import type { Front } from './front.ts';
import { toCallStatus } from './status.ts';

/** A server's cluster, and those that it has succeeded. */
export interface Lineage {
  readonly clusterId: string;
  /** The oldest is first. This gives null while the server does not have the registry. */
  readonly formers: () => readonly Former[] | null;
}

/**
 * Refuses calls that are meant for another cluster, before anything of them is read. A caller that
 * names a former cluster, or asks, is told this one. The usual call costs one comparison.
 */
export function clusterCheck(front: Front, lineage: Lineage): ServerInterceptor {
  return (_method, call) => {
    const verdict = judgeCluster(lineage, front.arriving.headers[ClusterHeader.cluster]);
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
    const told = new Metadata();
    for (const [name, value] of Object.entries(verdict)) told.set(name, value);
    const withTold = (metadata: Metadata | null | undefined): Metadata => {
      const merged = told.clone();
      if (metadata) merged.merge(metadata);
      return merged;
    };
    return new ServerInterceptingCall(call, {
      sendMetadata: (metadata, send) => send(withTold(metadata)),
      // A call that fails at once has no headers.
      sendStatus: (status, send) => send({ ...status, metadata: withTold(status.metadata) }),
    });
  };
}

/** Gives the refusal of a call for the cluster `meant`, the headers to answer with, or null. */
export function judgeCluster(
  { clusterId, formers }: Lineage,
  meant: string | string[] | undefined,
): EvenkeelError | Readonly<Record<string, string>> | null {
  if (meant === undefined || meant === clusterId) return null;
  const all = formers();
  const at = all?.findIndex((former) => former.clusterId === meant) ?? -1;
  if (at < 0 && meant !== ANY_CLUSTER) {
    return all === null ? notKnownYet() : otherCluster(clusterId, meant);
  }
  const told: Record<string, string> = { [ClusterHeader.cluster]: clusterId };
  if (all !== null && all.length > 0) told[ClusterHeader.promotions] = `${all.length}`;
  if (at >= 0) {
    const times = all!.slice(at).map(({ resendFrom }) => BigInt(resendFrom));
    told[ClusterHeader.resendFrom] = `${times.reduce((a, b) => (a < b ? a : b))}`;
  }
  return told;
}

function notKnownYet(): EvenkeelError {
  const text = 'this server does not know yet whether its cluster succeeds yours; ask another one';
  return new EvenkeelError('unavailable', text, { nothingDone: true });
}

function otherCluster(own: string, meant: string | string[]): EvenkeelError {
  const shown = /^[0-9a-f]{32}$/.test(String(meant)) ? String(meant) : 'one with an invalid id';
  return new EvenkeelError(
    'other_cluster',
    `other_cluster: this is cluster ${own}, which is neither the client's cluster, ${shown}, nor its successor; nothing was done. Check the addresses, and for a command EVENKEEL_CLIENT. If the cluster was restored from a backup, restart the program (with the new clusterId, if it sets one), and send again what it booked after that backup`,
    { nothingDone: true },
  );
}
