import assert from 'node:assert/strict'
import { readdirSync, statSync } from 'node:fs'
import { join } from 'node:path'
import { test } from 'vitest'
import { packagedCommand } from '../harness/command.ts'

/** The first page brings every panel but those of the schema registry, the job queues and the logs. */
const PAGE_BYTES_MAX = 60_000
/** The console may add 300 KB to the package. This leaves a third of that to the back end. */
const ALL_BYTES_MAX = 200_000

test('the bundle keeps its budget', async ({ annotate }) => {
  const folder = join(await packagedCommand(), '..', '..', 'dist', 'console', 'page')
  const sizeOf = (names: string[]): number =>
    names.reduce((sum, name) => sum + statSync(join(folder, name)).size, 0)
  const names = readdirSync(folder).filter((name) => name.endsWith('.gz'))
  const page = sizeOf(
    names.filter((name) => !/^(decoder|licenses|main-schemas|main-queues)/.test(name)),
  )
  await annotate(
    `gzipped: ${page} bytes for the first page, ${sizeOf(names)} with schemas, queues, decoders and licenses`,
  )
  assert.ok(
    names.some((name) => name.startsWith('main-schemas')),
    'the schemas have no own file',
  )
  assert.ok(page > 0 && page <= PAGE_BYTES_MAX, `the page has ${page} bytes`)
  assert.ok(sizeOf(names) <= ALL_BYTES_MAX, `all files have ${sizeOf(names)} bytes`)
})
