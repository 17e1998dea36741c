import type { Entry, ServerId } from '../../consensus/types.ts';
import type { Results } from '../../ledger/machine/machine.ts';
import type { ArbiterRecord } from '../../server/core/arbiter/records.ts';
import type { PeerMessage } from '../../server/core/peers/messages.ts';
import type { Survivor } from '../../server/core/promotion/survivor.ts';
import type { Host } from '../world/host.ts';
import type { Watcher, World } from '../world/world.ts';
import { Acks } from './acks.ts';
import { note } from './checker.ts';
import { CommittedLog } from './committed-log.ts';
import { Footing } from './footing.ts';
import { Moves } from './moves.ts';
import { Promises } from './promises.ts';
import { Returns } from './returns.ts';
import { Times } from './times.ts';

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
  readonly #acks = new Acks();
  readonly footing = new Footing(this.#acks);
  readonly returns = new Returns(this.#acks);
  readonly moves = new Moves();
  readonly times = new Times();
  leadersSeen = 0;
  termsSeen = 0;
  entriesSeen = 0;
  /** Whoever wants to know of candidates is told of every message that asks for a vote. */
  campaigns: (unit: number, term: number, server: ServerId) => void = () => {};
  readonly #leaders = new Map<number, Map<number, ServerId>>();
  /** The world is known once an entry was applied in it. */
  #world: World | null = null;
  readonly #replicas = new Map<string, Seen>();
  /** A promoted server writes other entries than the former cluster, under the same indexes. */
  #successor: ServerId | null = null;
  readonly #successorLogs = new Map<number, CommittedLog>();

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
      if (raft.type === 'append' && this.#world !== null)
        this.footing.appended(this.#world, unit, raft);
      if (raft.type === 'appendReply' && !raft.rejected)
        this.#acks.add(from, unit, raft.term, raft.index);
      this.promised.sent(from, unit, raft);
      this.returns.sent(from, unit, raft);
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
      // A unit that returns has a new replica in the same process, which begins with nothing.
      this.promises(server, unit, { process: raft, term: raft.term, commit: raft.commit });
    }
    this.#world = world;
    if (this.#successor === null || server === this.#successor)
      this.times.applied(world, server, unit);
    if (server !== this.#successor && this.logs.get(unit)?.at(entry.index) === undefined) {
      const hasLed = (id: ServerId) => this.#hasLed(id, unit, entry.term);
      this.footing.committed(world, server, unit, entry, hasLed);
    }
    this.entry(server, unit, entry, results, world.scheduler.nowUs);
  }

  recorded(world: World, record: ArbiterRecord): void {
    this.footing.recorded(world, record);
  }

  promoted({ self, units }: Survivor, nowUs: number): void {
    this.#successor = self;
    for (const { unit, machine } of units) this.times.cut(unit, machine.lastRowTimestamp, nowUs);
  }

  #hasLed(server: ServerId, unit: number, fromTerm: number): boolean {
    for (const [term, leader] of this.#leaders.get(unit) ?? [])
      if (leader === server && term >= fromTerm) return true;
    return false;
  }

  deleted(host: Host, unit: number): void {
    this.returns.deleted(host, unit, this.logs.get(unit));
  }

  /** The server's process has started anew, and has read its disk back. */
  started({ id, disk, server }: Host): void {
    const { lies, astray, damagedReads } = disk.counts;
    // A disk that lies, loses what it took or rots breaks promises that were kept.
    if (server === null || id === this.#successor || lies + astray + damagedReads > 0) return;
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
    const logs = server === this.#successor ? this.#successorLogs : this.logs;
    let log = logs.get(unit);
    if (log === undefined) {
      log = new CommittedLog();
      logs.set(unit, log);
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
