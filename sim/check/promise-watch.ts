import type { Message, ServerId } from '../../consensus/types.ts';
import type { RaftGroup } from '../../server/core/replication/group.ts';

/** What one replica has told its peers in Raft messages, and so must never forget. */
interface ReplicaPromise {
  /**
   * Highest term in which the replica sent a vote, a vote request or an ack, all of which must be
   * durable first.
   */
  term: number;
  /** Term of the replica's latest vote. */
  voteTerm: number;
  vote: ServerId;
  /**
   * Latest term in which the replica acknowledged entries. `ackIndex` is the highest index that it
   * acknowledged in that term.
   */
  ackTerm: number;
  ackIndex: number;
}

/**
 * Checks Raft's persistence rules: after a restart, a replica must still have the term, the vote
 * and the entries that its messages have promised, and it never votes twice in a term. A promise
 * counts once its message leaves the server. Messages leave peer by peer, so an older term may be
 * sent after a newer one.
 */
export class PromiseWatch {
  readonly wrong: string[] = [];
  made = 0;
  readonly #byReplica = new Map<string, ReplicaPromise>();

  sent(server: ServerId, unit: number, message: Message): void {
    switch (message.type) {
      case 'vote':
        this.#votes(server, unit, message.term, server);
        break;
      case 'voteReply':
        if (message.granted) this.#votes(server, unit, message.term, message.to);
        break;
      case 'appendReply':
        if (!message.rejected) this.#acks(server, unit, message.term, message.index);
        break;
      default:
        break;
    }
  }

  #votes(server: ServerId, unit: number, term: number, candidate: ServerId): void {
    const promise = this.#of(server, unit, term);
    this.made += 1;
    if (term < promise.voteTerm) return;
    if (promise.voteTerm === term && promise.vote !== candidate) {
      const both = `${promise.vote} and ${candidate}`;
      this.#fail(server, unit, `it voted for ${both} in term ${term}`);
    }
    promise.voteTerm = term;
    promise.vote = candidate;
  }

  #acks(server: ServerId, unit: number, term: number, index: number): void {
    const promise = this.#of(server, unit, term);
    this.made += 1;
    if (term < promise.ackTerm) return;
    if (term > promise.ackTerm) promise.ackIndex = 0;
    promise.ackTerm = term;
    promise.ackIndex = Math.max(promise.ackIndex, index);
  }

  #of(server: ServerId, unit: number, term: number): ReplicaPromise {
    const key = `${server} ${unit}`;
    let promise = this.#byReplica.get(key);
    if (promise === undefined) {
      promise = { term: 0, voteTerm: 0, vote: 0, ackTerm: 0, ackIndex: 0 };
      this.#byReplica.set(key, promise);
    }
    promise.term = Math.max(promise.term, term);
    return promise;
  }

  /**
   * Checks a restarted replica against its earlier promises. Acknowledged entries may be missing
   * only in a later term, whose leader may have truncated them.
   */
  started(server: ServerId, { unit, raft }: RaftGroup): void {
    const promise = this.#byReplica.get(`${server} ${unit}`);
    if (promise === undefined) return;
    const { term, vote, lastIndex, recovery } = raft.status();
    this.made += 1;
    if (term < promise.term) {
      this.#fail(server, unit, `it starts in term ${term}, after it promised term ${promise.term}`);
    }
    if (term === promise.voteTerm && vote !== promise.vote) {
      const was = `its vote for ${promise.vote} in term ${term}`;
      this.#fail(server, unit, `it starts with a vote for ${vote}, and has forgotten ${was}`);
    }
    // A recovering replica knows that corruption took entries, and refetches them before it counts
    // again.
    if (recovery === null && term === promise.ackTerm && lastIndex < promise.ackIndex) {
      const acked = `${promise.ackIndex}, which it acknowledged in term ${term}`;
      this.#fail(server, unit, `it starts with entries up to ${lastIndex}, not ${acked}`);
    }
  }

  #fail(server: ServerId, unit: number, text: string): void {
    this.wrong.push(`unit ${unit}, server ${server}: ${text}`);
  }
}
