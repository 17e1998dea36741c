// The registry's record of administrators. A server's configuration names some, but configuration files
// drift apart and come back from old copies, so the registry decides which of those names still count.
import type { AccessState } from './access-state.ts';

/** The administrators that one server's configuration names. */
export interface ConfiguredAdministrators {
  readonly server: number;
  readonly names: readonly string[];
}

/**
 * Whether a name in a server's configuration counts as an administrator. It does not once it is revoked.
 * A name that some server's configuration has dropped counts only while most servers still list it, so
 * that one outdated file neither removes an administrator nor brings one back.
 */
export function isConfiguredNameValid(state: AccessState, name: string): boolean {
  const {
    revokedNames = [],
    revokedAdministrators = [],
    removedFromConfig = [],
    administratorsByServer: configured = [],
  } = state;
  if (revokedNames.includes(name) || revokedAdministrators.includes(name)) return false;
  const listing = configured.filter(({ names }) => names.includes(name));
  return !removedFromConfig.includes(name) || 2 * listing.length > configured.length;
}

/** Returns every administrator: by a grant, or by the configuration that some server has reported. */
export function administratorsIn(state: AccessState): Set<string> {
  const granted = state.grants.filter(({ role }) => role === 'administrator');
  const configured = (state.administratorsByServer ?? []).flatMap(({ names }) => names);
  return new Set([
    ...granted.map(({ name }) => name),
    ...configured.filter((name) => isConfiguredNameValid(state, name)),
  ]);
}

/** Records one server's configured administrators, and forgets the servers that are not `members`. */
export function withConfigured(
  state: AccessState,
  { server, names }: ConfiguredAdministrators,
  members: readonly number[],
): AccessState {
  const { administratorsByServer: before = [], removedFromConfig = [] } = state;
  const others = before.filter((one) => one.server !== server && members.includes(one.server));
  const previous = before.find((one) => one.server === server)?.names ?? [];
  return {
    ...state,
    administratorsByServer: [...others, { server, names }].sort((a, b) => a.server - b.server),
    removedFromConfig: [
      ...new Set([...removedFromConfig, ...previous.filter((name) => !names.includes(name))]),
    ],
  };
}
