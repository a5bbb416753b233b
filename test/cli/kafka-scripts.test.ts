/** What `highwater kafka-script` prints for scripts to read. `test:deploy` runs it under the scripts' names. */
import { afterAll, beforeAll, expect, test } from 'vitest'
import { listUsers } from '#client/security'
import type { TestCluster } from '#app/testing'
import { translate } from '../../src/app/cli/kafka-scripts/table.ts'
import { highwater } from '../harness/cli.ts'
import { TestClient } from '../harness/client.ts'
import type { Finished } from '../harness/processes.ts'
import { startTestCluster } from '../harness/test-cluster.ts'

let kafka: TestCluster
let client: TestClient

beforeAll(async () => {
  kafka = await startTestCluster({ brokers: 1 })
  client = new TestClient(kafka.bootstrap)
})

afterAll(async () => {
  await client.close()
  await kafka.close()
})

async function lines(line: string): Promise<readonly string[]> {
  const [name = '', ...words] = line.split(' ')
  const { step } = translate(name, [...words, name === 'cub' ? '-b=k' : '--bootstrap-server=k'])
  if (typeof step !== 'function') throw new Error(`${line} is no task`)
  return step(client)
}

function script(line: string, stdin = ''): Promise<Finished> {
  const words = [...line.split(' '), '--bootstrap-server', kafka.bootstrap]
  return highwater(['kafka-script', ...words], { stdin })
}

test('kafka-topics', async () => {
  const create = 'kafka-topics --create --topic t1 --partitions 2 --config retention.ms=5'
  expect(await lines(create)).toEqual(['Created topic t1.'])
  expect(await lines(`${create} --if-not-exists`)).toEqual([])
  expect(await script(create)).toMatchObject({
    code: 1,
    stdout: "Error while executing topic command : Topic 't1' already exists.\n",
  })
  await lines('kafka-topics --create --topic t10')
  expect(await lines('kafka-topics --list --topic t.*')).toEqual(['t1', 't10'])
  await lines('kafka-topics --alter --topic t1 --partitions 3')
  const [topic, first] = await lines('kafka-topics --describe --topic t1')
  expect(topic).toMatch(
    /^Topic: t1\tTopicId: \S{22}\tPartitionCount: 3\tReplicationFactor: 1\tConfigs: .*retention.ms=5/,
  )
  expect(first).toMatch(/^\tTopic: t1\tPartition: 0\tLeader: 1\tReplicas: 1\tIsr: 1\tElr: /)
  expect(await lines('kafka-topics --describe --under-replicated-partitions')).toEqual([])
  await lines('kafka-topics --delete --topic t1')
  expect(await lines('kafka-topics --list --topic t.*')).toEqual(['t10'])
  await expect(lines('kafka-topics --describe --topic t1')).rejects.toThrow('does not exist')
  expect(await lines('kafka-topics --delete --topic t1 --if-exists')).toEqual([])
})

test('kafka-configs', async () => {
  await lines('kafka-topics --create --topic c --config retention.ms=5')
  const alter = '--alter --add-config cleanup.policy=[compact,delete] --delete-config retention.ms'
  expect(await lines(`kafka-configs --entity-type topics --entity-name c ${alter}`)).toEqual([
    'Completed updating config for topic c.',
  ])
  expect(await lines('kafka-configs --describe --topic c')).toEqual([
    'Dynamic configs for topic c are:',
    '  cleanup.policy=compact,delete sensitive=false',
  ])
  await lines('kafka-configs --alter --broker-defaults --add-config log.retention.ms=7000000')
  expect(await lines('kafka-configs --describe --entity-type brokers --entity-default')).toContain(
    '  log.retention.ms=7000000 sensitive=false',
  )
  await lines(
    'kafka-configs --alter --user u --add-config SCRAM-SHA-256=[iterations=4097,password=p]',
  )
  await lines('kafka-configs --alter --broker-logger 1 --add-config root=WARN')
  expect(
    await lines('kafka-configs --describe --entity-type broker-loggers --entity-name 1'),
  ).toContain('  root=WARN sensitive=false')
  expect((await listUsers(client)).get('u')).toMatchObject([{ iterations: 4097 }])
})

test('the console tools, and the offsets that they leave', async () => {
  await script('kafka-console-producer --topic r --property parse.key=true', 'a\n1\tb\nc\n')
  const consume = 'kafka-console-consumer --topic r'
  const two = '--group g --from-beginning --max-messages 2 --property print.key=true'
  expect(await script(`${consume} ${two}`)).toMatchObject({
    code: 0,
    stdout: 'null\ta\n1\tb\n',
    stderr: 'Processed a total of 2 messages\n',
  })
  expect(await script(`${consume} --timeout-ms 1`)).toMatchObject({ code: 0, stdout: '' })
  expect(await lines('kafka-get-offsets --topic r')).toEqual(['r:0:3'])
  expect(await lines('kafka-consumer-groups --list')).toEqual(['g'])
  const [, , row, , none] = await lines('kafka-consumer-groups --describe --group g --group h')
  expect(row?.split(/ +/)).toEqual(['g', 'r', '0', '2', '3', '1', '-', '-', '-'])
  expect(none).toBe("Error: Consumer group 'h' does not exist.")
})

test('the health checks', async () => {
  const { clusterId } = await client.metadata([])
  expect(await lines('kafka-cluster cluster-id')).toEqual([`Cluster ID: ${clusterId}`])
  expect((await lines('kafka-broker-api-versions'))[0]).toMatch(
    /^\S+:\d+ \(id: 1 rack: \S+\) -> \(\n\tProduce\(0\): \d+ to \d+ \[usable: \d+],\n/,
  )
  expect(await lines('kafka-metadata-quorum describe --status')).toContain(
    `ClusterId:              ${clusterId}`,
  )
  expect(await lines('cub kafka-ready 1 0')).toEqual([])
  await expect(lines('cub kafka-ready 2 0')).rejects.toThrow('found 1 brokers, wanted 2')
})
