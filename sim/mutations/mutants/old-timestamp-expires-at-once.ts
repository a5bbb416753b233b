import type { Mutant } from '../mutant.ts'

export const oldTimestampExpiresAtOnce: Mutant = {
  name: 'old-timestamp-expires-at-once',
  title:
    'Retention goes by timestamps alone, and deletes a record with an old one at the next check',
  source: 'Highwater',
  profile: 'storage',
  needs: ({ hasOldTimestamps, properties, faultKinds }) =>
    hasOldTimestamps &&
    properties.get('log.retention.check.interval.ms') === '500' &&
    !faultKinds.includes('clockJump'),
  complaint: /^(expired early|lost):/,
  seeds: 40,
  patches: [
    {
      file: 'src/storage/log/write/retention.ts',
      find: 'Math.max(maxTimestampMs, segment.lastAppendWallMs())',
      replace: 'maxTimestampMs',
    },
  ],
}
