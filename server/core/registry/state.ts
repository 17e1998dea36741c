import type { ServerId } from '../../../consensus/types.ts';
import { comparableName, isNumberText } from '../../../proto/currency.ts';
import { codedError, type EvenkeelError } from '../error.ts';
import { LAYOUT_REQUESTS_KEPT, LEDGERS_MAX } from '../limits.ts';
import { isSameSet } from '../placement/lists.ts';
import { type LayoutRevision, revised } from '../placement/revision.ts';
import {
  type LedgerDefinition,
  placementOf,
  type ServerSite,
  type SiteOf,
  sitesOf,
  slotOwners,
  type Topology,
  votersOfList,
} from '../topology.ts';
import type { AccessRequest } from './access-change.ts';
import {
  type AccessState,
  type AccessStep,
  applyAccess,
  closeArchiveRequests,
  closeLayoutRequest,
  closeRequestsFor,
  INITIAL_ACCESS,
} from './access-state.ts';
import { refusalByState } from './change-refusal.ts';
import { type ClusterChange, changedTopology } from './cluster-change.ts';
import { canonicalTopology, type RegistryEntry } from './entry.ts';
import { type FeedProgress, isBehind } from './feeds.ts';
import { type ClusterHorizon, horizonRefusal } from './horizon.ts';
import { isSameLedger } from './ledger-definition.ts';
import type { Predecessor } from './predecessor.ts';

/** The outcomes of a request to add a ledger. */
export const LedgerOutcome = {
  created: 1,
  /** The ledger already exists, with the requested definition. */
  exists: 2,
  /** A ledger with this number exists, with a different definition. */
  differs: 3,
  /** The cluster has the maximum number of ledgers. */
  full: 4,
  /** A ledger with another number has this name. */
  nameTaken: 5,
  /** The ledger existed without a currency code, and gets the requested one. */
  codeAdded: 6,
  /**
   * The ledger was not added, because some server is too old to read its currency code. Only a
   * leader of an earlier release sends this. The reason follows in the response, as JSON.
   */
  refused: 7,
} as const;

/**
 * The state machine of the cluster's metadata Raft group (registry): topology, access rights,
 * ledgers, the cut-off for archiving, and the progress of change feeds. Ledgers are only ever
 * added.
 */
export class RegistryState {
  /**
   * The topology, whose list of ledgers may be stale. The getter `topology` rebuilds that lazily.
   */
  #topology: Topology | null = null;
  #areLedgersStale = false;
  #slotOwners: Uint16Array | null = null;
  #ledgers = new Map<number, LedgerDefinition>();
  /**
   * The zone and city of each server. Removed servers stay, because they vote until their Raft
   * groups have dropped them.
   */
  readonly #sites = new Map<ServerId, ServerSite>();
  #access = INITIAL_ACCESS;
  #formers: readonly Predecessor[] = [];
  #horizon: ClusterHorizon | null = null;
  #feeds: readonly FeedProgress[] = [];
  /** The log index of the last entry that changed the servers or the commit rule. */
  #serversIndex = 0;
  /**
   * For each unit with a placement, the log index of the last entry that changed its servers,
   * voters or commit rule.
   */
  readonly #placedIndexes = new Map<number, number>();
  #layoutRequests: readonly string[] = [];
  #isSpreadDue = false;

  get access(): AccessState {
    return this.#access;
  }

  /**
   * The earlier clusters from whose surviving servers this one descends after disasters, oldest
   * first.
   */
  get formers(): readonly Predecessor[] {
    return this.#formers;
  }

  /**
   * The cut-off up to which all units are to archive and delete their transfers, or null if nothing
   * is archived.
   */
  get horizon(): ClusterHorizon | null {
    return this.#horizon;
  }

  /** The reported progress of change feeds. A feed is forgotten once archiving has overtaken it. */
  get feeds(): readonly FeedProgress[] {
    return this.#feeds;
  }

