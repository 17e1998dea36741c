import { EvenkeelError } from '../core/error.ts';
import type { Server } from '../core/server/server.ts';
import type { ServerRow } from '../system/config/servers.ts';
import { withReconnect } from '../system/net/reconnect.ts';
import type { AuditCalls } from './calls.ts';
import type { ServerKeys } from './signing/signatures.ts';
import type { AuditThread } from './thread/audit-thread.ts';

export interface RotationOptions {
  readonly core: Pick<Server, 'units' | 'changes'>;
  readonly thread: AuditThread;
  readonly calls: AuditCalls;
  /** All servers except this one. */
  readonly others: readonly ServerRow[];
}

/**
 * Switches all units' audit logs to the next signing key from the secret file, and returns its
 * generation. Calling it again completes an interrupted rotation. Throws before any change if a
 * server has different secrets, because that server could no longer sign.
 */
export async function rotateKeys(options: RotationOptions): Promise<number> {
  const { core, thread, calls, others } = options;
  const own = await thread.ask('keys', null);
  const { generation, changes } = await thread.ask('nextKeys', null);
  for (const server of others) await assertSame(own, server, calls);
  await Promise.all(
    changes.map(
      ({ unit, body }) =>
        new Promise<void>((resolve, reject) => {
          const done = (error: EvenkeelError | null) =>
            error === null ? resolve() : reject(error);
          core.changes.changeAuditKey(unit, body, done);
        }),
    ),
  );
  return generation;
}

async function assertSame(
  own: ServerKeys,
  { id, address }: ServerRow,
  calls: AuditCalls,
): Promise<void> {
  const other = await withReconnect(() => calls.keys(address)).catch((cause: unknown) => {
    const text = `server ${id} can't be asked whether it has the next secret: ${(cause as Error).message}`;
    throw new EvenkeelError('unavailable', text, { cause });
  });
  if (other.logKeys.join() === own.logKeys.join()) return;
  const differs =
    other.generations === own.generations
      ? "has a secret file whose lines differ from this server's"
      : `ends its secret file with line ${other.generations}, and this server with line ${own.generations}`;
  const text = `server ${id} ${differs}: all servers need the same lines, in the same order`;
  throw new EvenkeelError('other_secret', `other_secret: ${text}`);
}
