/**
 * What an operator does to the log dirs of a real node: another order, and folders that are no replicas.
 *
 * @module-tag ci
 */
import { cpSync, existsSync } from 'node:fs'
import { join } from 'node:path'
import { expect, onTestFinished, test } from 'vitest'
import { highwater } from '../harness/cli.ts'
import { HighwaterNode } from '../harness/highwater.ts'
import { temporaryFolder } from '../harness/processes.ts'

test('a node refuses its log dirs in another order, and its strays can be deleted', async () => {
  const folder = temporaryFolder('log-dirs')
  const [a, b] = [join(folder, 'a'), join(folder, 'b')]
  const node = await HighwaterNode.create({ logDir: `${a},${b}` })
  onTestFinished(async () => (node.child.running ? node.stop() : undefined))
  await node.start()
  await highwater(['produce', 'orders', '-b', node.bootstrap], { stdin: 'one\n' })
  const stray = join(b, 'copy-0')
  cpSync(join(a, 'orders-0'), stray, { recursive: true })

  const refused = await highwater(['log', 'strays', a, b, '--delete'])
  expect([refused.code, existsSync(stray)]).toEqual([1, true])
  expect(refused.stdout).toMatch(/copy-0 .* no topic has this name/)
  expect(refused.stderr).toContain('its node is running')
  await node.stop()

  const swapped = await HighwaterNode.create({ logDir: `${b},${a}` })
  swapped.launch()
  expect((await swapped.child.ended).code).toBe(2)
  expect(swapped.child.stderr).toContain(`Set metadata.log.dir=${a}`)
  expect(existsSync(join(b, '__cluster_metadata-0'))).toBe(false)

  const dry = await highwater(['log', 'strays', a, b, '--delete', '--dry-run'])
  expect([dry.code, existsSync(stray)]).toEqual([0, true])
  expect(dry.stdout).toContain(`Would delete ${stray} (`)

  const done = await highwater([
    'log',
    'strays',
    a,
    b,
    '--delete',
    '--only',
    'copy-0',
    '--format',
    'json',
  ])
  expect([done.code, existsSync(stray)]).toEqual([0, false])
  expect(JSON.parse(done.stdout)).toMatchObject({
    strays: [{ logDir: b, name: 'copy-0', reason: 'unknown-topic', deleted: true }],
  })
})
