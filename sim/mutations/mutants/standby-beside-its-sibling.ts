import type { Mutant } from '../mutant.ts'

export const standbyBesideItsSibling: Mutant = {
  name: 'standby-beside-its-sibling',
  title: 'A thread gets a task that another thread of its process is still giving up',
  source: 'KIP-1071',
  profile: 'groups',
  needs: ({ nodes, streams }) =>
    nodes.length === 1 &&
    streams !== null &&
    streams.standbyReplicas > 0 &&
    streams.threads.length > 1 &&
    streams.threads.includes(2),
  complaint: /^twice in a process:/,
  seeds: 30,
  patches: [
    {
      file: 'src/broker/coordinators/groups/streams/group.ts',
      find: '      includes(current.revoking[role], subtopologyId, partition),\n',
      replace: '      false,\n',
    },
  ],
}
