import type { World } from './index.ts'

/** In one seed of ten, the programs of the profiles `embedded`, `replicated` and `queue` call `erase`. */
export function erases({ seed }: Pick<World, 'seed'>): boolean {
  return seed % 10 === 2
}
