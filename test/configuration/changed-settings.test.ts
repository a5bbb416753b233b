/** Changes the settings of a running node: what changes, and what the node and the commands say. */
import { afterAll, beforeAll, expect, test } from 'vitest'
import * as m from '#kafka/protocol'
import { buildBatch } from '#kafka/records'
import { alterConfigs, describeConfigs, describeTopics } from '#client/admin'
import { gatherTopics } from '#operations/doctor'
import type { Finding } from '#operations/doctor'
import { highwater } from '../harness/cli.ts'
import { TestClient } from '../harness/client.ts'
import { startInProcess } from '../harness/in-process-node.ts'
import type { InProcessNode } from '../harness/in-process-node.ts'
import { temporaryFolder } from '../harness/processes.ts'
import { WAIT_MS } from '../harness/test-cluster.ts'
import { entryOf } from '../quotas/entries.fixture.ts'

const [TOPIC, BROKER] = [2, 4]
const folder = temporaryFolder('changed-settings')
let node: InProcessNode
let admin: TestClient

const address = (): string => `127.0.0.1:${node.port('PLAINTEXT')}`
const clientOf = (id: string) => new TestClient(address(), WAIT_MS, id)

async function start(): Promise<void> {
  const listeners = 'PLAINTEXT://127.0.0.1:0'
  node = await startInProcess({ listeners, 'node.id': '1', 'log.dirs': `${folder}/data` })
  admin = clientOf('test')
}

async function stop(): Promise<void> {
  await admin.close()
  await node.stop()
}

/** Returns the exit code, a colon, and all output. */
async function hw(line: string): Promise<string> {
  const args = [...line.split(' '), '-b', address()]
  const env = { XDG_CONFIG_HOME: folder }
  const { code, stdout, stderr } = await highwater(args, { env })
  return `${code}: ${stdout}${stderr}`
}

/** Every topic with its partition count, and every value that is set through the cluster. */
async function everything(): Promise<string[]> {
  const topics = await describeTopics(admin, null)
  const lines = topics.map(({ name, partitions }) => `${name} has ${partitions.length}`)
  const targets = topics.map(({ name }) => ({ kind: 'topic', name }) as const)
  for (const target of [
    ...targets,
    ...['', '1'].map((name) => ({ kind: 'broker', name }) as const),
  ]) {
    const own = target.name === '' ? 'all brokers' : target.kind
    for (const { name, value, source } of await describeConfigs(admin, target)) {
      if (source === own) lines.push(`${target.name || 'all'}: ${name}=${value}`)
    }
  }
  return lines
}

const warnings = (): string[] => node.log.filter((line) => line.startsWith('warn config.ignored'))

beforeAll(start)
afterAll(stop)

test('a command changes only what it was asked to change', async () => {
  const steps: Array<[command: string, changes: string[]]> = [
    [
      'topic create a b -p 2 -c segment.ms=7 -c flush.ms=8',
      ['a', 'b'].flatMap((it) => [`+${it} has 2`, `+${it}: segment.ms=7`, `+${it}: flush.ms=8`]),
    ],
    ['topic create a -p 3 -c segment.ms=9 --if-not-exists', []],
    ['topic alter a -s retention.ms=5 -d flush.ms', ['+a: retention.ms=5', '-a: flush.ms=8']],
    ['topic alter b -d flush.ms -s segment.ms=soon', []],
    ['config set topic missing retention.ms=5', []],
    [
      'config set broker default log.roll.ms=3 log.retention.ms=4',
      ['+all: log.roll.ms=3', '+all: log.retention.ms=4'],
    ],
    ['config set broker 1 log.roll.ms=6', ['+1: log.roll.ms=6']],
    ['config delete broker 1 log.roll.ms --dry-run', []],
    ['config delete broker default log.roll.ms', ['-all: log.roll.ms=3']],
  ]
  for (const [command, changes] of steps) {
    const before = await everything()
    const output = await hw(command)
    const after = await everything()
    const found = [
      ...after.filter((line) => !before.includes(line)).map((line) => `+${line}`),
      ...before.filter((line) => !after.includes(line)).map((line) => `-${line}`),
    ]
    expect(found.toSorted(), `${command}\n${output}`).toEqual(changes.toSorted())
  }
})

