import type { Mutant } from '../mutant.ts'

export const cleaningIgnoresHolds: Mutant = {
  name: 'cleaning-ignores-holds',
  title: 'Cleaning deletes the packs that a running restore needs',
  source: 'litestream #1270',
  profile: 'backup',
  needs: ({ nodes, restoresEarly, retentionMs, intervalMs, operations }) =>
    nodes.length === 1 &&
    restoresEarly &&
    retentionMs === 2_000 &&
    intervalMs === 600 &&
    operations >= 120,
  complaint: /^hold:/,
  seeds: 30,
  patches: [
    {
      file: 'src/storage/archive/holds.ts',
      find: 'return alive.size > 0',
      replace: 'return false',
    },
  ],
}
