import { fail } from './shadow.ts'

/** The model of a state machine whose state lists the numbers of its changes. */
export class MachineShadow {
  /** How many starts have found a state. */
  opens = 0
  /** What a caller was told or a start has found. It must stay in these places. */
  #known: readonly number[] = []
  /** The changes that may follow, in the order of their calls. */
  #tried: number[] = []
  /** The longest state that a read-only program has shown. It must stay too. */
  #shown: readonly number[] = []
  #nextNumber = 0

  /** Returns the number of a new change. From now on it may appear in the state. */
  trying(): number {
    this.#tried.push(this.#nextNumber)
    return this.#nextNumber++
  }

  /** The machine has said that it did not store this change. */
  refused(number: number): void {
    this.#tried = this.#tried.filter((other) => other !== number)
  }

  acknowledged(number: number, index: number): void {
    const { length } = this.#known
    if (index !== length) fail('order', `change ${number} got place ${index}, next was ${length}`)
    const earlier = this.#known.at(-1) ?? -1
    if (number < earlier) fail('order', `change ${number} was applied after ${earlier}`)
    this.#known = [...this.#known, number]
    this.#tried = this.#tried.filter((other) => other > number)
  }

  get known(): readonly number[] {
    return this.#known
  }

  /** @param known as it was before the state was asked for */
  checkHas(state: readonly number[], known: readonly number[]): void {
    for (const [index, number] of known.entries()) {
      if (state[index] !== number) fail('lost', `place ${index} has ${state[index]}, not ${number}`)
    }
  }

  shown(state: readonly number[]): void {
    this.checkHas(state, this.#shown.slice(0, state.length))
    if (state.length > this.#shown.length) this.#shown = [...state]
  }

  /** Checks the state of a machine that was just opened, and adopts it. */
  opened(state: readonly number[]): void {
    this.checkHas(state, this.#known)
    this.checkHas(state, this.#shown)
    let earlier = -1
    for (const number of state.slice(this.#known.length)) {
      if (number <= earlier || !this.#tried.includes(number)) {
        fail('phantom', `change ${number} is there twice, out of order, or against a refusal`)
      }
      earlier = number
    }
    this.#known = [...state]
    this.#tried = []
    this.opens += 1
  }
}
