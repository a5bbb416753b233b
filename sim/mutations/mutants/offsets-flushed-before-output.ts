import type { Mutant } from '../mutant.ts'

export const offsetsFlushedBeforeOutput: Mutant = {
  name: 'offsets-flushed-before-output',
  title:
    "The groups' offsets flush where their output does not, so a power cut makes a program skip inputs",
  source: 'Highwater',
  profile: 'cluster',
  needs: ({ aimsCuts, racks }) => aimsCuts === true && racks === 'own',
  complaint: /^liveness: .*__consumer_offsets by the manual's rule/,
  seeds: 10,
  patches: [
    {
      file: 'src/kafka/metadata/configs/flush-rules.ts',
      find: 'name === SHARE_STATE_TOPIC) return null',
      replace: "name === SHARE_STATE_TOPIC) return 'oneRack'",
    },
  ],
}
