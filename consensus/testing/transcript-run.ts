import type { Message, RaftOutput } from '../types.ts';
import { Cluster, type ClusterOptions } from './cluster.ts';
import type { SimNode } from './node.ts';
import { entriesText, eventText, messageText } from './transcript-text.ts';

/** Executes one line of a transcript. `args` are the words after the command's name. */
export type Command = (run: Run, args: readonly string[]) => void;

/** Executes the blocks of one transcript on a simulated cluster, and records what happens. */
export class Run {
  cluster = new Cluster();
  /**
   * Whether routine heartbeats are printed. They are hidden by default, because they would drown
   * the rest.
   */
  printsBeats = false;
  #lines: string[] = [];
  readonly #commands: Readonly<Record<string, Command>>;

  constructor(commands: Readonly<Record<string, Command>>) {
    this.#commands = commands;
  }

  block(text: string): string {
    const lines = text.split('\n');
    const end = lines.indexOf('----');
    const commands = end < 0 ? lines : lines.slice(0, end);
    if (commands.every((line) => line.startsWith('#'))) return text;
    this.#lines = [];
    for (const command of commands) if (!command.startsWith('#')) this.command(command);
    if (this.#lines.length === 0) this.#lines.push('ok');
    return [...commands, '----', ...this.#lines].join('\n');
  }

  command(line: string): void {
    const [name = '', ...args] = line.split(' ');
    const command = this.#commands[name];
    if (command === undefined) throw new Error(`unknown command: ${line}`);
    command(this, args);
  }

  say(line: string): void {
    this.#lines.push(line);
  }

  quietly(act: () => void): void {
    const saved = this.#lines;
    this.#lines = [];
    act();
    this.#lines = saved;
  }

  start(options: ClusterOptions): void {
    this.cluster = new Cluster(options);
    this.cluster.onMessage = (message, fate) => {
      if (this.printsBeats || !isBeat(message, fate)) this.print(message, fate);
    };
    for (const node of this.cluster.nodes) this.#listen(node);
  }

  print(message: Message, fate: 'delivered' | 'held' | 'lost'): void {
    this.say(`${messageText(message)}${fate === 'delivered' ? '' : ` ${fate}`}`);
  }

  #listen(node: SimNode): void {
    const { id, onEvent: check } = node;
    node.onEvent = (event) => {
      this.say(eventText(event));
      check(event);
    };
    node.onOutput = (output) => this.#output(id, output);
    node.onSynced = (output) => {
      if (this.cluster.slow.has(id) && written(output) !== '')
        this.say(`${id}: has synced ${written(output)}`);
    };
  }

  #output(id: number, output: RaftOutput): void {
    const { mustSync, committed } = output;
    if (written(output) !== '')
      this.say(`${id}: ${mustSync ? 'syncs' : 'writes'} ${written(output)}`);
    if (committed.length > 0) this.say(`${id}: applies ${entriesText(committed)}`);
    for (const { context, index } of output.reads) this.say(`${id}: read ${context} at ${index}`);
    for (const context of output.readsDropped) this.say(`${id}: read ${context} dropped`);
  }
}

function written({ snapshot, entries, hardState }: RaftOutput): string {
  const parts: string[] = [];
  if (snapshot !== null) parts.push(`snapshot ${snapshot.index}@${snapshot.term}`);
  if (entries.length > 0) parts.push(entriesText(entries));
  if (hardState !== null) {
    const { term, vote, commit } = hardState;
    parts.push(`term ${term} vote ${vote} commit ${commit}`);
  }
  return parts.join(', ');
}

function isBeat(message: Message, fate: string): boolean {
  if (message.type !== 'heartbeat' && message.type !== 'heartbeatReply') return false;
  return message.readContext === 0 || fate === 'lost';
}
