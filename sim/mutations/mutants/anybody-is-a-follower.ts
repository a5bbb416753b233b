import type { Mutant } from '../mutant.ts'

export const anybodyIsAFollower: Mutant = {
  name: 'anybody-is-a-follower',
  title: "A client that sends a follower's id is served outside the memory budget",
  source: 'the design of admission',
  profile: 'overload',
  needs: ({ loads }) => (loads.get('impostors') ?? 0) >= 9,
  complaint: /^memory:/,
  seeds: 10,
  patches: [
    {
      file: 'src/broker/server/admission/caller.ts',
      find: "registration?.epoch === replica.brokerEpoch ? 'follower' : 'node'",
      replace: "registration === undefined ? 'node' : 'follower'",
    },
  ],
}
