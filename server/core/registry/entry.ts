import { codedError } from '../error.ts';
import type { LayoutRevision } from '../placement/revision.ts';
import type { LedgerDefinition, Topology } from '../topology.ts';
import type { AccessRequest } from './access-change.ts';
import type { AccessState } from './access-state.ts';
import type { ClusterChange } from './cluster-change.ts';
import type { FeedProgress } from './feeds.ts';
import type { ClusterHorizon } from './horizon.ts';
import type { Predecessor } from './predecessor.ts';

/**
 * A command in the log of the cluster's metadata Raft group (registry). The first one has the
 * topology; later ones add ledgers, and change servers, rights and layout.
 */
export type RegistryEntry =
  | { readonly entry: 'topology'; readonly topology: Topology }
  /**
   * A first entry with access control enabled. It is a separate kind so that a release without
   * access control stops here, where it would ignore an unknown field.
   */
  | { readonly entry: 'topologyWithRights'; readonly topology: Topology }
  /**
   * The first entry of a cluster that a surviving server founded after a disaster. `formers` are
   * the clusters that it replaces, oldest first.
   */
  | {
      readonly entry: 'succession';
      readonly topology: Topology;
      readonly access: AccessState;
      readonly formers: readonly Predecessor[];
      readonly horizon?: ClusterHorizon;
      readonly feeds?: readonly FeedProgress[];
    }
  | { readonly entry: 'access'; readonly request: AccessRequest }
  /** From this entry on, four-eyes approval covers all grants and the layout (access-state.ts). */
  | { readonly entry: 'strictFourEyes' }
  | { readonly entry: 'layout'; readonly revision: LayoutRevision }
  /** Sets the time up to which all units archive and delete their transfers. */
  | { readonly entry: 'horizon'; readonly horizon: ClusterHorizon }
  | { readonly entry: 'feed'; readonly mark: FeedProgress }
  | { readonly entry: 'ledger'; readonly ledger: LedgerDefinition }
  /** Adds a ledger that has a currency code, or adds the code to an existing ledger. */
  | { readonly entry: 'currency'; readonly ledger: LedgerDefinition }
  | { readonly entry: 'cluster'; readonly change: ClusterChange };

/**
 * Wraps the first metadata entry of a cluster that keeps some nearly empty (spare) units for
 * growth. A release without that feature stops at this unknown kind, where it would ignore an
 * unknown field and look for accounts in the wrong units.
 */
interface WithSpareUnits {
  readonly entry: 'withSpareUnits';
  readonly first: RegistryEntry;
}

/**
 * Encodes a registry entry as JSON. Topologies, ledgers and changes of servers are canonical: only
 * known fields are written, in a fixed order.
 */
export function encodeRegistryEntry(entry: RegistryEntry): Uint8Array {
  const canonical = canonicalEntry(entry);
  const hasSpareUnits = 'topology' in canonical && (canonical.topology.spareUnits ?? 0) > 0;
  const stored: RegistryEntry | WithSpareUnits = hasSpareUnits
    ? { entry: 'withSpareUnits', first: canonical }
    : canonical;
  return new TextEncoder().encode(JSON.stringify(stored));
}

function canonicalEntry(entry: RegistryEntry): RegistryEntry {
  switch (entry.entry) {
    case 'topology':
    case 'topologyWithRights':
      return { entry: entry.entry, topology: canonicalTopology(entry.topology) };
    case 'succession':
    case 'access':
    case 'strictFourEyes':
    case 'layout':
    case 'horizon':
    case 'feed':
      return entry;
    case 'ledger':
    case 'currency':
      return { entry: entry.entry, ledger: canonicalLedger(entry.ledger) };
    case 'cluster':
      return { entry: 'cluster', change: canonicalChange(entry.change) };
  }
}

function canonicalChange(change: ClusterChange): ClusterChange {
  if (change.change === 'addServer') {
    const { id, zone, address, peerAddress, certName } = change.server;
    return {
      change: 'addServer',
      server: {
        id,
        zone,
        address: address!,
        peerAddress: peerAddress!,
        ...(certName !== undefined && { certName }),
      },
    };
  }
  if (change.change === 'removeServers') return { change: 'removeServers', ids: [...change.ids] };
  if (change.change === 'setAddress') {
    const { id, address, peerAddress, formerPeerAddress } = change;
    return { change: 'setAddress', id, address, peerAddress, formerPeerAddress };
  }
  return { change: change.change, zone: change.zone };
}

const KNOWN: readonly string[] = [
  'topology',
  'topologyWithRights',
  'succession',
  'ledger',
  'currency',
  'cluster',
  'access',
  'strictFourEyes',
  'layout',
  'horizon',
  'feed',
];

/**
 * Decodes a registry entry. Throws `registry_entry_unknown` for a kind that this release doesn't
 * know, because skipping it would make this replica diverge.
 */
export function decodeRegistryEntry(payload: Uint8Array): RegistryEntry {
  const stored = JSON.parse(new TextDecoder().decode(payload)) as RegistryEntry | WithSpareUnits;
  const decoded = stored.entry === 'withSpareUnits' ? stored.first : stored;
  if (KNOWN.includes(decoded.entry)) return decoded;
  const text = "the registry's log was written by another release; run that release";
  throw codedError('registry_entry_unknown', text);
}

export function canonicalTopology(topology: Topology): Topology {
  const { zones, servers, ledgers, units, spareUnits = 0, copies } = topology;
  return {
    zones: zones.map(({ name, city, leaderWeight }) => ({ name, city, leaderWeight })),
    servers: servers.map(({ id, zone }) => ({ id, zone })),
    ledgers: ledgers.map(canonicalLedger),
    units,
    ...(spareUnits > 0 && { spareUnits }),
    ...(copies !== undefined && { copies }),
  };
}

function canonicalLedger({
  ledger,
  currency,
  scale,
  currencyCode,
}: LedgerDefinition): LedgerDefinition {
  return { ledger, currency, scale, ...(currencyCode !== undefined && { currencyCode }) };
}
