import { AccessLog as AccessLogService } from '../../../proto/evenkeel/v1/access_log_pb.ts';
import { Access as AccessService } from '../../../proto/evenkeel/v1/access_pb.ts';
import type { LogLine } from '../../core/log-line.ts';
import type { Server } from '../../core/server/server.ts';
import type { ServerConfig } from '../../system/config/config.ts';
import { serversOf } from '../../system/config/servers.ts';
import { withReconnect } from '../../system/net/reconnect.ts';
import type { ServerCalls } from '../../system/net/server-calls.ts';
import { peersMaySpeakPlaintext, type ServerTls } from '../../system/tls/server-tls.ts';
import { AccessLog } from '../access-log/access-log.ts';
import { LogWitness } from '../access-log/witness.ts';
import { AccessAdmin } from './administration.ts';
import { Authority } from './authority.ts';
import type { CallLoggerDeps } from './call-logger.ts';
import type { CallerDeps } from './caller.ts';
import { ConfigurationReport } from './configuration-report.ts';
import type { Issuers } from './issuers.ts';
import { type AccessReadiness, readinessOf, replyFrom } from './readiness.ts';
import { type SecuritySetting, securitySettingsOf } from './security-settings.ts';

export interface AccessOptions {
  readonly config: ServerConfig;
  readonly dataFolder: string;
  readonly core: Server;
  readonly tls: ServerTls | null;
  readonly issuers: Issuers | null;
  readonly log: LogLine;
  /** Returns a text that identifies the keys of this server's audit secret file. */
  readonly auditKeys: () => string;
  /**
   * Makes calls to the other servers under this server's identity. `AccessControl.close` closes it.
   */
  readonly calls: ServerCalls;
}

/**
 * What the API services need to authorize calls, record them in the access log and change rights.
 */
export interface AccessDeps extends CallerDeps, CallLoggerDeps {
  readonly accessLog: AccessLog;
  readonly administration: AccessAdmin;
  readonly readiness: AccessReadiness;
}

/** A running server's authentication, authorization and access log. */
export interface AccessControl extends AccessDeps {
  /** Returns one message for each access-control problem that operators must fix. */
  problems(): string[];
  /** Returns the settings that `status` and an alert compare between the servers. */
  securitySettings(): SecuritySetting[];
  close(): Promise<void>;
}

/** Sets up a server's access control, and starts polling token keys and peers' access logs. */
export function openAccess(options: AccessOptions): AccessControl {
  const { config, core, tls, issuers, calls, log } = options;
  const { administrators } = config.access;
  const authority = new Authority(core.registry, administrators, tls !== null);
  const accessLog = new AccessLog(options.dataFolder, log, config.archive.logArchivers);
  const readiness = readinessOf(config);
  const others = () =>
    serversOf(config, core.registry.topology).filter(({ id }) => id !== config.server);
  const witnessed = () =>
    others().map(({ id, address }) => ({
      id,
      fetchHeads: () => calls.call(address, AccessLogService.method.getAccessLogHead, {}),
    }));
  const witness = new LogWitness(accessLog, witnessed, log);
  const askServers = async () => {
    const replies = others().map(({ id, address }) =>
      replyFrom(
        id,
        withReconnect(() => calls.call(address, AccessService.method.getReadiness, {})),
      ),
    );
    return [readiness, ...(await Promise.all(replies))].sort((a, b) => a.serverId - b.serverId);
  };
  const report = new ConfigurationReport(core, authority, config.server);
  const keys = issuers?.all.map((one) => one.keys) ?? [];
  for (const one of keys) one.watch();
  return {
    authority,
    accessLog,
    readiness,
    administration: new AccessAdmin({
      authority,
      changes: core.changes,
      version: core.version,
      reportConfiguration: () => report.send(),
      askServers,
      time: () => core.time,
      namedServers: () => (tls === null ? [] : serversOf(config, core.registry.topology)),
    }),
    issuers,
    hasTls: tls !== null,
    peersMaySpeakPlaintext: peersMaySpeakPlaintext(tls),
    gateway: core.gateway,
    isInside: core.isInside,
    problems: () =>
      [
        ...keys.map(({ problem }) => problem),
        accessLog.problem,
        securityGapOf(authority, readiness),
      ].filter(Boolean),
    securitySettings: () => securitySettingsOf(config, tls, options.auditKeys()),
    close: () => {
      for (const one of keys) one.close();
      witness.close();
      report.close();
      calls.close();
      return accessLog.close();
    },
  };
}

/**
 * Returns a warning if this server is less protected than its configuration suggests, or else ''.
 */
function securityGapOf({ state, isKnown }: Authority, readiness: AccessReadiness): string {
  if (state.isInForce) {
    return readiness.speaksPlaintextBeyondLoopback
      ? 'it accepts plaintext from anybody who claims to be a server: set tls, with plaintext off or loopback'
      : '';
  }
  return isKnown && readiness.administrators.length > 0
    ? "it names administrators, but rights are not in force until 'evenkeel access enable'"
    : '';
}
