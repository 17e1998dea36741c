/** The state of one log on this server. Log 0 is the log of epochs. */
export interface LogProgress {
  readonly log: number;
  readonly size: number;
  /** The size of the log with its newest seal. */
  readonly sealedSize: number;
  /** The newest checkpoint covers this many leaves. */
  readonly checkpointSize: number;
  /** Counts the transfers that the books have and the log lacks. */
  readonly behind: number;
  /** The age of the records that the log takes in, or 0 if it is level with the books. */
  readonly lagMs: number;
  /** The log has been level with books that hold records at some time since it was opened. */
  readonly wasLevel: boolean;
  /** Another server has another root for this log. */
  readonly differs: boolean;
  /** The wall time at which the last check of the store ended, or 0. */
  readonly checkedMs: number;
  /** An empty text means that all is well. */
  readonly error: string;
}
