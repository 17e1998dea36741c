import type { ServerId } from '../../../consensus/types.ts';
import { EvenkeelError } from '../error.ts';
import { LAYOUT_REQUESTS_KEPT, LEDGERS_MAX } from '../limits.ts';
import { isSameSet } from '../placement/lists.ts';
import { type Revision, revised } from '../placement/revision.ts';
import {
  type LedgerDefinition,
  placementOf,
  type Site,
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
  UNTOUCHED,
} from './access-state.ts';
import { refusalByState } from './change-refusal.ts';
import { type ClusterChange, changedTopology } from './cluster-change.ts';
import { plainTopology, type RegistryEntry } from './entry.ts';
import { type FeedMark, isBehind } from './feeds.ts';
import type { Former } from './former.ts';
import { type ClusterHorizon, horizonRefusal } from './horizon.ts';
import { comparableName, isNumberText, isSameLedger } from './ledger-definition.ts';

/** Possible outcomes when a ledger is to be added. */
export const LedgerOutcome = {
  created: 1,
  /** The ledger was there already, as requested. */
  exists: 2,
  /** The number belongs to a ledger with another definition. */
  differs: 3,
  /** There are as many ledgers as there may be. */
  full: 4,
  /** A ledger with another number has this name. */
  nameTaken: 5,
  /** The ledger was there without a currency code, and gets the one that is asked for. */
  codeAdded: 6,
  /** A server may be unable to read a currency code. The refusal follows as JSON. */
  refused: 7,
} as const;

/**
 * Holds what the registry's log adds up to: the cluster with its changes, its rights, and its
 * ledgers, which are only ever added.
 */
export class RegistryState {
  /** The list of ledgers in here may be out of date; it is rebuilt when somebody asks. */
  #topology: Topology | null = null;
  #areLedgersStale = false;
  #slotOwners: Uint16Array | null = null;
  #ledgers = new Map<number, LedgerDefinition>();
  /** Removed servers stay in this map, because they vote until their groups have let them go. */
  readonly #sites = new Map<ServerId, Site>();
  #access = UNTOUCHED;
  #formers: readonly Former[] = [];
  #horizon: ClusterHorizon | null = null;
  #feeds: readonly FeedMark[] = [];
  /** The last entry that changed the servers, or the commit rule, has this index. */
  #serversIndex = 0;
  /** Each placed unit has the index of the last entry that changed who is to hold it, and how. */
  readonly #placedIndexes = new Map<number, number>();
  #layoutRequests: readonly string[] = [];
  #isSpreadDue = false;

  get access(): AccessState {
    return this.#access;
  }

  /** The clusters that this one has succeeded, oldest first. */
  get formers(): readonly Former[] {
    return this.#formers;
  }

  /** All units are to adopt this horizon; null if nothing is archived. */
  get horizon(): ClusterHorizon | null {
    return this.#horizon;
  }

  /** Feeds that a horizon has passed are forgotten. */
  get feeds(): readonly FeedMark[] {
    return this.#feeds;
  }

