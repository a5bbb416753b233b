/** The context of one call of `step`: it collects the new state and the effects. */
import type { Moment, QuorumEffect, QuorumState, Reply, Role, RoleName } from './state.ts'

export type RoleOf<Name extends RoleName> = Extract<Role, { name: Name }>

export class StepContext {
  state: QuorumState
  readonly effects: QuorumEffect[] = []
  readonly nowMs: number
  readonly random: number

  constructor(state: QuorumState, { nowMs, random, timeoutMultiplier = 1 }: Moment) {
    this.state =
      timeoutMultiplier === state.timeoutMultiplier ? state : { ...state, timeoutMultiplier }
    this.nowMs = nowMs
    this.random = random
  }

  set(changes: Partial<QuorumState>): void {
    this.state = { ...this.state, ...changes }
  }

  do(effect: QuorumEffect): void {
    this.effects.push(effect)
  }

  answer(token: number, reply: Reply): void {
    this.do({ kind: 'answer', token, reply })
  }

  /** The current role if it has this name, otherwise null. */
  role<Name extends RoleName>(name: Name): RoleOf<Name> | null {
    const { role } = this.state
    return role.name === name ? (role as RoleOf<Name>) : null
  }

  /** Changes fields of the current role. Does nothing if the role has another name. */
  setRole<Name extends RoleName>(name: Name, changes: Partial<Omit<RoleOf<Name>, 'name'>>): void {
    const role = this.role(name)
    if (role !== null) this.set({ role: { ...role, ...changes } })
  }

  /** Makes the election state durable before any later effect runs. */
  persist(): void {
    const { epoch, leader, votedFor } = this.state
    // A vote in a new epoch changes the state twice, and one write is enough for both.
    if (this.effects.at(-1)?.kind === 'persistElection') this.effects.pop()
    this.do({
      kind: 'persistElection',
      election: { epoch, leaderId: leader?.id ?? null, votedFor },
    })
  }
}
