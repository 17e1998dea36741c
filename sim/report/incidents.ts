import type { FaultRecord } from '../plan/plan.ts';
import type { RunRecord } from '../run/record.ts';

/** A group of faults that started together, such as the loss of a zone's links and of its power. */
export interface FaultGroup {
  readonly atMs: number;
  /** When the last of the incident's faults ended. Null if the run was aborted before that. */
  readonly endedMs: number | null;
  /** Whether the incident lasted until the load ended, so that no request was made after it. */
  readonly lasted: boolean;
  readonly faults: readonly FaultRecord[];
  /** The units whose leader a fault affected, in ascending order. */
  readonly unitsHit: readonly number[];
  /**
   * End of the period whose outages are attributed to this incident: when its faults end, but at
   * least 5 s after its start, and never after the next incident starts.
   */
  readonly spanEndsMs: number;
}

/** Faults that start within this time of an incident's first fault belong to that incident. */
const TOGETHER_MS = 100;
/** Minimum period attributed to an incident, because even a momentary fault has lasting effects. */
const SPAN_MS_MIN = 5_000;

/** Groups a run's faults into incidents by their start times, in chronological order. */
export function incidentsOf(record: RunRecord): FaultGroup[] {
  const groups: FaultRecord[][] = [];
  for (const fault of [...record.faults].sort((a, b) => a.atMs - b.atMs)) {
    const group = groups.at(-1);
    if (group !== undefined && fault.atMs - group[0]!.atMs <= TOGETHER_MS) group.push(fault);
    else groups.push([fault]);
  }
  return groups.map((faults, i) => {
    const atMs = faults[0]!.atMs;
    const ends = faults.map(({ endedMs }) => endedMs ?? Number.POSITIVE_INFINITY);
    const endedMs = Math.max(...ends);
    const nextMs = groups[i + 1]?.[0]?.atMs ?? record.endedMs;
    return {
      atMs,
      endedMs: Number.isFinite(endedMs) ? endedMs : null,
      lasted: endedMs >= record.loadEndedMs,
      faults,
      unitsHit: [...new Set(faults.flatMap(({ unitsHit }) => unitsHit))].sort((a, b) => a - b),
      spanEndsMs: Math.min(nextMs, Math.max(endedMs, atMs + SPAN_MS_MIN)),
    };
  });
}
