import type { Entry, ServerId } from '../../consensus/types.ts';
import type { Results } from '../../ledger/machine/machine.ts';
import type { PeerMessage } from '../../server/core/peers/messages.ts';
import type { Host } from '../world/host.ts';
import type { Watcher, World } from '../world/world.ts';
import type { Judgement } from './judge.ts';
import { Promises } from './promises.ts';
import { CommittedLog } from './reference/committed-log.ts';

/**
 * One wrong is enough to fail, and a broken run may give one an entry, so only so many are kept.
 */
const WRONG_MAX = 100;

/**
 * Sees from outside who leads and what each replica applies, from the start of a world on. What
 * can't be told any more when all is over is judged at once.
 */
export class Watch implements Watcher {
  /** Each unit has a log. */
  readonly logs = new Map<number, CommittedLog>();
  readonly wrongLeaders: string[] = [];
  readonly wrongTerms: string[] = [];
  readonly wrongEntries: string[] = [];
  readonly promised = new Promises();
  /** The logs are judged once, when that is asked for first. */
  judgements: readonly Judgement[] | null = null;
  leadersSeen = 0;
  termsSeen = 0;
  entriesSeen = 0;
  /** Whoever wants to know of candidates is told of every message that asks for a vote. */
  campaigns: (unit: number, term: number, server: ServerId) => void = () => {};
  readonly #leaders = new Map<number, Map<number, ServerId>>();
  readonly #replicas = new Map<string, Seen>();

  /** The list has all wrongs so far. */
  get wrong(): string[] {
    const { wrongLeaders, wrongTerms, wrongEntries, promised } = this;
    return [...wrongLeaders, ...wrongTerms, ...promised.wrong, ...wrongEntries];
  }

  /** Only a leader appends, so whoever does so leads the unit in that term. */
  sent(from: ServerId, frame: readonly PeerMessage[]): void {
    for (const message of frame) {
      if (message.type !== 'raft') continue;
      const { unit, message: raft } = message;
      if (raft.type === 'append') this.leads(unit, raft.term, from);
      this.promised.sent(from, unit, raft);
      if (raft.type === 'preVote' || raft.type === 'vote') this.campaigns(unit, raft.term, from);
    }
  }

  leads(unit: number, term: number, server: ServerId): void {
    let ofUnit = this.#leaders.get(unit);
    if (ofUnit === undefined) {
      ofUnit = new Map();
      this.#leaders.set(unit, ofUnit);
    }
    const known = ofUnit.get(term);
    if (known === server) return;
    this.leadersSeen += 1;
    if (known === undefined) ofUnit.set(term, server);
    else
      note(this.wrongLeaders, `unit ${unit}: servers ${known} and ${server} lead in term ${term}`);
  }

  applied(
    world: World,
    server: ServerId,
    unit: number,
    entry: Entry,
    results: Results | null,
  ): void {
    const host = world.host(server);
    const raft = host.server?.unit(unit)?.group.raft;
    // While a server starts it applies what it has read back, and is not there yet.
    if (raft !== undefined) {
      this.promises(server, unit, { process: host.server, term: raft.term, commit: raft.commit });
    }
    this.entry(server, unit, entry, results, world.scheduler.nowUs);
  }

  /** The server's process has started anew, and has read its disk back. */
  started({ id, disk, server }: Host): void {
    const { lies, astray, damagedReads } = disk.counts;
    // A disk that lies, loses what it took or rots breaks promises that were kept.
    if (server === null || lies + astray + damagedReads > 0) return;
    for (const { group } of [server.registry, ...server.units]) this.promised.started(id, group);
  }

  /**
   * Neither terms nor what is committed goes back while the process lives. After a crash a term may
   * be gone that was heard of but not written down.
   */
  promises(server: ServerId, unit: number, now: Seen): void {
    const key = `${server} ${unit}`;
    const seen = this.#replicas.get(key);
    this.#replicas.set(key, now);
    if (seen === undefined) return;
    this.termsSeen += 1;
    if (now.process !== seen.process) return;
    const text = `unit ${unit}, server ${server}`;
    if (now.term < seen.term) {
      note(this.wrongTerms, `${text}: its term went back from ${seen.term} to ${now.term}`);
    }
    if (now.commit < seen.commit) {
      note(this.wrongTerms, `${text}: its commit went back from ${seen.commit} to ${now.commit}`);
    }
  }

  entry(
    server: ServerId,
    unit: number,
    entry: Entry,
    results: Results | null,
    nowUs: number,
  ): void {
    let log = this.logs.get(unit);
    if (log === undefined) {
      log = new CommittedLog();
      this.logs.set(unit, log);
    }
    this.entriesSeen += 1;
    const wrong = log.add(entry, results, nowUs);
    if (wrong !== null) {
      note(this.wrongEntries, `unit ${unit}, server ${server}, entry ${entry.index}: ${wrong}`);
    }
  }
}

interface Seen {
  readonly process: unknown;
  readonly term: number;
  readonly commit: number;
}

function note(list: string[], text: string): void {
  if (list.length < WRONG_MAX) list.push(text);
}
