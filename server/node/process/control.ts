import { createServer, type Socket } from 'node:net';
import { z } from 'zod';
import { EvenkeelError } from '../../core/error.ts';
import { linkRulesSchema } from '../../system/config/schema.ts';
import type { LinkRule } from '../../system/net/emulation.ts';
import { shortLine } from '../../system/text/plain-text.ts';
import type { PeerStats } from '../peers/links.ts';

/** A longer line ends its connection. */
const LINE_BYTES_MAX = 256 << 10;
const CONNECTIONS_MAX = 16;
/** An error may quote what was sent, so it is cut to this length. */
const ERROR_CHARS_MAX = 2_000;
/** The control socket must never listen elsewhere, for everybody who can connect may cut links. */
const HOST = '127.0.0.1';

const commandSchema = z.discriminatedUnion('command', [
  z.strictObject({ command: z.literal('ping') }),
  z.strictObject({ command: z.literal('status') }),
  /** `setLinks` replaces all rules of the emulated network. */
  z.strictObject({ command: z.literal('setLinks'), rules: linkRulesSchema }),
  /** `resetLinks` restores the rules of the configuration. */
  z.strictObject({ command: z.literal('resetLinks') }),
  /** `advanceClock` moves the clock forward by some seconds, or to a time. */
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

/** A server answers `status` with this. */
export interface ControlStatus {
  readonly links: readonly LinkRule[];
  readonly peers: readonly PeerStats[];
  readonly work: ServerWork;
}

/** Counts the work of a server since its start, for measurements of its cost. */
export interface ServerWork {
  readonly turns: number;
  readonly flushes: number;
  readonly commits: number;
  readonly committedBytes: number;
  /** The first one is unit 1. */
  readonly units: readonly { readonly leads: boolean; readonly commitIndex: number }[];
}

export interface ControlHooks {
  /** Gives what is wrong with the rules. If anything is, none of them may have been set. */
  setLinks(rules: readonly LinkRule[]): readonly string[];
  resetLinks(): void;
  status(): unknown;
  /** Gives the new time. */
  advanceClock(command: { readonly seconds?: number; readonly to?: string }): Promise<string>;
}

/**
 * The control socket of rehearsals: JSON lines on the loopback address, answered in order. It
 * exists only with `drill`.
 *
 * A line that is no JSON is answered and ends the connection. A web page can choose the body of a
 * browser's request, which comes after such lines and is therefore never read.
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
  let answered = Promise.resolve();
  const inTurn = (step: () => unknown) => {
    answered = answered.then(async () => void (socket.writableEnded || (await step())));
  };
  const leave = (error: string) => inTurn(() => socket.end(lineOf({ ok: false, error })));
  // A caller that has ended its side, as `nc` does, still gets its answers.
  socket.on('end', () => inTurn(() => socket.end()));
  readLines(socket, leave, (line) => {
    let value: unknown;
    try {
      value = JSON.parse(line);
    } catch {
      leave('not a line of JSON');
      return;
    }
    inTurn(async () => socket.write(lineOf(await answer(value, hooks))));
  });
}

async function answer(value: unknown, hooks: ControlHooks): Promise<ControlReply> {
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

/** Calls `onLine` for each whole line, until the connection ends or a line is too long. */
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
