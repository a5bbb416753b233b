/** kcat, the command line over Debian's librdkafka: produce, consume, list, query offsets, balanced groups. */
import { setTimeout as sleep } from 'node:timers/promises'
import { describe, test } from 'vitest'

import { eventually } from '../harness/eventually.ts'
import { Child } from '../harness/processes.ts'
import { useBroker } from './broker.ts'
import { codecs, nameMaker } from './context.ts'
import { kcatAt } from './kcat.ts'
import { expect, expectEqual } from './records.ts'

const client = 'kcat'
const name = nameMaker(client)
const bootstrap = await useBroker()
const kcat = kcatAt(bootstrap)

/** The value that kcat prints for each record of a topic, in order. */
async function values(topic: string, args: string[] = []) {
  const all = ['-C', '-t', topic, '-o', 'beginning', '-e', '-q', '-X', 'check.crcs=true', ...args]
  return (await kcat(all)).stdout
}

describe.concurrent('producing', () => {
  const lines = Array.from({ length: 2000 }, (_, index) => `key-${index % 7}:value ${index}`)
  const text = `${lines.join('\n')}\n`
  const wanted = lines.join('\n')
  const roundTrip = async (args: string[]): Promise<void> => {
    // The topic is created by its first produce, in one partition, so kcat sees the order in which it wrote.
    const topic = name('produce')
    await kcat(['-P', '-t', topic, '-K:', ...args], text)
    expectEqual('lines', (await values(topic, ['-K:'])).trimEnd(), wanted)
  }
  for (const codec of codecs) {
    const args = codec === 'none' ? [] : ['-z', codec]
    test(`${client}: produce and consume, ${codec}`, () => roundTrip(args))
  }
  for (const acks of ['0', '1', 'all']) {
    test(`${client}: produce with acks=${acks}`, () => roundTrip(['-X', `topic.acks=${acks}`]))
  }
  test(`${client}: idempotent producer`, () =>
    roundTrip(['-X', 'enable.idempotence=true', '-X', 'batch.num.messages=100']))
})

describe.concurrent('values', () => {
  test(`${client}: null values, headers, chosen partition`, async () => {
    const topic = name('values')
    const args = ['-P', '-t', topic, '-p', '0', '-Z', '-K:', '-H', 'a=1', '-H', 'b=two']
    await kcat(args, 'k1:v1\nk2:\n:v3\n')
    const found = await kcat(['-C', '-t', topic, '-e', '-q', '-f', '%k|%S|%s|%h\\n'])
    const wanted = 'k1|2|v1|a=1,b=two\nk2|-1||a=1,b=two\n|2|v3|a=1,b=two\n'
    expectEqual('records', found.stdout, wanted)
  })
  test(`${client}: JSON envelopes`, async () => {
    const topic = name('json')
    const beforeMs = Date.now()
    await kcat(['-P', '-t', topic, '-K:'], 'k:v\n')
    const found: unknown = JSON.parse(await values(topic, ['-J']))
    const { ts, ...rest } = found as { ts: number }
    const { topic: _, ...record } = rest as Record<string, unknown>
    expect('a fresh timestamp', beforeMs <= ts && ts <= Date.now(), ts)
    const wanted = { partition: 0, offset: 0, tstype: 'create', broker: 0, key: 'k', payload: 'v' }
    expectEqual('record', { ...record, broker: 0 }, wanted)
  })
  test(`${client}: a big message`, async () => {
    const topic = name('big')
    await kcat(['-P', '-t', topic], `${'x'.repeat(999_000)}\n`)
    expectEqual('size', (await values(topic)).trimEnd().length, 999_000)
  })
})

describe.concurrent('queries', () => {
  test(`${client}: list the cluster and a topic`, async () => {
    const topic = name('list')
    await kcat(['-P', '-t', topic], 'x\n')
    const { stdout } = await kcat(['-L', '-J'])
    const listed = JSON.parse(stdout) as {
      brokers: Array<{ id: number; name: string }>
      topics: Array<{ topic: string; partitions: Array<{ partition: number; leader: number }> }>
    }
    expectEqual(
      'brokers',
      listed.brokers.map((broker) => broker.name),
      [bootstrap],
    )
    const found = listed.topics.find((one) => one.topic === topic)
    const leaders = found?.partitions.map((one) => [one.partition, one.leader])
    expectEqual('partitions', leaders, [[0, listed.brokers[0]?.id]])
  })
  test(`${client}: query offsets by time, consume from offsets`, async () => {
    const topic = name('query')
    const beforeMs = Date.now()
    await kcat(['-P', '-t', topic], 'a\nb\n')
    await sleep(20)
    const middleMs = Date.now()
    await sleep(20)
    await kcat(['-P', '-t', topic], 'c\nd\n')
    const query = async (at: number): Promise<string> =>
      (await kcat(['-Q', '-t', `${topic}:0:${at}`])).stdout.trim()
    expectEqual('before', await query(beforeMs - 10_000), `${topic} [0] offset 0`)
    expectEqual('between', await query(middleMs), `${topic} [0] offset 2`)
    expectEqual('after', await query(Date.now() + 60_000), `${topic} [0] offset -1`)
    expectEqual('beginning', await query(-2), `${topic} [0] offset 0`)
    expectEqual('end', await query(-1), `${topic} [0] offset 4`)
    const from = async (offset: string): Promise<string> =>
      (await kcat(['-C', '-t', topic, '-o', offset, '-e', '-q'])).stdout
    expectEqual('from 1', await from('1'), 'b\nc\nd\n')
    expectEqual('the last one', await from('-1'), 'd\n')
    expectEqual('from a time', await from(`s@${middleMs}`), 'c\nd\n')
  })
})

describe.concurrent('groups', () => {
  test(`${client}: balanced consumers, resume after leaving`, async () => {
    const [topic, group] = [name('group'), name('group')]
    await kcat(['-P', '-t', topic], 'one\n')
    const settings = ['-X', 'auto.offset.reset=earliest']
    const start = (): Child =>
      new Child('kcat', ['-b', bootstrap, ...settings, '-u', '-G', group, topic])
    const a = start()
    await eventually('one', () => (a.stdout === 'one\n' ? true : undefined))
    const b = start()
    await b.waitForOutput(/rebalanced/, 120_000)
    // kcat commits what it has read when it is interrupted, and leaves.
    for (const member of [a, b]) {
      member.kill('SIGINT')
      expectEqual('exit code', (await member.ended).code, 0)
    }
    await kcat(['-P', '-t', topic], 'two\nthree\n')
    const c = start()
    await eventually('the rest', () => (c.stdout.includes('three') ? true : undefined))
    c.kill('SIGINT')
    await c.ended
    expectEqual('what was left', c.stdout, 'two\nthree\n')
  })
})
