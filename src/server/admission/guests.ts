/**
 * Connections beyond the limit of a listener that brokers share with clients. Nobody knows who has
 * opened a connection before its first request. So a few more are accepted, and each is closed
 * unless a node speaks on it.
 */
import { WireError } from '../../wire/index.ts'
import type { Caller } from './admission.ts'

export const GUESTS_MAX = 32

interface Guest {
  /** It has not logged in yet, and so has no rights. */
  readonly isStranger: boolean
  destroy(): void
}

/** Ends the request of a client that got in as a guest. */
export class NoRoom extends WireError {
  constructor() {
    super('Cannot serve a client: too many connections are open')
  }
}

export class Guests {
  /** Oldest first. */
  readonly #guests = new Set<Guest>()

  get count(): number {
    return this.#guests.size
  }

  /** The oldest guest makes room, so that silent connections cannot keep a follower out. */
  add(guest: Guest): void {
    const [oldest] = this.#guests
    if (this.#guests.size >= GUESTS_MAX) oldest?.destroy()
    this.#guests.add(guest)
  }

  /** A follower stays for good. Throws {@link NoRoom} if a guest turns out to be a client. */
  identify(guest: Guest, caller: Caller): void {
    if (!this.#guests.has(guest) || guest.isStranger) return
    if (caller === 'client') throw new NoRoom()
    if (caller === 'follower') this.#guests.delete(guest)
  }

  delete(guest: Guest): void {
    this.#guests.delete(guest)
  }
}
