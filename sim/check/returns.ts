import { isUpToDate } from '../../consensus/log.ts';
import type { LogPosition, Message, ServerId } from '../../consensus/types.ts';
import type { Host } from '../world/host.ts';
import type { Acks } from './acks.ts';
import { note } from './checker.ts';
import type { CommittedLog } from './committed-log.ts';

interface Deleted {
  readonly host: Host;
  /** The copy had acknowledged this committed entry. */
  readonly held: LogPosition;
  isBack: boolean;
}

/**
 * A server that has deleted its copy of a unit may have been counted for commits. If the unit
 * returns, it knows how far its log went, and votes for no log that ends before that.
 */
export class Returns {
  readonly wrong: string[] = [];
  made = 0;
  readonly #acks: Acks;
  readonly #deleted = new Map<string, Deleted>();
  /** Each candidate's log ended here when it asked for votes in a term. */
  readonly #candidates = new Map<string, LogPosition>();

  constructor(acks: Acks) {
    this.#acks = acks;
  }

  deleted(host: Host, unit: number, log: CommittedLog | undefined): void {
    const places = this.#acks.of(host.id, unit).map(({ term, index }) => ({
      term,
      index: Math.min(index, log?.lastIndex ?? 0),
    }));
    // An ack of a term surely covers an entry of the same term.
    const held = places.findLast(({ term, index }) => log?.at(index)?.term === term);
    if (held !== undefined) this.#deleted.set(`${host.id} ${unit}`, { host, held, isBack: false });
  }

  sent(server: ServerId, unit: number, message: Message): void {
    if (message.type === 'vote') {
      const end = { term: message.lastTerm, index: message.lastIndex };
      this.#candidates.set(`${server} ${unit} ${message.term}`, end);
    }
    const deleted = this.#deleted.size === 0 ? undefined : this.#deleted.get(`${server} ${unit}`);
    if (deleted === undefined) return;
    if (!deleted.isBack) this.#cameBack(deleted, unit);
    if (message.type !== 'voteReply' || !message.granted) return;
    const end = this.#candidates.get(`${message.to} ${unit} ${message.term}`)!;
    this.#judge(deleted, unit, end, 'it votes for a log that ends at');
  }

  /** A vote that would show the loss is asked for very seldom, so the new replica is looked at too. */
  #cameBack(deleted: Deleted, unit: number): void {
    const status = deleted.host.server?.unit(unit)?.group.raft.status();
    if (status === undefined) return;
    deleted.isBack = true;
    const { recovery, term, lastIndex } = status;
    const known = recovery === null ? { term, index: lastIndex } : recovery.held;
    // A replica that can't tell how far its log went votes for nobody.
    if (known !== null) this.#judge(deleted, unit, known, 'it would vote for a log that ends at');
  }

  #judge({ host, held }: Deleted, unit: number, end: LogPosition, text: string): void {
    this.made += 1;
    const isEnough = end.index > 0 && isUpToDate(end.term, end.index, held.term, held.index);
    if (isEnough) return;
    const before = `its deleted replica had acknowledged ${held.index} in term ${held.term}`;
    note(this.wrong, `unit ${unit}, server ${host.id}: ${text} ${end.index}, and ${before}`);
  }
}
