/** A checkout on the oldest Node: each test runs some of our other tests there, in a vitest of its own. */
import { existsSync, globSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { describe, expect, test } from 'vitest'

import { depth, type Depth } from '../harness/depth.ts'
import { NODES, pathWithNode } from '../harness/nodes.ts'
import { projectRoot, run } from '../harness/processes.ts'

/** They use the parts of Node that differ between its versions. */
const NEAR_NODE = ['src/foundation/io/', 'src/kafka/records/compression/']
/** Their simulated faults judge our own logic, not Node's. The clients' tests run their code. */
const SIMULATED = /\/(io|log|state-machine|store|embedded-log|node|quorum|replication)\/$/
const OTHER_MODULES = globSync(['src/client/index.ts', 'src/*/*/index.ts'], { cwd: projectRoot })
  .map((index) => `${dirname(index)}/`)
  .filter((directory) => !SIMULATED.test(directory))

/** The test's own timeout comes first. */
const RUN_TIMEOUT_MS = 3_600_000

describe(`the sources on Node ${NODES.oldest}`, () => {
  const unitsPass = (paths: readonly string[]): Promise<void> => pass('quick', paths)
  const clientsPass = (file: string, ...flags: readonly string[]): Promise<void> =>
    pass(depth, [`test/clients/${file}.e2e.ts`], flags)

  test('the unit tests of io and compression', { tags: 'long' }, () => unitsPass(NEAR_NODE))
  test('the unit tests of other modules', { tags: 'long' }, () => unitsPass(OTHER_MODULES))
  test('kcat', () => clientsPass('kcat'))
  test('kafkajs', { tags: 'long' }, () => clientsPass('kafkajs/kafkajs'))
  test('@platformatic/kafka', { tags: 'long' }, () => clientsPass('platformatic/platformatic'))
  test('groups while nodes are killed', { tags: 'long' }, () => clientsPass('groups/failover'))

  test('clients read what others have written', { tags: 'long' }, async () => {
    const client = '(kcat|kafkajs|@platformatic/kafka)'
    await clientsPass('corpora', '-t', `written by ${client}[ >]+${client}: read`)
  })
})

/** Fails unless the tests under `paths` pass, and at least one has run. */
async function pass(
  TEST_DEPTH: Depth,
  paths: readonly string[],
  flags: readonly string[] = [],
): Promise<void> {
  // Vitest ignores a path that matches nothing, as long as another one does.
  expect(paths.filter((path) => !existsSync(join(projectRoot, path)))).toEqual([])
  const vitest = ['node_modules/vitest/vitest.mjs', 'run', '--maxWorkers=1', '--no-cache']
  const PATH = await pathWithNode(NODES.oldest)
  const { code, stdout, stderr } = await run('node', [...vitest, ...paths, ...flags], {
    env: { PATH, NO_COLOR: '1', TEST_DEPTH, TEST_FROM_SOURCES: '1' },
    timeoutMs: RUN_TIMEOUT_MS,
  })
  expect(code, `${stdout.slice(-3000)}\n${stderr.slice(-12_000)}`).toBe(0)
  expect(stdout).toMatch(/^[1-9]\d* passed, 0 failed, \d+ skipped$/m)
}