test('the commands, the log and doctor say that a key has no effect', async () => {
  const NOTE = 'Without effect in this version:'
  const FETCHERS =
    'num.replica.fetchers (a follower fetches from each leader over one or two connections)'
  const LOCAL = 'local.retention.ms (there is no remote storage)'
  expect(await hw('config set broker 1 num.replica.fetchers=2 log.cleaner.threads=2')).toBe(
    `0: Accepted num.replica.fetchers, log.cleaner.threads of broker 1\nhighwater: ${NOTE} ${FETCHERS}\n`,
  )
  expect(await hw('topic create c -c local.retention.ms=5')).toBe(
    `0: Created topic 'c'\nhighwater: ${NOTE} ${LOCAL}\n`,
  )
  expect(await hw('config delete topic c retention.mss --format json')).toContain(
    `"warning":"${NOTE} retention.mss (no such key, did you mean retention.ms?)"`,
  )
  const { findings } = JSON.parse((await hw('doctor --format json')).slice(3)) as {
    findings: Finding[]
  }
  expect(findings.find(({ check }) => check === 'settings-without-effect')?.evidence).toEqual([
    `broker 1: ${FETCHERS}`,
    `topic c: ${LOCAL}`,
  ])
  const logged = [
    `warn config.ignored: ${NOTE} ${FETCHERS}`,
    `warn config.ignored: ${NOTE} ${LOCAL}, set on topic c`,
  ]
  expect(warnings()).toEqual(logged)
  await stop()
  await start()
  expect(warnings()).toEqual(logged)
})

test('Sarama, which takes any message for a failure, gets none', async () => {
  const sarama = clientOf('sarama')
  const changes = [{ name: 'num.io.threads', value: '4' }]
  const ask = (client: TestClient) =>
    alterConfigs(client, { kind: 'broker', name: '' }, changes, true)
  expect(await ask(admin)).toContain('num.io.threads')
  expect(await ask(sarama)).toBeNull()
  await sarama.close()
})

test('flush.before.ack is read-only for MirrorMaker, but changeable and visible', async () => {
  await admin.createTopic('mirrored')
  const target = { kind: 'topic', name: 'mirrored' } as const
  await alterConfigs(admin, target, [{ name: 'flush.before.ack', value: 'false' }], false)
  const { results } = await admin.send(m.DescribeConfigsRequest, m.DescribeConfigsResponse, {
    resources: [{ resourceType: TOPIC, resourceName: 'mirrored', configurationKeys: null }],
  })
  expect(results[0]?.configs.filter(({ readOnly }) => readOnly)).toMatchObject([
    { name: 'flush.before.ack', value: 'false', configSource: 1 },
  ])
  expect(await describeConfigs(admin, target)).toContainEqual(
    expect.objectContaining({ name: 'flush.before.ack', source: 'topic', readOnly: false }),
  )
  const [facts] = await gatherTopics(admin, ['mirrored'])
  expect(facts?.flushBeforeAck).toMatchObject({ value: 'false', origin: 'topic' })
})

