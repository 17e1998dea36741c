interface Layout {
  readonly zones: readonly { name: string; city: string; leaderWeight: number }[];
  readonly servers: readonly { readonly zone: string }[];
}

/**
 * Describes in a sentence or two which failures a new cluster survives under its initial commit
 * rule, `survive zone`.
 */
export function survivalText({ zones, servers }: Layout): string {
  const cityOf = (zone: string) => zones.find(({ name }) => name === zone)!.city;
  const leavesMajority = (places: readonly string[]) =>
    places.every((place) => 2 * places.filter((other) => other === place).length < places.length);
  const cities = servers.map(({ zone }) => cityOf(zone));
  if (servers.length === 1) return 'If its only server is lost, only a backup is left.';
  const zone = leavesMajority(servers.map((server) => server.zone))
    ? 'It survives the loss of any one zone.'
    : 'It stops when its largest zone is lost. To survive that, it needs three zones, each with fewer than half of the servers.';
  if (new Set(cities).size === 1) return `${zone} The loss of its city leaves only a backup.`;
  const first = zones.find(({ leaderWeight }) => leaderWeight > 0)!.city;
  if (leavesMajority(cities)) {
    return `${zone} After 'evenkeel survive city' it also survives the loss of any one city.`;
  }
  return `${zone} If ${first} is lost, it stops until you run 'evenkeel promote' on a far server, and the last moments of writes may be lost; 'evenkeel survive city --arbiter' prevents that loss.`;
}
