import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { DAY_MS } from '../../../../proto/time.ts';
import type { LogLine } from '../../../core/log-line.ts';
import type { CertPair } from '../certificate.ts';
import type { TlsSettings } from '../credentials.ts';
import { issueCa, issueServer, type Validity } from '../issue.ts';
import { pemOf } from '../pem.ts';
import { ServerTls, type ServerTlsOptions } from '../server-tls.ts';

export const PAST: Validity = { fromMs: Date.now() - 2 * DAY_MS, untilMs: Date.now() - DAY_MS };
export const FUTURE: Validity = { fromMs: Date.now() + DAY_MS, untilMs: Date.now() + 2 * DAY_MS };

const quiet: LogLine = () => {};

/** A CA with a temporary folder for files. Server 1 is named `server-1`, and so on. */
export class TestPki {
  readonly folder = mkdtempSync(join(tmpdir(), 'evenkeel-tls-'));
  readonly ca = issueCa('test CA');
  readonly caFile = this.writeCas('ca', this.ca);

  writeCas(name: string, ...cas: readonly CertPair[]): string {
    const file = join(this.folder, `${name}.crt`);
    writeFileSync(file, cas.map(({ chain }) => chain[0].toString()).join(''));
    return file;
  }

  writePair(name: string, pair: CertPair): { certFile: string; keyFile: string } {
    const certFile = join(this.folder, `${name}.crt`);
    const keyFile = join(this.folder, `${name}.key`);
    writeFileSync(certFile, pemOf(pair).cert);
    writeFileSync(keyFile, pemOf(pair).key);
    return { certFile, keyFile };
  }

  /** Writes a new pair for a server, over the one before. */
  writeServer(id: number, ca = this.ca, validity?: Validity): TlsSettings {
    const pair = issueServer(ca, [`server-${id}`, 'localhost', '127.0.0.1'], validity);
    return { ...this.writePair(`server-${id}`, pair), caFile: this.caFile, plaintext: 'off' };
  }

  open(id: number, options: Partial<ServerTlsOptions> = {}): Promise<ServerTls> {
    const certName = `server-${id}`;
    return ServerTls.open({ ...this.writeServer(id), certName, log: quiet, ...options });
  }

  remove(): void {
    rmSync(this.folder, { recursive: true, force: true });
  }
}
