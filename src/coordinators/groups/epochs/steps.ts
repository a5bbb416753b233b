import type { Action } from '../../runtime/index.ts'
import type { GroupStep } from '../kind.ts'

/**
 * Runs the stages of one decision in order, so that each sees the records of those before it in the
 * state. A stage that follows no new record stays in the same step.
 *
 * @param failed is called instead of the remaining stages if records could not be appended
 */
export function inSteps(
  step: GroupStep,
  stages: readonly Action<GroupStep>[],
  failed: (step: GroupStep, errorCode: number) => void,
): void {
  for (const [index, stage] of stages.entries()) {
    if (step.records.length > 0) {
      return step.afterAppend((next, errorCode) =>
        errorCode === 0 ? inSteps(next, stages.slice(index), failed) : failed(next, errorCode),
      )
    }
    stage(step)
  }
}