  /** Tells what `apply` would make of the request, or has made of it. Nothing changes. */
  tryAccess(request: AccessRequest): AccessStep {
    return applyAccess(this.#access, request, (ledger) => this.#ledgers.has(ledger));
  }

  /** This is null before the first entry. */
  get topology(): Topology | null {
    if (this.#topology !== null && this.#areLedgersStale) {
      this.#areLedgersStale = false;
      // Numbers are unique, so the order of insertion decides nothing.
      const ledgers = [...this.#ledgers.values()].toSorted((a, b) => a.ledger - b.ledger);
      this.#topology = { ...this.#topology, ledgers };
    }
    return this.#topology;
  }

  get slotOwners(): Uint16Array | null {
    return this.#slotOwners;
  }

  /** The server may be a former member. */
  readonly siteOf: SiteOf = (server) => this.#sites.get(server);

  /** The index of the last entry that bears on the unit's members; 0 if there is none. */
  decisionIndex(unit: number): number {
    return this.#placedIndexes.get(unit) ?? this.#serversIndex;
  }

  /** True while a cluster that was founded with more servers than copies has all units on all. */
  get isSpreadDue(): boolean {
    return this.#isSpreadDue;
  }

  hasMade(layoutRequest: string): boolean {
    return this.#layoutRequests.includes(layoutRequest);
  }

  #noteServers(topology: Topology, index: number): void {
    for (const { id } of topology.servers) this.#sites.set(id, sitesOf(topology)(id)!);
    this.#serversIndex = index;
  }

  #revise(before: Topology, revision: Revision, index: number): void {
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

  /** The outcome that `apply` would give. Only `created` and `codeAdded` change the state. */
  outcomeOf(ledger: LedgerDefinition): number {
    const known = this.#ledgers.get(ledger.ledger);
    if (known !== undefined) {
      if (!isSameLedger(known, ledger)) return LedgerOutcome.differs;
      const addsCode = known.currencyCode === undefined && ledger.currencyCode !== undefined;
      return addsCode ? LedgerOutcome.codeAdded : LedgerOutcome.exists;
    }
    return this.#ledgers.size < LEDGERS_MAX ? LedgerOutcome.created : LedgerOutcome.full;
  }

  /**
   * The ledger with another number that has this name, or that the name would be taken for. Only a
   * leader asks this, before it proposes. `apply` accepts whatever the log holds, because older
   * releases allowed more names, and an existing ledger must never disappear.
   */
  ledgerNamedLike(asked: LedgerDefinition): LedgerDefinition | undefined {
    const { ledger, currency } = asked;
    if (isNumberText(currency) && currency !== `${ledger}`) {
      return this.#ledgers.get(Number(currency)) ?? asked;
    }
    const name = comparableName(currency);
    return this.topology?.ledgers.find(
      (known) => known.ledger !== ledger && comparableName(known.currency) === name,
    );
  }

  /** A change that an earlier one has ruled out does nothing. */
  #change(topology: Topology, change: ClusterChange, index: number): number {
    if (refusalByState(topology, change) !== null) return LedgerOutcome.differs;
    this.#topology = changedTopology(topology, change);
    if (this.#topology.servers !== topology.servers) this.#noteServers(this.#topology, index);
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

  /** A second topology, proposed by a leader that did not know of the first, changes nothing. */
  apply(entry: RegistryEntry, index: number): number {
    if ('topology' in entry) {
      if (this.#topology !== null) return LedgerOutcome.exists;
      this.#topology = entry.topology;
      if (entry.entry === 'topologyWithRights') this.#access = { ...UNTOUCHED, isInForce: true };
      if (entry.entry === 'succession') {
        [this.#access, this.#formers] = [entry.access, entry.formers];
        [this.#horizon, this.#feeds] = [entry.horizon ?? null, entry.feeds ?? []];
      }
      this.#noteServers(entry.topology, index);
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
 * Throws `topology_differs` if a server is configured for another cluster than the registry holds.
 * Servers and ledgers come and go through the registry's log, so only those that both know must
 * agree. The configured zones only seed a new cluster.
 */
export function checkConfigured(state: RegistryState, configured: Topology): void {
  const { topology } = state;
  if (topology === null) return;
  const told = plainTopology(configured);
  if (topology.units !== told.units) throw differs(`units ${topology.units}`, `${told.units}`);
  const [spare, toldSpare] = [topology.spareUnits ?? 0, told.spareUnits ?? 0];
  if (spare !== toldSpare) throw differs(`spareUnits ${spare}`, `${toldSpare}`);
  for (const server of told.servers) {
    const known = topology.servers.find(({ id }) => id === server.id);
    if (known === undefined || known.zone === server.zone) continue;
    throw differs(`server ${known.id} in ${known.zone}`, server.zone);
  }
  for (const ledger of told.ledgers) {
    const known = state.ledger(ledger.ledger);
    if (known === undefined || isSameLedger(known, ledger)) continue;
    throw differs(`ledger ${JSON.stringify(known)}`, JSON.stringify(ledger));
  }
}

/** Lists the ledgers that are configured, but that nobody has added. */
export function missingLedgers(state: RegistryState, configured: Topology): LedgerDefinition[] {
  return configured.ledgers.filter(({ ledger }) => state.ledger(ledger) === undefined);
}

function differs(made: string, says: string): EvenkeelError {
  return new EvenkeelError(
    'topology_differs',
    `topology_differs: the cluster was made with ${made}, but this server's configuration says ${says}`,
  );
}
