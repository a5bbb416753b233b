import type { Mutant } from '../mutant.ts'

export const oldOnlyVoterLeads: Mutant = {
  name: 'old-only-voter-leads',
  title: 'A disk from before the growth leads as the only voter, whatever the others know',
  source: 'Highwater',
  profile: 'join',
  needs: ({ accidents }) => accidents[0] === 'rollbacks to one voter',
  complaint: /^(copy serves|stale read|disagreement):/,
  seeds: 10,
  patches: [
    {
      file: 'src/broker/quorum/copies/rules.ts',
      find: 'if (!isAhead && (!hasGrown || hasShrunk)) return null',
      replace: 'return null',
    },
  ],
}
