import { hostAndPort } from '../../client/connection/address.ts';
import { misuseOnError } from '../../tools/terminal/exit.ts';
import { readClientFile } from './client-file.ts';

/** The default addresses of `evenkeel up`. */
const DEFAULT_SERVERS = ['127.0.0.1:7401', '127.0.0.1:7402', '127.0.0.1:7403'];

/**
 * Returns the server addresses from the first of `--servers`, EVENKEEL_SERVERS, the file named by
 * EVENKEEL_CLIENT, and `fallback`. An empty variable counts as unset.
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

/**
 * Whether EVENKEEL_SERVERS holds a JSON list of objects. That is the `servers` setting of `evenkeel
 * server`, which shares the variable, and not a list of addresses.
 */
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
