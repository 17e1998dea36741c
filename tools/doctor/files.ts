import { constants, existsSync, statSync } from 'node:fs';
import { dirname, join } from 'node:path';
import type { ServerConfig } from '../../server/system/config/config.ts';
import { issuersOf } from '../../server/system/config/issuers.ts';
import { type DoctorFinding, fail, orOk, warn } from './finding.ts';

const { S_IROTH, S_IWOTH, S_IXOTH } = constants;

/**
 * Checks file permissions: that other users can't read secrets or change the files that the server
 * trusts. Group permissions are assumed to be intended.
 */
export function fileFindings(config: ServerConfig, configFile: string): DoctorFinding[] {
  const { tls, audit, access, dataDir } = config;
  const secrets = [tls?.keyFile, audit.secretFile];
  const trusted = [configFile, tls?.certFile, tls?.caFile, tls?.clientCaFile];
  for (const one of issuersOf(access)) trusted.push(one.tokenKeysFile, one.tokenKeysCaFile);
  const findings: DoctorFinding[] = [];
  for (const path of new Set([...secrets, ...trusted, dataDir])) {
    if (path === undefined) continue;
    const mode = modeOf(path);
    const allows = (what: string) => `every user may ${what} ${path} (mode ${mode.toString(8)})`;
    if (mode & S_IWOTH) findings.push(fail('files', allows('change'), `chmod o= ${path}`));
    else if (mode & S_IROTH && secrets.includes(path)) {
      findings.push(fail('files', allows('read'), `chmod o= ${path}`));
    } else if (mode & S_IXOTH && path === dataDir) {
      findings.push(warn('files', allows('look into'), `chmod o= ${path}`));
    }
  }
  const caKey = tls && join(dirname(tls.caFile), 'ca.key');
  if (caKey !== undefined && existsSync(caKey)) {
    findings.push(
      warn(
        'files',
        `whoever has ${caKey} can impersonate any server`,
        'keep it on a machine that runs no server',
      ),
    );
  }
  const modes = orOk(findings, 'files', 'secrets and data are closed to other users');
  if (process.getuid?.() !== 0) return modes;
  const hint =
    "run server and doctor as a user of their own: 'runuser -u evenkeel -- evenkeel doctor'";
  return [...modes, warn('files', 'run as root, this check can miss permission errors', hint)];
}

/**
 * Returns a file's permission bits, or 0 if `stat` fails. The check that opens the file reports
 * that failure.
 */
function modeOf(path: string): number {
  try {
    return statSync(path).mode & 0o777;
  } catch {
    return 0;
  }
}
