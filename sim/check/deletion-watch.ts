import { isUpToDate } from '../../consensus/log.ts';
import type { LogPosition, Message, ServerId } from '../../consensus/types.ts';
import type { Host } from '../world/host.ts';
import type { AppendAcks } from './acks.ts';
import type { CommittedLog } from './committed-log.ts';
import { addProblem } from './problems.ts';

interface Deleted {
  readonly host: Host;
  /** The last committed entry that the deleted replica is known to have acknowledged. */
  readonly held: LogPosition;
  isBack: boolean;
}

/**
 * Checks that a server remembers a replica that it has deleted, because commits may have counted on
 * it. If the server gets the unit again, it must know how far the old log went, and vote for no
 * candidate whose log ends earlier.
 */
export class DeletionWatch {
  readonly wrong: string[] = [];
  made = 0;
  readonly #acks: AppendAcks;
  readonly #deleted = new Map<string, Deleted>();
  /** End of each candidate's log when it requested votes, keyed by `server unit term`. */
  readonly #candidates = new Map<string, LogPosition>();

  constructor(acks: AppendAcks) {
    this.#acks = acks;
  }

  deleted(host: Host, unit: number, log: CommittedLog | undefined): void {
    const acked = this.#acks.of(host.id, unit).map(({ term, index }) => ({
      term,
      index: Math.min(index, log?.lastIndex ?? 0),
    }));
    // An ack proves that the replica had a committed entry only if that entry is of the ack's term.
    const held = acked.findLast(({ term, index }) => log?.at(index)?.term === term);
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
    this.#checkLogEnd(deleted, unit, end, 'it votes for a log that ends at');
  }

  /**
   * Checks how far the recreated replica believes that its log once went. Watching its votes is not
   * enough, because an election that would expose the loss is rare.
   */
  #cameBack(deleted: Deleted, unit: number): void {
    const status = deleted.host.server?.unit(unit)?.group.raft.status();
    if (status === undefined) return;
    deleted.isBack = true;
    const { recovery, term, lastIndex } = status;
    const bound = recovery === null ? { term, index: lastIndex } : recovery.held;
    // A replica that doesn't know how far its log went votes for nobody.
    if (bound !== null)
      this.#checkLogEnd(deleted, unit, bound, 'it would vote for a log that ends at');
  }

  #checkLogEnd({ host, held }: Deleted, unit: number, end: LogPosition, text: string): void {
    this.made += 1;
    const isEnough = end.index > 0 && isUpToDate(end.term, end.index, held.term, held.index);
    if (isEnough) return;
    const before = `its deleted replica had acknowledged ${held.index} in term ${held.term}`;
    addProblem(this.wrong, `unit ${unit}, server ${host.id}: ${text} ${end.index}, and ${before}`);
  }
}
