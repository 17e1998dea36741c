import { hostAndPort } from '../../client/connection/address.ts';
import { misuseOnError } from '../../tools/terminal/exit.ts';
import { readClientFile } from './client-file.ts';

/** `evenkeel up` listens here by default. */
const DEFAULT_SERVERS = ['127.0.0.1:7401', '127.0.0.1:7402', '127.0.0.1:7403'];

/**
 * Finds the servers to ask: those of the flag, else of EVENKEEL_SERVERS, else of the client file,
 * else `fallback`. An empty variable counts as none.
 */
export function addressesOf(
  { servers }: { readonly servers?: string },
  env: Readonly<Record<string, string | undefined>> = process.env,
  fallback: string[] = DEFAULT_SERVERS,
): string[] {
  if (servers !== undefined) return checked('--servers', servers.split(','));
  const { EVENKEEL_SERVERS: list = '', EVENKEEL_CLIENT: file = '' } = env;
  if (list !== '' && !isServerSetting(list)) return checked('EVENKEEL_SERVERS', list.split(','));
  if (file !== '') return checked(`EVENKEEL_CLIENT ${file}`, readClientFile(file).servers);
  return fallback;
}

/** `evenkeel server` takes its setting `servers` from the same variable, as a list of objects. */
function isServerSetting(text: string): boolean {
  return /^\s*\[\s*\{/.test(text);
}

function checked(source: string, texts: readonly string[]): string[] {
  return texts.map((text) => {
    const address = text.trim();
    misuseOnError(source, () => hostAndPort(address));
    return address;
  });
}
