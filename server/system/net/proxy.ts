import type { ProxyEnv } from 'node:http';

/**
 * Gives the option `proxyEnv` of an HTTP agent, or undefined if the environment names no proxy. The
 * variables mean what they do to curl and AWS's tools, whereas Node by itself would ignore a proxy
 * without a scheme, and take a domain in NO_PROXY for a single host.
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
  // The value may hold a password.
  throw new Error(`${name} is not the URL of an HTTP proxy; set it like http://proxy.example:3128`);
}

function variable(name: string): string {
  return process.env[name.toLowerCase()] || process.env[name] || '';
}
