import { EvenkeelError } from '../../server/core/error.ts';

/** Thrown for an invalid plan before anything runs. The message lists all problems. */
export class PlanError extends EvenkeelError {
  constructor(problems: readonly string[]) {
    super('plan_invalid', `the plan is not valid: ${problems.join('; ')}`);
    this.name = 'PlanError';
  }
}
