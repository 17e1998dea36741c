import { once } from 'node:events';
import type { IncomingMessage } from 'node:http';
import { Agent, get } from 'node:https';
import { proxyEnv } from '../../system/net/proxy.ts';
import { readUpTo } from '../../system/net/read-up-to.ts';
import { loadSmallFile, normalizeText } from '../../system/text/text-file.ts';
import { TrustedCas } from '../../system/tls/authorities.ts';
import { readCertificates } from '../../system/tls/pem.ts';
import { KEYS_BYTES_MAX, KEYS_FETCH_TIMEOUT_MS } from './limits.ts';

/** A file or URL from which an identity provider's JWK set is read. */
export interface KeySource {
  /** The setting and its value, for messages, such as `tokenKeysFile keys.json`. */
  readonly name: string;
  readonly isRemote: boolean;
  read(signal: AbortSignal): Promise<string>;
}

export function keyFile(file: string): KeySource {
  return {
    name: `tokenKeysFile ${file}`,
    isRemote: false,
    read: async () => normalizeText(await loadSmallFile(file)).toString(),
  };
}

/**
 * Returns a source that fetches a JWK set over HTTPS, trusting the CAs in `caFile` (reread for each
 * fetch), or else Node's default CAs.
 */
export function keyUrl(url: string, caFile?: string): KeySource {
  const read = async (closed: AbortSignal): Promise<string> => {
    const ca = caFile === undefined ? undefined : await readCertificates(caFile);
    const timeout = AbortSignal.timeout(KEYS_FETCH_TIMEOUT_MS);
    const signal = AbortSignal.any([closed, timeout]);
    const request = get(url, {
      // A request that waits for a proxy's tunnel ignores the signal, hence the agent's timeout.
      agent: new Agent({ proxyEnv: proxyEnv(), timeout: KEYS_FETCH_TIMEOUT_MS }),
      ...(ca && { ca: new TrustedCas(ca).pems }),
      // NODE_TLS_REJECT_UNAUTHORIZED must not let a man in the middle choose the keys.
      rejectUnauthorized: true,
      headers: { accept: 'application/jwk-set+json, application/json', 'user-agent': 'evenkeel' },
      signal,
    });
    // An error after the headers ends the response too, and is reported there.
    request.on('error', () => {});
    try {
      const [response] = (await once(request, 'response', { signal })) as [IncomingMessage];
      if (response.statusCode === 200) return await textOf(response);
      const moved = response.headers.location === undefined ? '' : ', and no redirect is followed';
      throw new Error(`the answer is HTTP ${response.statusCode}${moved}`);
    } catch (cause) {
      if (!timeout.aborted) throw cause;
      throw new Error(`no complete response within ${KEYS_FETCH_TIMEOUT_MS / 1_000} s`, { cause });
    } finally {
      request.destroy();
    }
  };
  return { name: `tokenKeysUrl ${url}`, isRemote: true, read };
}

async function textOf(response: IncomingMessage): Promise<string> {
  const bytes = await readUpTo(response, KEYS_BYTES_MAX);
  if (bytes === null) throw new Error(`it has more than ${KEYS_BYTES_MAX} bytes`);
  return normalizeText(bytes).toString();
}