test("max.decompressed.message.bytes applies at once, the topic's before the broker's", async () => {
  await admin.createTopic('packed')
  const [topic] = await describeTopics(admin, ['packed'])
  const produce = async (): Promise<string> => {
    const record = { key: null, value: Buffer.alloc(2000), timestampMs: Date.now() }
    const partitionData = [{ index: 0, records: buildBatch([record], { codec: 'gzip' }) }]
    const { responses } = await admin.send(m.ProduceRequest, m.ProduceResponse, {
      transactionalId: null,
      acks: 1,
      timeoutMs: WAIT_MS,
      topicData: [{ name: 'packed', topicId: topic?.topicId ?? '', partitionData }],
    })
    return m.errorName(responses[0]?.partitionResponses[0]?.errorCode ?? -1)
  }
  const name = 'max.decompressed.message.bytes'
  expect(await produce()).toBe('NONE')
  await alterConfigs(admin, { kind: 'broker', name: '' }, [{ name, value: '1000' }], false)
  expect(await produce()).toBe('INVALID_RECORD')
  await alterConfigs(admin, { kind: 'topic', name: 'packed' }, [{ name, value: '3000' }], false)
  expect(await produce()).toBe('NONE')
})

test('changes are answered in the order of the request, also refused and repeated ones', async () => {
  const asked = [`${TOPIC}:a`, `${BROKER}:2`, `${TOPIC}:b`, `${BROKER}:`, `${TOPIC}:b`]
  const resources = asked.map((it) => {
    return { resourceType: Number(it[0]), resourceName: it.slice(2), configs: [] }
  })
  const { responses } = await admin.send(
    m.IncrementalAlterConfigsRequest,
    m.IncrementalAlterConfigsResponse,
    { resources, validateOnly: true },
  )
  expect(responses.map((it) => `${it.resourceType}:${it.resourceName}`)).toEqual(asked)
})

test("a quota's client-id comes before its user", async () => {
  const altered = await admin.send(m.AlterClientQuotasRequest, m.AlterClientQuotasResponse, {
    entries: [entryOf({ user: 'alice', 'client-id': 'app' }, 'producer_byte_rate', 1000)],
    validateOnly: false,
  })
  const described = await admin.send(
    m.DescribeClientQuotasRequest,
    m.DescribeClientQuotasResponse,
    {
      components: [],
      strict: false,
    },
  )
  for (const entries of [altered.entries, described.entries]) {
    expect(entries?.[0]?.entity.map(({ entityType }) => entityType)).toEqual(['client-id', 'user'])
  }
})

test('the commands, the log and doctor say that a value is hindered by another', async () => {
  const NOTE = 'Without effect because of other settings:'
  const WHOLE = '(only whole segments are deleted, so a partition can grow beyond segment.bytes'
  const SIZE = `retention.bytes ${WHOLE}, 1073741824)`
  const AGE = 'retention.ms (cleanup.policy lacks delete)'
  const week = '-c segment.ms=7d'
  expect(await hw(`topic create small ${week} -c retention.bytes=5MiB -c segment.bytes=1MiB`)).toBe(
    "0: Created topic 'small'\n",
  )
  expect(await hw(`topic create large ${week} -c retention.bytes=5MiB`)).toContain(
    `${NOTE} ${SIZE}`,
  )
  expect(await hw('topic create aged -c retention.ms=1d')).not.toContain(NOTE)
  expect(await hw('config set topic aged cleanup.policy=compact')).toContain(`${NOTE} ${AGE}`)
  expect(await hw('config set topic aged flush.ms=5')).not.toContain(NOTE)
  expect(await hw('config set topic small min.insync.replicas=2')).toContain('factor is 1')
  const DEFAULT = `${NOTE} log.${SIZE}`
  expect(await hw('config set broker 1 log.roll.ms=7d log.retention.bytes=5MiB')).toContain(DEFAULT)

  const report = await hw('doctor --format json')
  expect(report).toContain(`topic large: ${SIZE}`)
  expect(report).toContain(`topic aged: ${AGE}`)
  expect(report).not.toContain('topic small: retention.bytes')
  expect(warnings().filter((line) => line.includes(NOTE))).toEqual([
    `warn config.ignored: ${NOTE} ${SIZE}, set on topic large`,
    `warn config.ignored: ${NOTE} ${AGE}, set on topic aged`,
    expect.stringContaining('factor is 1'),
    `warn config.ignored: ${DEFAULT}`,
  ])
  await hw('config delete broker 1 log.roll.ms log.retention.bytes')
})
