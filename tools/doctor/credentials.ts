import { checkServerIdentity } from 'node:tls';
import { Issuers } from '../../server/api/access/issuers.ts';
import type { JwtVerifier } from '../../server/api/access/tokens.ts';
import { AuditKeys } from '../../server/audit/signing/keys.ts';
import { openTls } from '../../server/node/process/members.ts';
import type { ServerConfig } from '../../server/system/config/config.ts';
import { certNameOf } from '../../server/system/config/servers.ts';
import { hostAndPort } from '../../server/system/net/host-and-port.ts';
import { timeText } from '../../server/system/tls/certificate.ts';
import { endingSoon } from '../../server/system/tls/expiry.ts';
import type { ServerTls } from '../../server/system/tls/server-tls.ts';
import { bareMessage, type DoctorFinding, fail, ok, warn } from './finding.ts';

const RENEW =
  "install a new certificate and key, for example from 'evenkeel cert server' (docs/operate/security.md)";

interface Credentials {
  /**
   * The server's TLS credentials. Null without TLS, or if other servers would reject the
   * certificate.
   */
  readonly tls: ServerTls | null;
  readonly keys: AuditKeys | null;
  readonly findings: DoctorFinding[];
}

/**
 * Loads the certificates, the audit secret and the token verification keys as a server does at
 * startup, and reports what fails.
 */
export async function checkCredentials(config: ServerConfig): Promise<Credentials> {
  const { audit, access } = config;
  const findings: DoctorFinding[] = [];
  let tls: ServerTls | null = null;
  let keys: AuditKeys | null = null;
  try {
    tls = await openTls(config, () => {});
  } catch (error) {
    findings.push(
      fail(
        'certificates',
        bareMessage(error),
        'fix the files that tls names (docs/operate/security.md)',
      ),
    );
  }
  if (tls !== null) findings.push(certificateFinding(tls), nameFinding(config, tls));
  try {
    if (audit.enabled && audit.secretFile !== undefined) keys = AuditKeys.read(audit.secretFile);
  } catch (error) {
    findings.push(
      fail('files', bareMessage(error), "give this user a copy of the cluster's secret"),
    );
  }
  try {
    const issuers = await Issuers.open(access, () => {});
    findings.push(...(await Promise.all(issuers?.all.map(keysFinding) ?? [])));
  } catch (error) {
    findings.push(
      fail('files', bareMessage(error), "install the identity provider's JWK set or CA"),
    );
  }
  return { tls: tls?.state.filesProblem === '' ? tls : null, keys, findings };
}

/**
 * Checks that a token issuer's keys can be fetched. A problem is only a warning, because a server
 * starts even while its identity provider is down.
 */
async function keysFinding({ issuer, keys }: JwtVerifier): Promise<DoctorFinding> {
  await keys.reload();
  return keys.problem === ''
    ? ok('tokens', `the keys of ${issuer} can be read`)
    : warn(
        'tokens',
        keys.problem,
        'check the URL, tokenKeysCaFile and the network path to the provider',
      );
}

function certificateFinding({ state }: ServerTls): DoctorFinding {
  const { filesProblem, expiresAtMs } = state;
  if (filesProblem !== '') return fail('certificates', bareMessage(filesProblem), RENEW);
  const until = timeText(expiresAtMs);
  const endMs = endingSoon(state, Date.now());
  return endMs !== null
    ? warn('certificates', `the certificate or its CA expires at ${timeText(endMs)}`, RENEW)
    : ok('certificates', `it matches its key, chains to the CA, and is valid until ${until}`);
}

/**
 * Checks that the certificate names the host that clients connect to. Servers verify `certName`
 * instead, which was checked when the files were loaded.
 */
function nameFinding(config: ServerConfig, { credentials }: ServerTls): DoctorFinding {
  const row = config.servers.find(({ id }) => id === config.server)!;
  const { host } = hostAndPort(row.address);
  if (checkServerIdentity(host, credentials.path[0].toLegacyObject()) === undefined) {
    return ok(
      'names',
      `the certificate names ${certNameOf(row)} for servers, and ${host} for clients`,
    );
  }
  const hint = `issue one with --host ${host}, or give clients --tls-server-name`;
  return warn('names', `the certificate does not name ${host}, which clients connect to`, hint);
}
