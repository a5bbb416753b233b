/**
 * The job queue under `kill -9` and a power cut. Its short form is the simulator's profile `queue`.
 *
 * @module-tag long
 */
import { test } from 'vitest'

import { firstSeed as seed } from '../harness/depth.ts'
import { jobQueue } from './job-queue.ts'

test('none of 100,000 jobs is lost, and no id or due time makes two', ({ annotate }) =>
  jobQueue({ jobs: 100_000, rounds: 1, seed }, annotate))
