/** @module-tag ci */
import { execFile } from 'node:child_process'
import { join } from 'node:path'
import { promisify } from 'node:util'
import { expect, test } from 'vitest'
import { draftBatch } from '../../runtime/batches.ts'
import { Harness } from './harness.fixture.ts'

async function loadedByNewProcess({ log }: Harness): Promise<unknown> {
  const script = join(import.meta.dirname, 'on-demand.fixture.ts')
  const batch = draftBatch(log, 0, 'uncompressed').toString('hex')
  return JSON.parse((await promisify(execFile)(process.execPath, [script, batch])).stdout)
}

test('a node without a streams group does not import their code', async () => {
  const core = new Harness()
  core.stableGroup('classic', 1)
  expect(await loadedByNewProcess(core)).toEqual({ ids: ['classic'], files: ['on-demand.ts'] })
})

test('a node imports the code of streams groups when it loads the first, and misses none', async () => {
  const core = new Harness()
  core.stableGroup('classic', 1)
  core.enter('a')
  expect(await loadedByNewProcess(core)).toMatchObject({ ids: ['classic', 'g'] })
})
