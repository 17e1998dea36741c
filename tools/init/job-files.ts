import { existsSync, mkdirSync, readFileSync } from 'node:fs';
import { basename, join } from 'node:path';
import {
  ALERT_RULES,
  BACKUP_SERVICE,
  BACKUP_TIMER,
  DAY_CLOSE_SERVICE,
  DAY_CLOSE_TIMER,
  INSTALL_SCRIPT,
} from '../../package/files.ts';
import { isLoopback } from '../../server/system/config/checks.ts';
import type { ConfigInput } from '../../server/system/config/schema.ts';
import { writeAtomic, writeAtomicText } from '../../server/system/files/atomic-file.ts';
import type { CertPair } from '../../server/system/tls/certificate.ts';
import { issueClient } from '../../server/system/tls/issue.ts';
import { tlsFilesIn } from '../../server/system/tls/names.ts';
import { pemOf, writePair } from '../../server/system/tls/pem.ts';

export const JOBS_FOLDER = 'jobs';
/** The jobs' files that list the servers, by their paths in the folder of `init`. */
export const JOB_FILES_WITH_ADDRESSES = [
  'day-close/client.json',
  'backup/client.json',
  'prometheus/prometheus.yml',
].map((file) => join(JOBS_FOLDER, file));

/** The files of the package that each job needs, by the name in the job's certificate. */
const SHIPPED_FILES = {
  'day-close': [DAY_CLOSE_SERVICE, DAY_CLOSE_TIMER, INSTALL_SCRIPT],
  backup: [BACKUP_SERVICE, BACKUP_TIMER, INSTALL_SCRIPT],
  prometheus: [ALERT_RULES],
};

const BACKUP_ENV = `# Where the backup goes: a folder below /var/backups/evenkeel, or s3://BUCKET/PREFIX.
TARGET=
# To encrypt the backup, list age public keys, separated by commas. Do so before the first run.
#EVENKEEL_RECIPIENTS=age1...,age1...
# For a bucket, also set AWS_ACCESS_KEY_ID, AWS_SECRET_ACCESS_KEY, and AWS_REGION or AWS_ENDPOINT_URL.
`;

/**
 * Writes a folder each for the day's runner, the backup and Prometheus, with a certificate and all
 * else that the job needs. Paths within a folder are relative, so that it can be copied anywhere.
 */
export function writeJobFiles(parent: string, configs: readonly ConfigInput[], ca: CertPair): void {
  const servers = configs[0]!.servers.map(({ address }) => address);
  for (const [name, shipped] of Object.entries(SHIPPED_FILES)) {
    const folder = join(parent, name);
    mkdirSync(folder, { recursive: true });
    writePair(issueClient(ca, name), tlsFilesIn(folder, name));
    writeAtomicText(folder, 'ca.crt', pemOf(ca).cert);
    for (const file of shipped)
      writeAtomicText(folder, basename(file.pathname), withManualLinks(readFileSync(file, 'utf8')));
    if (name === 'prometheus') writeAtomicText(folder, 'prometheus.yml', prometheusConfig(configs));
    else writeAtomic(folder, 'client.json', { servers, tls: tlsFilesIn('.', name) });
  }
  writeAtomicText(join(parent, 'backup'), 'backup.env', BACKUP_ENV, 0o600);
}

/**
 * Points each `runbook_url` at the manual that is installed with this program, because a relative
 * path leads nowhere from a copy of the rules. The container image has no manual.
 */
function withManualLinks(text: string): string {
  // In a clone the rules lie in the manual's folder, and in the package in dist/docs.
  const manual = ['./', '../../docs/']
    .map((path) => new URL(path, ALERT_RULES))
    .find((folder) => existsSync(new URL('operate/alerts.md', folder)));
  return text.replaceAll('runbook_url: docs/', (relative) =>
    manual === undefined ? relative : `runbook_url: ${manual.href}`,
  );
}

function prometheusConfig(configs: readonly ConfigInput[]): string {
  const targets = configs.map(({ metricsListen }) => metricsListen!);
  // On a loopback address, a server offers its metrics without TLS.
  const scheme = targets.every(isLoopback) ? 'http' : 'https';
  return `rule_files: [prometheus-rules.yml]
scrape_configs:
  - job_name: evenkeel
    scrape_interval: 10s
    scheme: ${scheme}
    tls_config: { ca_file: ca.crt, cert_file: prometheus.crt, key_file: prometheus.key }
    static_configs:
      - targets: ${JSON.stringify(targets)}
        # Name the cluster as you like, but differently from every other.
        labels: { cluster: "${configs[0]!.clusterId.slice(0, 8)}" }
`;
}
