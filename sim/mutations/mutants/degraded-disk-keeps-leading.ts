import type { Mutant } from '../mutant.ts'

export const degradedDiskKeepsLeading: Mutant = {
  name: 'degraded-disk-keeps-leading',
  title: 'A node whose disk hangs or is slow sends heartbeats, and so keeps all that it leads',
  source: 'Highwater, hashicorp/raft#503',
  profile: 'degraded',
  needs: ({ plan }) => plan?.story === 'one degraded disk',
  complaint: /^has not stepped aside:/,
  seeds: 5,
  patches: [
    {
      file: 'src/app/node/cluster/degraded-disks.ts',
      find: 'if (!this.#isClosed) this.#tick()',
      replace: '',
    },
  ],
}