  /**
   * Returns the state and outcome that applying the request would give, or the recorded outcome if
   * it was applied. Changes nothing.
   */
  tryAccess(request: AccessRequest): AccessStep {
    return applyAccess(this.#access, request, (ledger) => this.#ledgers.has(ledger));
  }

  /** The cluster's topology, or null before the first entry is applied. */
  get topology(): Topology | null {
    if (this.#topology !== null && this.#areLedgersStale) {
      this.#areLedgersStale = false;
      // Ledger numbers are unique, so the result doesn't depend on insertion order.
      const ledgers = [...this.#ledgers.values()].toSorted((a, b) => a.ledger - b.ledger);
      this.#topology = { ...this.#topology, ledgers };
    }
    return this.#topology;
  }

  get slotOwners(): Uint16Array | null {
    return this.#slotOwners;
  }

  /** Returns a server's zone and city, also for a removed server. */
  readonly siteOf: SiteOf = (server) => this.#sites.get(server);

  /**
   * Returns the log index of the last entry that affects the unit's Raft members, or 0 if there is
   * none.
   */
  decisionIndex(unit: number): number {
    return this.#placedIndexes.get(unit) ?? this.#serversIndex;
  }

  /**
   * Whether the first placement is still due: the cluster was founded with more servers than
   * replicas per unit, and all units are still on all servers.
   */
  get isSpreadDue(): boolean {
    return this.#isSpreadDue;
  }

  hasMade(layoutRequest: string): boolean {
    return this.#layoutRequests.includes(layoutRequest);
  }

  #recordServers(topology: Topology, index: number): void {
    for (const { id } of topology.servers) this.#sites.set(id, sitesOf(topology)(id)!);
    this.#serversIndex = index;
  }

  #revise(before: Topology, revision: LayoutRevision, index: number): void {
    const topology = revised(before, revision);
    const { survives, keepers, placements } = topology.layout!;
    const hasNewRule = survives !== (before.layout?.survives ?? 'zone');
    const concernsAll = hasNewRule || !isSameSet(keepers, before.layout?.keepers ?? []);
    for (const { unit, servers } of concernsAll ? placements : (revision.placements ?? [])) {
      const old = placementOf(before, unit)?.servers ?? [];
      const isSame = isSameSet(servers, old) && isSameSet(votersOfList(servers), votersOfList(old));
      if (concernsAll || !isSame) this.#placedIndexes.set(unit, index);
    }
    if (hasNewRule) this.#serversIndex = index;
    if (placements.length > 0) this.#isSpreadDue = false;
    if (revision.request !== undefined)
      this.#layoutRequests = [...this.#layoutRequests, revision.request].slice(
        -LAYOUT_REQUESTS_KEPT,
      );
    this.#access = closeLayoutRequest(this.#access, revision.request);
    this.#topology = topology;
  }

  ledger(number: number): LedgerDefinition | undefined {
    return this.#ledgers.get(number);
  }

  /**
   * Returns the LedgerOutcome of adding this ledger, without adding it. Only `created` and
   * `codeAdded` would change the state.
   */
  outcomeOf(ledger: LedgerDefinition): number {
    const existing = this.#ledgers.get(ledger.ledger);
    if (existing !== undefined) {
      if (!isSameLedger(existing, ledger)) return LedgerOutcome.differs;
      const addsCode = existing.currencyCode === undefined && ledger.currencyCode !== undefined;
      return addsCode ? LedgerOutcome.codeAdded : LedgerOutcome.exists;
    }
    return this.#ledgers.size < LEDGERS_MAX ? LedgerOutcome.created : LedgerOutcome.full;
  }

  /**
   * Checks a new ledger's name for confusion. Returns the ledger with another number that has a
   * similar name, or whose number is the wanted name. Returns `wanted` itself if its name is
   * another number that no ledger has yet, and undefined if the name is fine.
   * Only the leader checks this, before it proposes. `apply` doesn't, because older releases
   * allowed more names, and an existing ledger must never disappear.
   */
  ledgerNamedLike(wanted: LedgerDefinition): LedgerDefinition | undefined {
    const { ledger, currency } = wanted;
    if (isNumberText(currency) && currency !== `${ledger}`) {
      return this.#ledgers.get(Number(currency)) ?? wanted;
    }
    const name = comparableName(currency);
    return this.topology?.ledgers.find(
      (existing) => existing.ledger !== ledger && comparableName(existing.currency) === name,
    );
  }

  /**
   * Applies a change of servers or zones. It has no effect if an earlier entry has made it invalid.
   */
  #change(topology: Topology, change: ClusterChange, index: number): number {
    if (refusalByState(topology, change) !== null) return LedgerOutcome.differs;
    this.#topology = changedTopology(topology, change);
    if (this.#topology.servers !== topology.servers) this.#recordServers(this.#topology, index);
    this.#access = closeRequestsFor(this.#access, change);
    return LedgerOutcome.created;
  }

  #archive(horizon: ClusterHorizon, { units }: Topology): number {
    if (horizonRefusal(horizon, this.#horizon, units) !== null) return LedgerOutcome.differs;
    this.#horizon = horizon;
    this.#feeds = this.#feeds.filter((mark) => !isBehind(mark, horizon));
    this.#access = closeArchiveRequests(this.#access, horizon.baseHash);
    return LedgerOutcome.created;
  }

  /**
   * Applies a log entry, and returns a LedgerOutcome. A second topology, proposed by a leader that
   * did not know of the first, changes nothing.
   */
  apply(entry: RegistryEntry, index: number): number {
    if ('topology' in entry) {
      if (this.#topology !== null) return LedgerOutcome.exists;
      this.#topology = entry.topology;
      if (entry.entry === 'topologyWithRights')
        this.#access = { ...INITIAL_ACCESS, isInForce: true };
      if (entry.entry === 'succession') {
        [this.#access, this.#formers] = [entry.access, entry.formers];
        [this.#horizon, this.#feeds] = [entry.horizon ?? null, entry.feeds ?? []];
      }
      this.#recordServers(entry.topology, index);
      this.#isSpreadDue =
        entry.topology.servers.length > (entry.topology.copies ?? Number.POSITIVE_INFINITY);
      this.#slotOwners = slotOwners(entry.topology.units, entry.topology.spareUnits);
      for (const ledger of entry.topology.ledgers) this.#ledgers.set(ledger.ledger, ledger);
      return LedgerOutcome.created;
    }
    if (this.#topology === null) throw new Error('the registry has an entry before its topology');
    if (entry.entry === 'cluster') return this.#change(this.#topology, entry.change, index);
    if (entry.entry === 'layout') {
      this.#revise(this.#topology, entry.revision, index);
      return LedgerOutcome.created;
    }
    if (entry.entry === 'access') {
      this.#access = this.tryAccess(entry.request).state;
      return LedgerOutcome.created;
    }
    if (entry.entry === 'horizon') return this.#archive(entry.horizon, this.#topology);
    if (entry.entry === 'feed') {
      this.#feeds = [...this.#feeds.filter(({ name }) => name !== entry.mark.name), entry.mark];
      return LedgerOutcome.created;
    }
    if (entry.entry === 'strictFourEyes') {
      this.#access = { ...this.#access, isStrict: true };
      return LedgerOutcome.created;
    }
    const outcome = this.outcomeOf(entry.ledger);
    if (outcome === LedgerOutcome.created || outcome === LedgerOutcome.codeAdded) {
      this.#ledgers.set(entry.ledger.ledger, entry.ledger);
      this.#areLedgersStale = true;
    }
    return outcome;
  }
}

/**
 * Throws `topology_differs` if a server's configuration contradicts the cluster's replicated
 * metadata. Servers and ledgers are added through its log, so only those that both know must agree.
 * The configured zones only seed a new cluster.
 */
export function checkConfigured(state: RegistryState, configured: Topology): void {
  const { topology } = state;
  if (topology === null) return;
  const config = canonicalTopology(configured);
  if (topology.units !== config.units) throw differs(`units ${topology.units}`, `${config.units}`);
  const [spare, configSpare] = [topology.spareUnits ?? 0, config.spareUnits ?? 0];
  if (spare !== configSpare) throw differs(`spareUnits ${spare}`, `${configSpare}`);
  for (const server of config.servers) {
    const existing = topology.servers.find(({ id }) => id === server.id);
    if (existing === undefined || existing.zone === server.zone) continue;
    throw differs(`server ${existing.id} in ${existing.zone}`, server.zone);
  }
  for (const ledger of config.ledgers) {
    const existing = state.ledger(ledger.ledger);
    if (existing === undefined || isSameLedger(existing, ledger)) continue;
    throw differs(`ledger ${JSON.stringify(existing)}`, JSON.stringify(ledger));
  }
}

/** Lists the ledgers that are in the configuration but not in the cluster's replicated metadata. */
export function missingLedgers(state: RegistryState, configured: Topology): LedgerDefinition[] {
  return configured.ledgers.filter(({ ledger }) => state.ledger(ledger) === undefined);
}

function differs(made: string, says: string): EvenkeelError {
  const text = `the cluster was made with ${made}, but this server's configuration says ${says}`;
  return codedError('topology_differs', text);
}
