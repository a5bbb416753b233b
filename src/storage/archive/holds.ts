/**
 * A hold is an empty object with which a reader asks cleaning to wait. The reader periodically
 * replaces its hold with a hold of a new name, so the hold of a reader that has died expires.
 */
import { ObjectStoreError } from '#foundation/io'
import type { Timer } from '#foundation/io'
import type { Folder } from './folder.ts'
import { holdName, HOLDS, TOKEN_BYTES, untilMsOfHold } from './format/names.ts'

const HOLD_MS = 15 * 60_000
const RENEWAL_MS = 3 * 60_000
/** How far a reader's clock may be behind the writer's. */
const SKEW_MS = 60 * 60_000

export interface Hold extends AsyncDisposable {
  /** Never rejects for the store's sake: a hold that stays behind runs out. */
  release(): Promise<void>
}

/** Resolves when the hold is in the store, or `onWarning` has been told why it is not. */
export async function takeHold(
  folder: Folder,
  onWarning: (message: string) => void,
): Promise<Hold> {
  const { clock, entropy } = folder.deps
  let held: string | null = null
  let timer: Timer | undefined
  let hasWarned = false
  const drop = async (key: string | null): Promise<void> => {
    if (key !== null) await folder.delete(key).catch(onlyStoreError)
  }
  const renew = async (): Promise<void> => {
    const token = entropy.randomBytes(TOKEN_BYTES).toString('hex')
    const key = HOLDS + holdName(Math.max(0, clock.wallMs()) + HOLD_MS, token)
    try {
      await folder.put(key, [])
      await drop(held)
      held = key
    } catch (error) {
      const { message } = onlyStoreError(error)
      if (!hasWarned) {
        onWarning(
          `Cannot ask the archive's cleaning to wait, so a point at the end of the retention may vanish while it is read: ${message}`,
        )
      }
      hasWarned = true
    }
    timer = clock.after(RENEWAL_MS, () => void (renewal = renew()))
  }
  let renewal = renew()
  await renewal
  const release = async (): Promise<void> => {
    await renewal
    timer?.cancel()
    await drop(held)
    held = null
  }
  return { release, [Symbol.asyncDispose]: release }
}

function onlyStoreError(error: unknown): ObjectStoreError {
  if (error instanceof ObjectStoreError) return error
  throw error
}

/** The writer's view of the holds. */
export class HoldWatch {
  readonly #folder: Folder
  /** When each was first seen. So a hold runs out even if its reader's clock was years ahead. */
  #seenAtMs = new Map<string, number>()

  constructor(folder: Folder) {
    this.#folder = folder
  }

  /** Whether any hold is alive. Deletes the others. */
  async isHeld(): Promise<boolean> {
    const { clock } = this.#folder.deps
    const alive = new Map<string, number>()
    const dead: string[] = []
    // Taken first: a pause after the listing must not make its holds look old.
    const nowMs = clock.monotonicMs()
    const wallMs = clock.wallMs()
    for await (const name of this.#folder.list(HOLDS)) {
      const untilMs = untilMsOfHold(name)
      if (untilMs === null) continue
      const seenAtMs = this.#seenAtMs.get(name) ?? clock.monotonicMs()
      if (untilMs + SKEW_MS < wallMs || seenAtMs + HOLD_MS < nowMs) dead.push(name)
      else alive.set(name, seenAtMs)
    }
    for (const name of dead) await this.#folder.delete(HOLDS + name)
    this.#seenAtMs = alive
    return alive.size > 0
  }
}
