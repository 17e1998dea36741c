import { type Grant, unlimitedGrant } from '../../core/access/grant.ts';
import { NO_RIGHTS, type Rights, rightsOf } from '../../core/access/rights.ts';
import type { EvenkeelError } from '../../core/error.ts';
import type { AccessState } from '../../core/registry/access-state.ts';
import { isConfiguredNameValid } from '../../core/registry/administrators.ts';
import type { RegistryUnit } from '../../core/registry/unit.ts';
import type { Topology } from '../../core/topology.ts';
import { refusal } from './refusals.ts';

type Registry = Pick<
  RegistryUnit,
  'access' | 'topology' | 'hadRights' | 'isRemoved' | 'confirmCurrent'
>;

/**
 * Resolves a caller's name to its rights on this server, from the grants in the cluster registry
 * and the administrators in the server's configuration.
 */
export class Authority {
  /** The administrators that this server's configuration names, including those that no longer count. */
  readonly administrators: readonly string[];
  readonly #registry: Registry;
  #isKnown: boolean;
  /** The state from which the caches below were built. */
  #cachedState: AccessState | null = null;
  #revokedNames = new Set<string>();
  #byName = new Map<string, Rights>();
  /**
   * Cache of rights, keyed by a token's own array of groups, so an entry is collected with its
   * token.
   */
  #byGroups = new WeakMap<readonly string[], Rights>();

  constructor(registry: Registry, administrators: readonly string[], hasTls: boolean) {
    this.administrators = administrators;
    this.#registry = registry;
    this.#isKnown = !hasTls && administrators.length === 0 && !registry.hadRights;
    this.#awaitCurrent();
  }

  get state(): AccessState {
    return this.#registry.access;
  }

  /** The cluster topology in this server's registry replica, as current as `state`. */
  get topology(): Topology | null {
    return this.#registry.topology;
  }

  /**
   * Whether this server's view of the grants is current enough to authorize calls. False in two
   * cases:
   * - After a start, until the registry's leader confirms that this replica is caught up. The
   *   server replays old grants, and may have missed a revocation.
   * - After the server is removed from the cluster while rights are enforced. It gets no more
   *   revocations, although leaders may still accept its requests.
   */
  get isKnown(): boolean {
    return this.#isKnown && !(this.state.isInForce && this.#registry.isRemoved);
  }

  /**
   * Resolves once `state` contains every change that any server has acknowledged. Rejects with
   * `rights_unknown` if the registry's leader is unreachable.
   */
  async catchUp(): Promise<void> {
    const isCurrent = await new Promise((resolve) => this.#registry.confirmCurrent(resolve));
    if (!isCurrent) throw rightsUnknown();
  }

  /**
   * Returns the rights granted to the name and to its token's `groups`, even if rights are not
   * enforced yet.
   */
  rightsOf(name: string, groups: readonly string[] = []): Rights {
    this.#refresh();
    if (groups.length === 0) return this.#byName.get(name) ?? NO_RIGHTS;
    if (!this.#byGroups.has(groups)) {
      const all = [name, ...groups].flatMap((one) => this.#byName.get(one)?.grants ?? []);
      this.#byGroups.set(groups, rightsOf(all, new Set(this.state.reserved)));
    }
    return this.#byGroups.get(groups)!;
  }

  isRevoked(name: string): boolean {
    this.#refresh();
    return this.#revokedNames.has(name);
  }

  /** The administrators that this server's configuration names, and that still count. */
  get configuredAdministrators(): string[] {
    return this.administrators.filter((name) => isConfiguredNameValid(this.state, name));
  }

  /**
   * The names that are administrators through a grant, as opposed to the server's configuration.
   */
  get grantedAdministrators(): string[] {
    return this.state.grants.filter(({ role }) => role === 'administrator').map(({ name }) => name);
  }

  #refresh(): void {
    const { state } = this;
    if (state === this.#cachedState) return;
    this.#cachedState = state;
    const reserved = new Set(state.reserved);
    const byName = Map.groupBy([...state.grants, ...this.#configuredGrants()], (one) => one.name);
    this.#byName = new Map([...byName].map(([holder, own]) => [holder, rightsOf(own, reserved)]));
    this.#byGroups = new WeakMap();
    this.#revokedNames = new Set(state.revokedNames);
  }

  #configuredGrants(): Grant[] {
    const granted = this.grantedAdministrators;
    return this.configuredAdministrators
      .filter((name) => !granted.includes(name))
      .map((name) => unlimitedGrant(name, 'administrator'));
  }

  /**
   * Retries until the registry's leader confirms that this replica is current. Without a leader
   * each attempt fails in the next event-loop iteration, so this does not spin.
   */
  #awaitCurrent(): void {
    if (this.#isKnown) return;
    this.#registry.confirmCurrent((isCurrent) => {
      this.#isKnown = isCurrent;
      this.#awaitCurrent();
    });
  }
}

export function rightsUnknown(): EvenkeelError {
  const text =
    "this server has not received the current grants from the registry's leader; ask another server";
  return refusal('rights_unknown', text);
}
