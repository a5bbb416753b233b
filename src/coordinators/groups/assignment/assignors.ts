import type { Assignor } from './assignment.ts'
import { assignRange } from './range.ts'
import { assignUniform } from './uniform.ts'

/** The assignors that a member of a consumer group can ask for, by name. */
export const consumerAssignors: ReadonlyMap<string, Assignor> = new Map([
  ['uniform', assignUniform],
  ['range', assignRange],
])
