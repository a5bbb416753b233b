import type { Mutant } from '../mutant.ts'

export const sickDiskKeepsLeading: Mutant = {
  name: 'sick-disk-keeps-leading',
  title: 'A node whose disk hangs or is slow sends heartbeats, and so keeps all that it leads',
  source: 'Highwater, hashicorp/raft#503',
  profile: 'sick',
  needs: ({ plan }) => plan?.story === 'one sick disk',
  complaint: /^has not stepped aside:/,
  seeds: 5,
  patches: [
    {
      file: 'src/node/cluster/sick-disks.ts',
      find: 'if (!this.#isClosed) this.#tick()',
      replace: '',
    },
  ],
}
