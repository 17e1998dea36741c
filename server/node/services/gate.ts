import { ServerInterceptingCall, type ServerInterceptor } from '@grpc/grpc-js';
import { EvenkeelError } from '../../core/error.ts';
import type { Line } from '../net/line.ts';
import { peersMaySpeakPlaintext, type ServerTls } from '../tls/server-tls.ts';
import type { Front } from './front.ts';
import { toCallStatus } from './status.ts';

const HEALTH = '/grpc.health.v1.Health/';
const FOR_SERVERS = ['/evenkeel.v1.Audit/Cosign', '/evenkeel.v1.Audit/KeepCheckpoints'];
/** The caller of an open stream is judged again this often. */
const STREAM_LOOK_MS = 500;

interface Refusal {
  readonly code: 'unauthenticated' | 'permission_denied' | 'unavailable';
  readonly why: string;
}

/** Lets a call reach its handler only if its line proves enough. Health checks need nothing. */
export function gate(front: Front, tls: ServerTls | null): ServerInterceptor {
  return ({ path, responseStream }, call) => {
    if (tls === null || path.startsWith(HEALTH)) return call as ServerInterceptingCall;
    const line = front.arrivingLine;
    const admits = (nothingDone: boolean) => {
      const refusal = refusalOf(line, path, tls);
      if (refusal === null) return true;
      const { code, why } = refusal;
      call.sendStatus(toCallStatus(new EvenkeelError(code, `${code}: ${why}`, { nothingDone })));
      return false;
    };
    let timer: NodeJS.Timeout | undefined;
    return new ServerInterceptingCall(call, {
      start: (begin) =>
        begin({
          onReceiveMetadata: (metadata, pass) => {
            if (!admits(true)) return;
            if (responseStream) timer = setInterval(() => admits(false), STREAM_LOOK_MS).unref();
            pass(metadata);
          },
          // grpc-js tells of every end of a call in this way.
          onCancel: () => clearInterval(timer),
        }),
    });
  };
}

function refusalOf(line: Line, path: string, tls: ServerTls): Refusal | null {
  const proof = line.proof();
  if (proof.kind === 'server') return null;
  if (proof.kind === 'refused') {
    if (!proof.hasLapsed) return { code: 'unauthenticated', why: proof.why };
    return { code: 'unavailable', why: `connect again, because ${proof.why}` };
  }
  if (proof.kind === 'none' && line.isEncrypted) {
    const why = 'no certificate was shown: connect with one that the CA for clients has signed';
    return { code: 'unauthenticated', why };
  }
  if (!FOR_SERVERS.includes(path)) return null;
  if (!line.isEncrypted && peersMaySpeakPlaintext(tls)) return null;
  return { code: 'permission_denied', why: `only the servers of this cluster may call ${path}` };
}
