/** Holds the simulated nodes to their own assertions and invariants. Neither changes a trace. */
import { AssertionError } from '#foundation/base'
import type { World } from '#foundation/simulated'
import type { RunningNode } from '#app/node'
import { Violation } from '../violation.ts'

/** Runs the costly checks of a node's modules. Call it between two steps of the node's process. */
export function checkInvariants({ parts }: RunningNode): void {
  parts.logs.checkInvariants()
  parts.quorum.checkInvariants()
  parts.controller.checkInvariants()
  parts.membership.partitions?.checkInvariants()
  parts.membership.shares?.checkInvariants()
  for (const coordinator of parts.membership.coordinators ?? []) coordinator.checkInvariants()
}

/**
 * Makes every failed assertion fail the world's run, until this is called for another world. A node
 * may catch the error, or stop because of it, and a stop looks like one of the seed's own crashes.
 */
export function reportAssertions(world: World): void {
  AssertionError.onCreated = ({ message }) => {
    const { running } = world
    // A process that is killed in the middle of a call unwinds with its state half changed.
    if (running?.isDead === true) return
    world.fail(new Violation('assertion', `${running?.name ?? 'the world'}: ${message}`))
  }
}
