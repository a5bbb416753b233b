import type { LeaderChange } from '../../quorum/index.ts'

/** Relays changes of the quorum leader. A listener that subscribes late gets the latest change. */
export class Leadership {
  #last: LeaderChange | null = null
  #listener: (change: LeaderChange) => void = () => {}

  changed(change: LeaderChange): void {
    this.#last = change
    this.#listener(change)
  }

  follow(listener: (change: LeaderChange) => void): void {
    this.#listener = listener
    if (this.#last !== null) listener(this.#last)
  }
}
