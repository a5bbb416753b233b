import type { World } from '#foundation/simulated'

/** True if a broker refuses to erase because of what a fault has left: a stray, a full or a failed disk. */
export function isRefusedByFault(error: unknown): boolean {
  return /Cannot erase deleted records.*(highwater log strays|Log dir \S+ has failed|has no room|bytes are free|volume is full|NO_SPACE)/.test(
    String(error),
  )
}

/** In one seed of ten, the programs of the profiles `embedded`, `replicated` and `queue` call `erase`. */
export function erases({ seed }: Pick<World, 'seed'>): boolean {
  return seed % 10 === 2
}
