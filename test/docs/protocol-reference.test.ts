import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { pathToFileURL } from 'node:url'
import { expect, onTestFinished, test } from 'vitest'

import { projectRoot, runOk } from '../harness/processes.ts'
import { startTestCluster } from '../harness/test-cluster.ts'

const page = readFileSync(join(projectRoot, 'docs/reference/protocol.md'), 'utf8')
const block = (language: string): string =>
  page.split(`\`\`\`${language}\n`)[1]?.split('```')[0] ?? ''

test('the example of docs/reference/protocol.md prints what the page shows', async () => {
  const kafka = await startTestCluster({ brokers: 1, topics: { orders: { partitions: 3 } } })
  onTestFinished(async () => {
    await kafka.close()
  })
  const sources = pathToFileURL(join(projectRoot, 'src/kafka/protocol/index.ts')).href
  const { stdout } = await runOk(process.execPath, ['--input-type=module'], {
    stdin: block('js').replace("'highwater/protocol'", JSON.stringify(sources)),
    env: { KAFKA_BOOTSTRAP: kafka.bootstrap },
  })
  expect(stdout).toBe(block('text'))
  expect(stdout).toContain('orders')
})
