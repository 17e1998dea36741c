import { type Grant, unlimitedGrant } from '../../core/access/grant.ts';
import { NO_RIGHTS, type Rights, rightsOf } from '../../core/access/rights.ts';
import type { EvenkeelError } from '../../core/error.ts';
import type { AccessState } from '../../core/registry/access-state.ts';
import type { RegistryUnit } from '../../core/registry/unit.ts';
import type { Topology } from '../../core/topology.ts';
import { refusal } from './refusals.ts';

type Registry = Pick<
  RegistryUnit,
  'access' | 'topology' | 'hadRights' | 'isRemoved' | 'confirmCurrent'
>;

/** Says what each name may do on this server: by the registry, and by its own configuration. */
export class Authority {
  readonly administrators: readonly string[];
  readonly #registry: Registry;
  #isKnown: boolean;
  #grants: readonly Grant[] | null = null;
  #reserved: AccessState['reserved'];
  #byName = new Map<string, Rights>();
  /** Each token has its own list of groups, so an entry goes with its token. */
  #byGroups = new WeakMap<readonly string[], Rights>();

  constructor(registry: Registry, administrators: readonly string[], hasTls: boolean) {
    this.administrators = administrators;
    this.#registry = registry;
    this.#isKnown = !hasTls && administrators.length === 0 && !registry.hadRights;
    this.#learn();
  }

  get state(): AccessState {
    return this.#registry.access;
  }

  /** This is as current as `state`. */
  get topology(): Topology | null {
    return this.#registry.topology;
  }

  /**
   * A server that starts goes through all rights that there ever were, and may have missed a
   * revoke. It must give no role to anybody before the registry's leader has said that it is level.
   * One that was removed misses every further revoke, though leaders may still take its requests.
   */
  get isKnown(): boolean {
    return this.#isKnown && !(this.state.isInForce && this.#registry.isRemoved);
  }

  /** Resolves once `state` has every change that was answered before, on whichever server. */
  async catchUp(): Promise<void> {
    const isCurrent = await new Promise((resolve) => this.#registry.confirmCurrent(resolve));
    if (!isCurrent) throw rightsUnknown();
  }

  /** Gives what is granted, whether or not rights are in force. `groups` are those of the name's token. */
  rightsOf(name: string, groups: readonly string[] = []): Rights {
    const { grants, reserved } = this.state;
    if (grants !== this.#grants || reserved !== this.#reserved) {
      [this.#grants, this.#reserved] = [grants, reserved];
      const ledgers = new Set(reserved);
      const byName = Map.groupBy([...grants, ...this.#configuredGrants()], (one) => one.name);
      this.#byName = new Map([...byName].map(([holder, own]) => [holder, rightsOf(own, ledgers)]));
      this.#byGroups = new WeakMap();
    }
    if (groups.length === 0) return this.#byName.get(name) ?? NO_RIGHTS;
    if (!this.#byGroups.has(groups)) {
      const all = [name, ...groups].flatMap((one) => this.#byName.get(one)?.grants ?? []);
      this.#byGroups.set(groups, rightsOf(all, new Set(reserved)));
    }
    return this.#byGroups.get(groups)!;
  }

  /** Lists the names that are administrators by a grant. */
  get grantedAdministrators(): string[] {
    return this.state.grants.filter(({ role }) => role === 'administrator').map(({ name }) => name);
  }

  #configuredGrants(): Grant[] {
    const granted = this.grantedAdministrators;
    return this.administrators
      .filter((name) => !granted.includes(name))
      .map((name) => unlimitedGrant(name, 'administrator'));
  }

  /** A replica without a leader answers in its next turn, so this asks once a turn until it has one. */
  #learn(): void {
    if (this.#isKnown) return;
    this.#registry.confirmCurrent((isCurrent) => {
      this.#isKnown = isCurrent;
      this.#learn();
    });
  }
}

export function rightsUnknown(): EvenkeelError {
  const text =
    "this server has not received the current grants from the registry's leader; ask another server";
  return refusal('rights_unknown', text);
}
