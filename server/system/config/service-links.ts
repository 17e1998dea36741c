export type EnvVars = Readonly<Record<string, string | undefined>>;

const HOST_SUFFIX = '_SERVICE_HOST';
/**
 * The suffixes that Kubernetes appends to a Service's name in its environment variables, except
 * `_PORT`.
 */
const SUFFIX = /^_(SERVICE_(HOST|PORT(_\w+)?)|PORT_\d+_(TCP|UDP|SCTP)(_(PROTO|PORT|ADDR))?)$/;
const PORT_URL = /^(tcp|udp|sctp):\/\//;

/**
 * Removes the variables that Kubernetes sets for each Service in the namespace. Those of a Service
 * named evenkeel or evenkeel-something would look like settings.
 */
export function withoutServiceLinks(env: EnvVars): EnvVars {
  const services = Object.keys(env)
    .filter((name) => name.endsWith(HOST_SUFFIX))
    .map((name) => name.slice(0, -HOST_SUFFIX.length));
  return Object.fromEntries(
    Object.entries(env).filter(
      ([name, value = '']) => !services.some((service) => isLinkTo(service, name, value)),
    ),
  );
}

function isLinkTo(service: string, name: string, value: string): boolean {
  // Only the value distinguishes the setting EVENKEEL_CONTROL_PORT from the Service
  // evenkeel-control.
  if (name === `${service}_PORT`) return PORT_URL.test(value);
  return name.startsWith(service) && SUFFIX.test(name.slice(service.length));
}
