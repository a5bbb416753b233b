import { test } from 'vitest'

import { grow } from './grow.ts'

test(
  'a node grows to three under load, and loses nothing with its first machine',
  { tags: 'long' },
  ({ annotate }) => grow({ rounds: 20, embedded: [] }, annotate),
)

test('so does an embedded node', { tags: 'long' }, ({ annotate }) =>
  grow({ rounds: 500, embedded: [1, 3] }, annotate),
)
