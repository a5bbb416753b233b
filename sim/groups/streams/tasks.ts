/** Which thread has which task, in the threads' own view, and the checks that no two get in each other's way. */
import { Violation } from '../../violation.ts'
import { rolesOf } from './topology.ts'

/** What the checker knows of a member. */
export interface Holder {
  readonly name: string
  readonly epoch: number
  readonly processId: string
  /** Its lease lasts: it cannot have been removed. Only then does its view count. */
  readonly isSure: boolean
  /** Its active and its standby tasks. */
  readonly held: readonly string[]
}

/** Call it when the holder has a new lease or new tasks. `all` has the holder too. */
export function checkTasks(holder: Holder, all: Iterable<Holder>): void {
  if (!holder.isSure) return
  const { active, standby } = rolesOf(holder.held)
  for (const other of all) {
    if (!other.isSure) continue
    const theirs = rolesOf(other.held)
    const both = [holder, other].map(({ name, epoch }) => `${name} at epoch ${epoch}`).join(' and ')
    const twice = other === holder ? undefined : active.find((one) => theirs.active.includes(one))
    if (twice !== undefined) throw new Violation('active twice', `${both} work on ${twice}`)
    if (other.processId !== holder.processId) continue
    // The threads of a process share a state directory, and a task locks its part of that.
    const [wanted, locked] =
      other === holder
        ? [active, standby]
        : [
            [...active, ...standby],
            [...theirs.active, ...theirs.standby],
          ]
    const shared = wanted.find((one) => locked.includes(one))
    if (shared === undefined) continue
    throw new Violation('twice in a process', `${both} have ${shared} in ${holder.processId}`)
  }
}
