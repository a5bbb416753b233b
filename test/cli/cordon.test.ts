/** `broker cordon` and `broker uncordon`, and where a cordon shows. */
import { afterAll, beforeAll, expect, test } from 'vitest'
import { highwater } from '../harness/cli.ts'
import { startInProcess } from '../harness/in-process-node.ts'
import type { InProcessNode } from '../harness/in-process-node.ts'
import { Metrics } from '../harness/metrics.ts'
import { freePorts, temporaryFolder } from '../harness/processes.ts'

const folder = temporaryFolder('cordon')
const [a, b] = [`${folder}/a`, `${folder}/b`]
const [httpPort = 0] = await freePorts(1)
let node: InProcessNode

beforeAll(async () => {
  node = await startInProcess({
    listeners: 'PLAINTEXT://127.0.0.1:0',
    'log.dirs': `${a},${b}`,
    'http.listener': `127.0.0.1:${httpPort}`,
  })
})
afterAll(() => node.stop())

/** Returns the exit code, a colon, and all output. */
async function broker(...words: string[]): Promise<string> {
  const args = ['broker', ...words, '-b', `127.0.0.1:${node.port('PLAINTEXT')}`]
  const env = { XDG_CONFIG_HOME: folder }
  const { code, stdout, stderr } = await highwater(args, { env })
  return `${code}: ${stdout}${stderr}`
}

test('a cordon shows in list, describe and the metrics', async () => {
  expect(await broker('cordon', '1', '--log-dir', '/none')).toMatch(/^2: .*found '\/none'/)
  expect(await broker('cordon', '1')).toBe(`0: Broker 1 takes no new replicas in ${a}, ${b}\n`)
  expect(await broker('list')).toMatch(/ up +all log dirs\n$/)

  expect(await broker('uncordon', '1', '--log-dir', a)).toContain(`no new replicas in ${b}\n`)
  expect(await broker('describe')).toMatch(/Broker 1, up, 127.*\/a +online.*\/b +cordoned/s)
  const metrics = await Metrics.of(httpPort)
  const flagOf = (logdirectory: string) =>
    metrics.value('kafka_log_logmanager_logdirectorycordoned', { logdirectory })
  expect([flagOf(a), flagOf(b)]).toEqual([0, 1])
  expect(metrics.value('kafka_log_logmanager_cordonedlogdirectorycount')).toBe(1)
})
