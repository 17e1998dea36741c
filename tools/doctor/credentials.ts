import { checkServerIdentity } from 'node:tls';
import { TokenKeys } from '../../server/node/access/token-keys.ts';
import { AuditKeys } from '../../server/node/audit/signing/keys.ts';
import type { ServerConfig } from '../../server/node/config/config.ts';
import { certNameOf } from '../../server/node/config/servers.ts';
import { hostAndPort } from '../../server/node/net/host-and-port.ts';
import { openTls } from '../../server/node/process/members.ts';
import { timeText } from '../../server/node/tls/certificate.ts';
import { EXPIRY_NOTICE_MS } from '../../server/node/tls/limits.ts';
import type { ServerTls } from '../../server/node/tls/server-tls.ts';
import { type Finding, fail, ok, reasonOf, warn } from './finding.ts';

const RENEW = "put in a new pair, as from 'evenkeel cert server' (docs/tls.md)";

interface Credentials {
  /** This is null without TLS, and if no other server would take the certificate. */
  readonly tls: ServerTls | null;
  readonly keys: AuditKeys | null;
  readonly findings: Finding[];
}

/** Opens certificates, the audit secret and the keys of tokens, each as a server does at its start. */
export async function checkCredentials(config: ServerConfig): Promise<Credentials> {
  const { audit, access } = config;
  const findings: Finding[] = [];
  let tls: ServerTls | null = null;
  let keys: AuditKeys | null = null;
  try {
    tls = await openTls(config, () => {});
  } catch (error) {
    findings.push(fail('certificates', reasonOf(error), 'mend the files of tls (docs/tls.md)'));
  }
  if (tls !== null) findings.push(certificateFinding(tls), nameFinding(config, tls));
  try {
    if (audit.enabled && audit.secretFile !== undefined) keys = AuditKeys.read(audit.secretFile);
  } catch (error) {
    findings.push(fail('files', reasonOf(error), "give this user a copy of the cluster's secret"));
  }
  try {
    if (access.tokenKeysFile !== undefined) await TokenKeys.open(access.tokenKeysFile, () => {});
  } catch (error) {
    findings.push(fail('files', reasonOf(error), "put in the identity provider's JWK set"));
  }
  return { tls: tls?.state.filesProblem === '' ? tls : null, keys, findings };
}

function certificateFinding({ state }: ServerTls): Finding {
  const { filesProblem, expiresAtMs } = state;
  if (filesProblem !== '') return fail('certificates', reasonOf(filesProblem), RENEW);
  const until = timeText(expiresAtMs);
  return expiresAtMs - Date.now() <= EXPIRY_NOTICE_MS
    ? warn('certificates', `the certificate or its CA expires at ${until}`, RENEW)
    : ok('certificates', `the pair matches, leads to the CA, and is valid until ${until}`);
}

/** Servers look for `certName`, which opening the files has checked. Clients look for the host. */
function nameFinding(config: ServerConfig, { credentials }: ServerTls): Finding {
  const row = config.servers.find(({ id }) => id === config.server)!;
  const { host } = hostAndPort(row.address);
  if (checkServerIdentity(host, credentials.path[0].toLegacyObject()) === undefined) {
    return ok(
      'names',
      `the certificate bears ${certNameOf(row)} for servers, and ${host} for clients`,
    );
  }
  const hint = `issue one with --host ${host}, or give clients --tls-server-name`;
  return warn('names', `the certificate does not bear ${host}, which clients dial`, hint);
}
