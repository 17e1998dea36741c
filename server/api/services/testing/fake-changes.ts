import { EvenkeelError } from '../../../core/error.ts';
import type { RequestHandle } from '../../../core/gateway/api.ts';
import {
  type LayoutRequest,
  type LayoutSummary,
  layoutRequestProblem,
} from '../../../core/placement/request.ts';
import { type ClusterChange, changeProblem } from '../../../core/registry/cluster-change.ts';

/** Records the requested cluster changes, and answers in a later event-loop iteration. */
export class FakeChanges {
  readonly made: ClusterChange[] = [];
  readonly layoutRequests: LayoutRequest[] = [];
  plan: LayoutSummary = { moves: [], keepers: [] };
  refusal: EvenkeelError | null = null;

  make(change: ClusterChange, done: (error: EvenkeelError | null) => void): RequestHandle {
    const problem = changeProblem(change);
    if (problem !== null) throw new EvenkeelError('invalid_request', problem);
    if (this.refusal === null) this.made.push(change);
    setImmediate(() => done(this.refusal));
    return { cancel: () => {} };
  }

  changeLayout(
    request: LayoutRequest,
    done: (error: EvenkeelError | null, plan: LayoutSummary | null) => void,
  ): RequestHandle {
    const problem = layoutRequestProblem(request);
    if (problem !== null) throw new EvenkeelError('invalid_request', problem);
    if (this.refusal === null) this.layoutRequests.push(request);
    setImmediate(() => done(this.refusal, this.refusal === null ? this.plan : null));
    return { cancel: () => {} };
  }
}
