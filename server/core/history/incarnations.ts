import type { ServerId } from '../../../consensus/types.ts';

/** One run of a server's process. */
export interface Incarnation {
  /** The process's random id, which handshakes and heartbeats call its epoch. */
  readonly epoch: number;
  /**
   * The log position (`Log.endAtOpen`) that the process found on disk, before it wrote anything. 0
   * if corruption has made that unknown.
   */
  readonly startPosition: number;
  /** Set if an operator had declared this data folder the real one, by `member readmit`. */
  readonly isReadmitted?: true | undefined;
}

/** The state of a server, as it presents it in a handshake, or as a peer last saw it. */
export interface ServerHistory {
  /** The id of the running process, or 0 in a record that release 0.5.0 has stored. */
  readonly epoch: number;
  /**
   * The server's latest runs on this data folder, oldest first, ending with the running process.
   * Empty for release 0.5.0, which doesn't record them.
   */
  readonly incarnations: readonly Incarnation[];
  /** The position up to which the server's log is durable. 0 promises nothing. */
  readonly logEnd: number;
}

/**
 * Whether a server's history, as it `presents` it, lacks state that a peer has `seen`. The server
 * then runs on a restored or cloned data folder, and has forgotten votes and acknowledged entries.
 *
 * The log's current end can't show that, because every start may lengthen the log. What counts is
 * where the log ended when the first process began that the peer doesn't know:
 *
 *   seen        a ──────────────► 900
 *   restarted   a ──────────────► 900   b ──► 950     accepted
 *   restored    a ──► 400   c ───────────────► 950    rolled back
 */
export function isRolledBack(presents: ServerHistory, seen: ServerHistory): boolean {
  const isShorter = (position: number): boolean => position !== 0 && position < seen.logEnd;
  // A position that release 0.5.0 has stored may be that of any process, including the running one.
  const mayBeSameProcess = presents.epoch === seen.epoch || seen.epoch === 0;
  if (mayBeSameProcess || presents.incarnations.length === 0) return isShorter(presents.logEnd);
  const { unseen, abandoned } = splitAtFork(presents.incarnations, seen.incarnations);
  if (unseen.some(({ isReadmitted }) => isReadmitted)) return false;
  if (abandoned.some(({ isReadmitted }) => isReadmitted)) return true;
  // No new process: this one was already running when the peer accepted a successor of it.
  return unseen[0] === undefined || isShorter(unseen[0].startPosition);
}

/** What a server has seen of a third one, in the short form that it passes on to its peers. */
export interface Sighting {
  readonly server: ServerId;
  /** The epochs of that server's last few incarnations. */
  readonly epochs: readonly number[];
  readonly logEnd: number;
}

/**
 * Whether a server has lost log entries that a peer saw it have (the sighting), as after its data
 * folder was restored or cloned. True if the first process run (incarnation) after the last run in
 * both lists began with a log shorter than the sighted `logEnd`.
 *
 * False if the lists share no run, no later run is known, or an operator readmitted a later run.
 * So unlike `isRolledBack`, it raises no false alarm if the server's history is out of date.
 */
export function branchesOff(
  { incarnations }: ServerHistory,
  { epochs, logEnd }: Sighting,
): boolean {
  const shared = incarnations.findLastIndex(({ epoch }) => epochs.includes(epoch));
  const unseen = shared < 0 ? [] : incarnations.slice(shared + 1);
  if (unseen[0] === undefined || unseen.some(({ isReadmitted }) => isReadmitted)) return false;
  return unseen[0].startPosition !== 0 && unseen[0].startPosition < logEnd;
}

/** Returns the incarnations of each list that follow the last one that both lists have. */
function splitAtFork(
  presented: readonly Incarnation[],
  seen: readonly Incarnation[],
): { unseen: readonly Incarnation[]; abandoned: readonly Incarnation[] } {
  // A peer that last saw release 0.5.0 can't tell which of the earlier runs preceded that one.
  if (seen.length === 0) return { unseen: presented.slice(-1), abandoned: [] };
  const epochs = seen.map(({ epoch }) => epoch);
  const shared = presented.findLastIndex(({ epoch }) => epochs.includes(epoch));
  if (shared < 0) return { unseen: presented, abandoned: [] };
  return {
    unseen: presented.slice(shared + 1),
    abandoned: seen.slice(epochs.indexOf(presented[shared]!.epoch) + 1),
  };
}
