import type { Gateway } from '../../../core/gateway/api.ts';
import { INITIAL_ACCESS } from '../../../core/registry/access-state.ts';
import { peersMaySpeakPlaintext, type ServerTls } from '../../../system/tls/server-tls.ts';
import type { AccessDeps } from '../../access/access.ts';
import { AccessAdmin } from '../../access/administration.ts';
import { Authority } from '../../access/authority.ts';

/**
 * Returns the access dependencies of a cluster whose rights were never changed. Rights are tested
 * on real servers.
 */
export function withoutRights(gateway: Gateway, tls: ServerTls | null): AccessDeps {
  const confirmCurrent = (confirmed: (isCurrent: boolean) => void) => confirmed(true);
  const authority = new Authority(
    { access: INITIAL_ACCESS, topology: null, hadRights: false, isRemoved: false, confirmCurrent },
    [],
    false,
  );
  const absent = () => {
    throw new Error('this harness has neither registry nor units');
  };
  return {
    authority,
    administration: new AccessAdmin({
      authority,
      changes: { changeAccess: absent },
      version: { refusal: absent },
      reportConfiguration: absent,
      askServers: absent,
      time: absent,
      namedServers: () => [],
    }),
    readiness: { serverId: 2, speaksPlaintextBeyondLoopback: false, administrators: [] },
    accessLog: {
      countRefusal: () => {},
      write: async () => {},
    } as unknown as AccessDeps['accessLog'],
    issuers: null,
    hasTls: tls !== null,
    peersMaySpeakPlaintext: peersMaySpeakPlaintext(tls),
    gateway,
    isInside: absent,
  };
}
