import { expect, test } from 'vitest'
import { MAIN } from '../harness/command.ts'
import { Child, run } from '../harness/processes.ts'
import { PATIENT } from './clusters.fixture.ts'

const NODE = process.execPath
const options = { env: { HIGHWATER_TEST_BOOTSTRAP: '' } }
const testCluster = (...args: string[]) => run(NODE, [MAIN, 'test-cluster', ...args], options)

test('the command gets the cluster, and its exit code is passed on', { tags: 'ci' }, async () => {
  const script = '"$0" "$1" topic list --bootstrap "${KAFKA_BOOTSTRAP:?}"; exit 7'
  const { code, stdout } = await testCluster(
    '--brokers',
    '2',
    '--topic',
    'orders:5',
    '--',
    'sh',
    '-c',
    script,
    NODE,
    MAIN,
  )
  expect(stdout).toMatch(/orders\s+5\s+2/)
  expect(code).toBe(7)
})

test('the command finds the schema registry', { tags: 'ci' }, async () => {
  const script = `const { SCHEMA_REGISTRY_URL: url, HIGHWATER_SCHEMA_REGISTRY: same } = process.env
    console.log(url === same, await (await fetch(url + '/subjects')).text())`
  const { stdout } = await testCluster('--brokers', '1', '--schema-registry', NODE, '-e', script)
  expect(stdout).toBe('true []\n')
})

test('SIGTERM reaches the command', { tags: 'ci' }, async () => {
  const child = new Child(
    NODE,
    [MAIN, 'test-cluster', 'sh', '-c', 'echo ready; exec sleep 600'],
    options,
  )
  await child.waitForOutput(/ready/, PATIENT.timeout)
  process.kill(child.pid, 'SIGTERM')
  expect((await child.ended).code).toBe(143)
})

test('a missing program and a bad setting are reported', { tags: 'ci' }, async () => {
  expect(await testCluster('--', 'no-such-program')).toMatchObject({
    code: 127,
    stderr: expect.stringContaining('there is no such program'),
  })
  expect(await testCluster('--set', 'num.partitions=x', '--', 'true')).toMatchObject({
    code: 2,
    stderr: expect.stringContaining('num.partitions'),
  })
})
