import { describe, expect, it } from 'vitest'
import { MetricRegistry } from '#foundation/io'
import type { DurabilityReport } from '#kafka/http-reports'
import { FLUSH_BUCKETS_MS } from '#storage/log'
import type { Partitions } from '#broker/replication'
import { registerLogDirMetrics } from '../server/metrics/log-dir-metrics.ts'
import type { HttpCaller } from './access.ts'
import type { ServedNode } from './route.ts'
import { routerOf } from './router.ts'
import { servedNode } from './served-node.fixture.ts'

/** A clock that advances one millisecond each time it is read. */
function slowClock(): ServedNode['clock'] & { turns: number } {
  let nowMs = 0
  return {
    turns: 0,
    wallMs: () => 0,
    monotonicMs: () => (nowMs += 1),
    soon(callback) {
      this.turns += 1
      queueMicrotask(callback)
    },
    after: () => ({ cancel: () => {} }),
  }
}

async function get(parts: Partial<ServedNode>, path: string): Promise<Response> {
  return routerOf(servedNode(parts))(new Request(`http://node${path}`), null)
}

describe('the routes', () => {
  it('report the usable replicas of the topics that are asked for, and name the node', async () => {
    const active = ['a', 'b&', 'c', 'failed'].map((topic) => ({
      topic,
      isUsable: topic !== 'failed',
      leader: null,
      log: { compaction: null },
      policy: { log: {} },
    }))
    const parts = { partitions: () => ({ openPartitions: () => active }) as unknown as Partitions }
    const answer = await get(parts, '/api/durability?topic=a&topic=b%26')
    expect(await answer.json()).toEqual({
      clusterId: 'c',
      nodeId: 4,
      replicas: ['a', 'b&'].map((topic) => ({ topic, leader: null })),
    })
    expect(await (await get({}, '/api/durability')).json()).toMatchObject({ replicas: [] })
    const all = (await (await get(parts, '/api/durability')).json()) as DurabilityReport
    expect(all.replicas.map(({ topic }) => topic)).toEqual(['a', 'b&', 'c'])
  })

  it("report a share group's partitions, as far as the visitor may describe them", async () => {
    const sharePartitions = (group: string) =>
      ['open', 'hidden'].map((topic) => ({ topic, holders: [{ memberId: group }] }) as never)
    const allows = (_: string, __: string, name?: string): boolean => name !== 'hidden'
    const visitor = {
      session: { principal: 'User:ann' },
      access: { isAuthorized: allows, isAuthorizedUnaudited: allows },
    }
    const ask = async (query: string) =>
      routerOf(servedNode({ sharePartitions }))(
        new Request(`http://node/api/share-group${query}`),
        visitor as unknown as HttpCaller,
      )
    expect(await (await ask('?group=a%26b')).json()).toEqual({
      clusterId: 'c',
      nodeId: 4,
      partitions: [{ topic: 'open', holders: [{ memberId: 'a&b' }] }],
    })
    const refused = await Promise.all(['?group=hidden', '', '?group=a&group=b'].map(ask))
    expect(refused.map(({ status }) => status)).toEqual([403, 400, 400])
  })

  it('let the event loop run while they report ten thousand partitions', async () => {
    const clock = slowClock()
    const metrics = new MetricRegistry()
    const collect = (): { value: number }[] => Array.from({ length: 10_000 }, () => ({ value: 1 }))
    metrics.register({ name: 'm', help: 'h', kind: 'gauge', collect })
    const text = await (await get({ clock, metrics }, '/metrics')).text()
    expect(text.split('\n')).toHaveLength(10_003)
    expect(clock.turns).toBeGreaterThan(1_000)
  })

  it('let it run during the steps of a collector that give no sample', async () => {
    const clock = slowClock()
    const metrics = new MetricRegistry()
    const collect = () => [...Array.from({ length: 10_000 }, () => null), { value: 7 }]
    metrics.register({ name: 'm', help: 'h', kind: 'gauge', collect })
    const text = await (await get({ clock, metrics }, '/metrics')).text()
    expect(text).toBe('# HELP m h\n# TYPE m gauge\nm 7\n')
    expect(clock.turns).toBeGreaterThan(1_000)
  })

  it('are collected only as fast as they are read, so that no scrape keeps its text', async () => {
    const metrics = new MetricRegistry()
    let collected = 0
    function* collect() {
      for (; collected < 10_000; collected++) yield { value: 1 }
    }
    metrics.register({ name: 'm', help: 'h', kind: 'gauge', collect })
    const response = await get({ clock: slowClock(), metrics }, '/metrics')
    await response.body?.getReader().read()
    expect(collected).toBeLessThan(100)
  })

  it('wait for the refresh of a metric, but not for one that hangs', async () => {
    const clock: ServedNode['clock'] = {
      ...slowClock(),
      after(_delayMs, callback) {
        const handle = setImmediate(callback)
        return { cancel: () => clearImmediate(handle) }
      },
    }
    const metrics = new MetricRegistry()
    let value = 0
    const metric = { help: 'h', kind: 'gauge', collect: () => [{ value }] } as const
    metrics.register({ ...metric, name: 'hangs', refresh: () => new Promise(() => {}) })
    const refresh = async (): Promise<void> => void (value = await Promise.resolve(3))
    metrics.register({ ...metric, name: 'm', refresh })
    expect(await (await get({ clock, metrics }, '/metrics')).text()).toContain('\nm 3\n')
  })

  it('escape the values of labels', async () => {
    const metrics = new MetricRegistry()
    const collect = () => [{ labels: { a: 'x"', b: '\\', c: '\n' }, value: 1 }]
    metrics.register({ name: 'm', help: 'h', kind: 'gauge', labels: ['a', 'b', 'c'], collect })
    const text = await (await get({ metrics }, '/metrics')).text()
    expect(text).toContain(String.raw`m{a="x\"",b="\\",c="\n"} 1`)
  })

  it('show flushes as a histogram that adds up', async () => {
    const metrics = new MetricRegistry()
    const buckets = FLUSH_BUCKETS_MS.map(() => 1).concat(2)
    const flushTimes = { count: 17, sumMs: 1500, buckets, lastAtMs: null }
    registerLogDirMetrics(metrics, () => [
      {
        path: '/d',
        directoryId: null,
        holdsPartitions: true,
        isCordoned: false,
        failure: null,
        flushTimes,
        waits: { oldestWaitMs: () => 0, recentFlushMs: () => null },
        diskReading: { state: 'ok', oldestWaitMs: 0, recentFlushMs: null },
        probe: () => Promise.resolve(true),
        journalStats: null,
        strays: [],
      },
    ])
    const text = await (await get({ metrics }, '/metrics')).text()
    expect(text).toContain('# TYPE highwater_durability_flush_seconds histogram')
    const line = (rest: string): string => `highwater_durability_flush_seconds${rest}`
    expect(text).toContain(line('_bucket{logdirectory="/d",le="0.00025"} 2'))
    expect(text).toContain(line('_bucket{logdirectory="/d",le="+Inf"} 17'))
    expect(text).toContain(line('_sum{logdirectory="/d"} 1.5'))
    expect(text).toContain('kafka_log_logmanager_logdirectoryoffline{logdirectory="/d"} 0')
  })
})
