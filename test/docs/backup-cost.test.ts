/** @module-tag ci */
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, test } from 'vitest'

import { HOUR_MS, MINUTE_MS, Rig } from '../../src/storage/archive/archiver/model.fixture.ts'
import { projectRoot } from '../harness/processes.ts'

const WEEK_MS = 7 * 24 * HOUR_MS

test("a backup makes as many requests of each kind as the manual's cost says", async () => {
  const page = readFileSync(join(projectRoot, 'docs/reference/backup-details.md'), 'utf8')
  const rig = new Rig(1, { retentionMs: WEEK_MS, checkIntervalMs: WEEK_MS })
  const log = rig.source.create('plain', null)
  const writeFor = (ms: number) => rig.run(5_000, ms / 5_000, () => log.append(['key', 'value']))
  await writeFor(MINUTE_MS)
  const before = { ...rig.store.counts }
  await writeFor(HOUR_MS)
  for (const kind of ['put', 'list', 'get'] as const) {
    const monthly = (rig.store.counts[kind] - before[kind]) * 24 * 30
    const [, stated] = new RegExp(`\\| ${kind} \\| About ([\\d,]+) a month`, 'i').exec(page) ?? []
    expect(monthly / Number(stated?.replace(',', '')), `${monthly} of ${kind}`).toBeCloseTo(1, 1)
  }
})
