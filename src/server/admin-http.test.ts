import { describe, expect, it } from 'vitest'
import { MetricRegistry } from '../io/index.ts'
import { FLUSH_BUCKETS_MS } from '../log/index.ts'
import { adminHttp } from './admin-http.ts'
import type { AdminSources } from './admin-http.ts'
import { registerLogDirMetrics } from './metrics/durability-metrics.ts'

/** A clock that advances one millisecond each time it is read. */
function slowClock(): AdminSources['clock'] & { turns: number } {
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

function sources(more: Partial<AdminSources> = {}): AdminSources {
  return {
    clock: slowClock(),
    metrics: new MetricRegistry(),
    health: () => ({ isReady: true, reason: null }),
    events: () => [],
    node: () => ({
      clusterId: 'c',
      nodeId: 4,
      version: '1',
      nodeVersion: 'v24',
      nowMs: 5,
      openFilesMax: null,
      logDirs: [],
    }),
    replicas: () => [],
    ...more,
  }
}

async function get(from: AdminSources, path: string): Promise<Response> {
  return adminHttp(from)(new Request(`http://node${path}`))
}

describe('adminHttp', () => {
  it('tells of the replicas of the topics that are asked for, and who tells', async () => {
    const asked: Array<ReadonlySet<string> | null> = []
    const replica = { topic: 'a', partition: 0 } as never
    const from = sources({
      replicas: (topics) => {
        asked.push(topics)
        return [replica, replica]
      },
    })
    const answer = await get(from, '/api/durability?topic=a&topic=b%26')
    expect(await answer.json()).toEqual({
      clusterId: 'c',
      nodeId: 4,
      replicas: [replica, replica],
    })
    expect(await (await get(sources(), '/api/durability')).json()).toMatchObject({ replicas: [] })
    await get(from, '/api/durability')
    expect(asked).toEqual([new Set(['a', 'b&']), null])
  })

  it('lets others have their turn while it tells of ten thousand partitions', async () => {
    const clock = slowClock()
    const metrics = new MetricRegistry()
    const collect = (): { value: number }[] => Array.from({ length: 10_000 }, () => ({ value: 1 }))
    metrics.register({ name: 'm', help: 'h', kind: 'gauge', collect })
    const text = await (await get(sources({ clock, metrics }), '/metrics')).text()
    expect(text.split('\n')).toHaveLength(10_003)
    expect(clock.turns).toBeGreaterThan(1_000)
  })

  it('shows flushes as a histogram that adds up', async () => {
    const metrics = new MetricRegistry()
    const buckets = FLUSH_BUCKETS_MS.map(() => 1).concat(2)
    const flushTimes = { count: 17, sumMs: 1500, buckets, lastAtMs: null }
    registerLogDirMetrics(metrics, () => [
      {
        path: '/d',
        directoryId: null,
        holdsPartitions: true,
        failure: null,
        flushTimes,
        journalFigures: null,
        strays: [],
      },
    ])
    const text = await (await get(sources({ metrics }), '/metrics')).text()
    expect(text).toContain('# TYPE highwater_durability_flush_seconds histogram')
    const line = (rest: string): string => `highwater_durability_flush_seconds${rest}`
    expect(text).toContain(line('_bucket{logdirectory="/d",le="0.00025"} 2'))
    expect(text).toContain(line('_bucket{logdirectory="/d",le="+Inf"} 17'))
    expect(text).toContain(line('_sum{logdirectory="/d"} 1.5'))
    expect(text).toContain('kafka_log_logmanager_logdirectoryoffline{logdirectory="/d"} 0')
  })
})
