import type { Exhibit } from '../exhibit.ts'

export const failedDirGoesOn: Exhibit = {
  name: 'failed-dir-goes-on',
  title: 'A log dir whose fsync failed goes on taking records',
  source: 'KAFKA-10778',
  profile: 'storage',
  seeds: 300,
  patches: [
    {
      file: 'src/log/dirs/dir-health.ts',
      find: '\n    return this.fail(error)',
      replace: "\n    return new LogError('TOO_MANY_FILES', error.message, error)",
    },
  ],
}
