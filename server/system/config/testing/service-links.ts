export interface ServicePort {
  readonly name?: string;
  readonly port: number;
  readonly protocol: string;
}

/** Returns the variables that a kubelet adds to a container for one Service. */
export function serviceLinks(
  service: string,
  clusterIp: string,
  ports: readonly ServicePort[],
): Record<string, string> {
  const upper = (name: string) => name.toUpperCase().replaceAll('-', '_');
  const host = clusterIp.includes(':') ? `[${clusterIp}]` : clusterIp;
  const urlOf = ({ protocol, port }: ServicePort) => `${protocol.toLowerCase()}://${host}:${port}`;
  const prefix = upper(service);
  const links = {
    [`${prefix}_SERVICE_HOST`]: clusterIp,
    [`${prefix}_SERVICE_PORT`]: `${ports[0]!.port}`,
    [`${prefix}_PORT`]: urlOf(ports[0]!),
  };
  for (const one of ports) {
    if (one.name !== undefined) links[`${prefix}_SERVICE_PORT_${upper(one.name)}`] = `${one.port}`;
    const name = `${prefix}_PORT_${one.port}_${one.protocol}`;
    links[name] = urlOf(one);
    links[`${name}_PROTO`] = one.protocol.toLowerCase();
    links[`${name}_PORT`] = `${one.port}`;
    links[`${name}_ADDR`] = clusterIp;
  }
  return links;
}
