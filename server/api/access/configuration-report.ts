import { randomUUID } from 'node:crypto';
import { RuleVersion } from '../../../ledger/layout.ts';
import { currentTimeMs } from '../../core/server/cluster-time.ts';
import type { Server } from '../../core/server/server.ts';
import type { Authority } from './authority.ts';

/** Interval at which a server checks that the registry has its configured administrators. */
const CHECK_MS = 500;

/**
 * Keeps the registry's record of this server's configured administrators current, so that every server
 * knows them, and notices when one is dropped.
 */
export class ConfigurationReport {
  readonly #core: Pick<Server, 'changes' | 'version' | 'time'>;
  readonly #authority: Authority;
  readonly #server: number;
  readonly #timer = setInterval(() => void this.send(), CHECK_MS).unref();
  #sending: Promise<void> | null = null;

  constructor(
    core: Pick<Server, 'changes' | 'version' | 'time'>,
    authority: Authority,
    server: number,
  ) {
    this.#core = core;
    this.#authority = authority;
    this.#server = server;
  }

  /** Updates the record if it is outdated. It never rejects, because the timer tries again. */
  send(): Promise<void> {
    this.#sending ??= this.#update()
      .catch(() => {})
      .finally(() => {
        this.#sending = null;
      });
    return this.#sending;
  }

  close(): void {
    clearInterval(this.#timer);
  }

  async #update(): Promise<void> {
    const [core, server] = [this.#core, this.#server];
    const { state, topology, isKnown, administrators: names } = this.#authority;
    const members = topology?.servers.map(({ id }) => id) ?? [];
    if (!isKnown || !state.isInForce || !members.includes(server)) return;
    const { administratorsByServer: configured = [] } = state;
    const recorded = configured.find((one) => one.server === server)?.names;
    const hasFormerServer = configured.some((one) => !members.includes(one.server));
    if (recorded?.join() === names.join() && !hasFormerServer) return;
    if (!core.version.supports(RuleVersion.accessControls)) return;
    const change = { change: 'reportAdministrators', server, names, members } as const;
    const request = {
      id: randomUUID(),
      by: `server:${server}`,
      atMs: currentTimeMs(core.time),
      change,
    };
    await new Promise((resolve) => core.changes.changeAccess(request, resolve));
    await this.#authority.catchUp();
  }
}
