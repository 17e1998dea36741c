import type { ProxyEnv } from 'node:http';

/**
 * Returns the `proxyEnv` option for an HTTP agent, or undefined if no proxy is set. It reads the
 * variables as curl and the AWS tools do. Node alone would ignore a proxy without a scheme, and not
 * match subdomains of a NO_PROXY entry.
 */
export function proxyEnv(): ProxyEnv | undefined {
  const [HTTP_PROXY, HTTPS_PROXY] = [proxyIn('HTTP_PROXY'), proxyIn('HTTPS_PROXY')];
  if (HTTP_PROXY === '' && HTTPS_PROXY === '') return undefined;
  const hosts = variable('NO_PROXY').match(/[^\s,]+/g) ?? [];
  const NO_PROXY = hosts.flatMap((host) => [host, `.${host}`]).join();
  return { HTTP_PROXY, HTTPS_PROXY, NO_PROXY };
}

function proxyIn(name: string): string {
  const given = variable(name);
  if (given === '') return '';
  const url = URL.parse(given.includes('://') ? given : `http://${given}`);
  if (url?.protocol === 'http:' || url?.protocol === 'https:') return url.href;
  // Don't quote the value: it may contain a password.
  throw new Error(`${name} is not the URL of an HTTP proxy; set it like http://proxy.example:3128`);
}

function variable(name: string): string {
  return process.env[name.toLowerCase()] || process.env[name] || '';
}
