import { createServer, type Socket } from 'node:net';
import { z } from 'zod';
import { EvenkeelError } from '../../core/error.ts';
import { linkRulesSchema } from '../../system/config/schema.ts';
import type { LinkRule } from '../../system/net/emulation.ts';
import { shortLine } from '../../system/text/plain-text.ts';
import type { PeerStats } from '../peers/links.ts';

/** Maximum length of a command line. A longer one closes the connection. */
const LINE_BYTES_MAX = 256 << 10;
const CONNECTIONS_MAX = 16;
/** Length to which an error message is truncated, because it may quote the input. */
const ERROR_CHARS_MAX = 2_000;
/**
 * The control socket listens only on loopback, because anybody who can connect can partition the
 * emulated network.
 */
const HOST = '127.0.0.1';

const commandSchema = z.discriminatedUnion('command', [
  z.strictObject({ command: z.literal('ping') }),
  z.strictObject({ command: z.literal('status') }),
  /** `setLinks` replaces all rules of the emulated network. */
  z.strictObject({ command: z.literal('setLinks'), rules: linkRulesSchema }),
  /** `resetLinks` restores the emulated network's rules from the configuration. */
  z.strictObject({ command: z.literal('resetLinks') }),
  /** `advanceClock` moves the server's clock forward, either by `seconds` or `to` a time. */
  z.strictObject({
    command: z.literal('advanceClock'),
    seconds: z.number().min(0).exactOptional(),
    to: z.iso.datetime({ offset: true }).exactOptional(),
  }),
]);

export type ControlCommand = z.infer<typeof commandSchema>;
export type ControlReply =
  | { readonly ok: true; readonly status?: unknown; readonly time?: string }
  | { readonly ok: false; readonly error: string };

/** The response to the control socket's `status` command. */
export interface ControlStatus {
  readonly links: readonly LinkRule[];
  readonly peers: readonly PeerStats[];
  readonly work: ServerWork;
}

/** Counters of a server's work since it started, for measuring its costs. */
export interface ServerWork {
  readonly turns: number;
  readonly flushes: number;
  readonly commits: number;
  readonly committedBytes: number;
  /** The local replica's state for each unit, at index `unit - 1`. */
  readonly units: readonly { readonly leads: boolean; readonly commitIndex: number }[];
}

export interface ControlHooks {
  /**
   * Replaces the emulated network's rules, and returns the problems found in them. If there are
   * any, it must change nothing.
   */
  setLinks(rules: readonly LinkRule[]): readonly string[];
  resetLinks(): void;
  status(): unknown;
  /** Moves the server's clock forward, and resolves to the new time in ISO 8601. */
  advanceClock(command: { readonly seconds?: number; readonly to?: string }): Promise<string>;
}

/**
 * Opens the control socket that drills and tests use: JSON lines on loopback, answered in order. It
 * exists only if `drill` is configured.
 * A line that isn't JSON gets an error and closes the connection. That keeps web pages out: they
 * can choose an HTTP request's body, but its headers come first.
 */
export async function startControl(port: number, hooks: ControlHooks): Promise<{ close(): void }> {
  const sockets = new Set<Socket>();
  const server = createServer({ allowHalfOpen: true }, (socket) => {
    sockets.add(socket);
    socket.on('close', () => sockets.delete(socket));
    socket.on('error', () => socket.destroy());
    serve(socket, hooks);
  });
  server.maxConnections = CONNECTIONS_MAX;
  await new Promise<void>((resolve, reject) => {
    server.once('error', (cause: NodeJS.ErrnoException) => {
      const message = `can't listen on ${HOST}:${port} for control: ${cause.message}`;
      reject(new EvenkeelError('port_in_use', message, { cause }));
    });
    server.listen(port, HOST, resolve);
  });
  return {
    close: () => {
      server.close();
      for (const socket of sockets) socket.destroy();
    },
  };
}

function serve(socket: Socket, hooks: ControlHooks): void {
  let queue = Promise.resolve();
  const enqueue = (step: () => unknown) => {
    queue = queue.then(async () => {
      if (!socket.writableEnded) await step();
    });
  };
  const fail = (error: string) => enqueue(() => socket.end(lineOf({ ok: false, error })));
  // A client that has half-closed the connection, as `nc` does, still gets its responses.
  socket.on('end', () => enqueue(() => socket.end()));
  readLines(socket, fail, (line) => {
    let value: unknown;
    try {
      value = JSON.parse(line);
    } catch {
      fail('not a line of JSON');
      return;
    }
    enqueue(async () => socket.write(lineOf(await execute(value, hooks))));
  });
}

async function execute(value: unknown, hooks: ControlHooks): Promise<ControlReply> {
  const parsed = commandSchema.safeParse(value);
  if (!parsed.success) return { ok: false, error: z.prettifyError(parsed.error) };
  const command = parsed.data;
  try {
    switch (command.command) {
      case 'ping':
        return { ok: true };
      case 'status':
        return { ok: true, status: hooks.status() };
      case 'setLinks': {
        const problems = hooks.setLinks(command.rules);
        return problems.length === 0 ? { ok: true } : { ok: false, error: problems.join('; ') };
      }
      case 'resetLinks':
        hooks.resetLinks();
        return { ok: true };
      case 'advanceClock':
        return { ok: true, time: await hooks.advanceClock(command) };
    }
  } catch (error) {
    return { ok: false, error: error instanceof Error ? error.message : String(error) };
  }
}

function lineOf(reply: ControlReply): string {
  if (reply.ok) return `${JSON.stringify(reply)}\n`;
  const error = shortLine(reply.error.replaceAll('\n', ' '), ERROR_CHARS_MAX);
  return `${JSON.stringify({ ...reply, error })}\n`;
}

/**
 * Calls `onLine` for each complete line until the connection ends, and `onTooLong` for a line above
 * LINE_BYTES_MAX.
 */
function readLines(
  socket: Socket,
  onTooLong: (error: string) => void,
  onLine: (line: string) => void,
): void {
  let rest = '';
  socket.setEncoding('utf8');
  socket.on('data', (chunk: string) => {
    const lines = (rest + chunk).split('\n');
    rest = lines.pop()!;
    for (const line of lines) {
      if (socket.writableEnded) return;
      onLine(line);
    }
    if (rest.length > LINE_BYTES_MAX && !socket.writableEnded) {
      onTooLong(`a line of more than ${LINE_BYTES_MAX} bytes`);
      rest = '';
    }
    if (socket.writableEnded) rest = '';
  });
}
