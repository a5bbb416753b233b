/** What OpenTelemetry's own SDK gets from the libraries. It exports only to memory. */
import { createRequire } from 'node:module'
import { context, metrics, propagation, SpanKind, SpanStatusCode, trace } from '@opentelemetry/api'
import type { Attributes, Link, SpanContext, SpanStatus } from '@opentelemetry/api'
import { afterEach, beforeEach, describe, expect, onTestFinished, test, vi } from 'vitest'

import { hostInstrumentation, sleep } from '#foundation/io'
import * as embedded from '#libraries/embedded-log'
import { FinalError } from '#libraries/queue'
import * as replicated from '#libraries/replicated-log/package'
import { installOpenTelemetry } from '../harness/opentelemetry.ts'
import { temporaryFolder } from '../harness/processes.ts'
import { startTestCluster } from '../harness/test-cluster.ts'
import { failureOf, inWorld } from './queue-world.fixture.ts'

interface EndedSpan {
  name: string
  kind: SpanKind
  attributes: Attributes
  status: SpanStatus
  links: Link[]
  parentSpanContext?: SpanContext
  spanContext(): SpanContext
}

interface Metric {
  descriptor: { name: string }
  dataPoints: Array<{ attributes: Attributes; value: number | { count: number; sum: number } }>
}

const load = createRequire(await installOpenTelemetry())
const { NodeSDK } = load('@opentelemetry/sdk-node')
const { MetricReader } = load('@opentelemetry/sdk-metrics')

let spans: EndedSpan[]
let brokenHook: 'start' | 'end' | null
let collect: () => Promise<Metric[]>

beforeEach(() => {
  spans = []
  brokenHook = null
  const reader = new MetricReader()
  collect = async () => {
    const scopes: Array<{ metrics: Metric[] }> = (await reader.collect()).resourceMetrics
      .scopeMetrics
    return scopes.flatMap((it) => it.metrics)
  }
  const processor = {
    onStart() {
      if (brokenHook === 'start') throw new Error('a bug in a processor')
    },
    onEnd(span: EndedSpan) {
      if (brokenHook === 'end') throw new Error('a bug in a processor')
      spans.push(span)
    },
  }
  new NodeSDK({
    autoDetectResources: false,
    spanProcessors: [processor],
    metricReaders: [reader],
    logRecordProcessors: [],
  }).start()
})

afterEach(() => {
  for (const api of [trace, metrics, context, propagation]) api.disable()
})

const named = (name: string) => spans.filter((it) => it.name === name)
const parentsOf = (name: string) => named(name).map((it) => it.parentSpanContext?.spanId)
const idOf = (name: string) => named(name)[0]?.spanContext().spanId ?? 'no such span'

function inSpan<T>(name: string, work: () => Promise<T>): Promise<T> {
  return trace.getTracer('test').startActiveSpan(name, (span) => work().finally(() => span.end()))
}

async function pointsOf(name: string): Promise<Metric['dataPoints']> {
  return (await collect()).find((it) => it.descriptor.name === name)?.dataPoints ?? []
}

/** By outcome and type of error; `ok` where there is neither. */
async function countsOf(name: string): Promise<Record<string, number>> {
  const entries = (await pointsOf(name)).map(({ attributes, value }) => [
    [attributes['highwater.job.outcome'], attributes['error.type']].join(' ').trim() || 'ok',
    typeof value === 'number' ? value : value.count,
  ])
  return Object.fromEntries(entries)
}

test(
  'a trace and its baggage follow a job through a delay, a retry and a dead letter',
  inWorld(async (world) => {
    const queue = await world.open('q')
    const baggage = propagation.createBaggage({ tenant: { value: 'north' } })
    await context.with(propagation.setBaggage(context.active(), baggage), () =>
      inSpan('request', () => queue.add(1, { id: 'own', delayMs: 5_000 })),
    )
    const tenants: unknown[] = []
    const handler = async () => {
      await sleep(world.io.clock, 10)
      await inSpan('query', async () => {})
      if (tenants.push(propagation.getActiveBaggage()?.getEntry('tenant')?.value) < 3)
        throw new RangeError('busy')
    }
    queue.work(handler, { attempts: 2 })
    await queue.idle({ delayed: true })
    await queue.retryDeadLetters()
    await queue.idle()

    expect(tenants).toEqual(['north', 'north', 'north'])
    expect(spans).toHaveLength(8)
    expect(parentsOf('add q')).toEqual([idOf('request')])
    expect(named('add q')[0]?.kind).toBe(SpanKind.PRODUCER)
    const add = { spanId: idOf('add q') }
    const failed = { code: SpanStatusCode.ERROR, message: 'RangeError: busy' }
    const attempt = (number: number, outcome: string, status: object) => ({
      kind: SpanKind.CONSUMER,
      parentSpanContext: add,
      links: [{ context: add }],
      status,
      attributes: {
        'messaging.message.id': 'own',
        'highwater.job.attempt': number,
        'highwater.job.outcome': outcome,
      },
    })
    expect(named('process q')).toMatchObject([
      attempt(1, 'failed', failed),
      attempt(2, 'dead', failed),
      attempt(1, 'done', { code: SpanStatusCode.UNSET }),
    ])
    expect(parentsOf('query')).toEqual(named('process q').map((it) => it.spanContext().spanId))
  }),
)

test(
  "an attempt's parent comes from the job's headers, never from the caller of work",
  inWorld(async (world) => {
    const queue = await world.open('q')
    const spanId = 'b'.repeat(16)
    await queue.add(1, { headers: { traceparent: `00-${'a'.repeat(32)}-${spanId}-01` } })
    await queue.add(2, { headers: { traceparent: 'nonsense' } })
    await world.produce('q', '3')
    await inSpan('startup', async () => queue.work(() => {}))
    await queue.idle()
    expect(parentsOf('process q')).toEqual([spanId, undefined, undefined])
    expect(spans[0]).toMatchObject({ kind: SpanKind.CLIENT, links: [{ context: { spanId } }] })
  }),
)

test(
  'metrics count each attempt by its outcome, also without a tracer',
  inWorld(async (world) => {
    trace.disable()
    const queue = await world.open<string>('q')
    for (const value of ['done', 'final', 'text', 'hang']) await queue.add(value)
    await failureOf(queue.add('x'.repeat(2e6)))
    await sleep(world.io.clock, 20_000)
    let startCount = 0
    const handler = async ({ value }: { value: string }) => {
      startCount += 1
      if (value === 'final') throw new FinalError('no')
      if (value === 'text') await Promise.reject({ name: 'Ada' })
      if (value === 'hang') await new Promise(() => {})
    }
    queue.work(handler, { attempts: 2, timeoutMs: 3_000, concurrency: 4 })
    await world.until(() => startCount === 6)
    await queue.close({ timeoutMs: 0 })

    const outcomes = {
      done: 1,
      'dead FinalError': 1,
      'failed _OTHER': 1,
      'dead _OTHER': 1,
      'failed TIMED_OUT': 1,
      interrupted: 1,
    }
    expect(await countsOf('highwater.queue.attempts')).toEqual(outcomes)
    expect(await countsOf('messaging.process.duration')).toEqual(outcomes)
    expect(await countsOf('messaging.client.consumed.messages')).toEqual({ ok: 6 })
    for (const name of ['sent.messages', 'operation.duration'])
      expect(await countsOf(`messaging.client.${name}`)).toEqual({ ok: 4, TOO_LARGE: 1 })
    expect(await pointsOf('highwater.queue.wait.duration')).toMatchObject([
      { value: { count: 6, min: expect.closeTo(0, 0), max: expect.closeTo(24, -1) } },
    ])
  }),
)

test(
  'neither a processor that throws nor a context that does not fit fails a job',
  inWorld(async (world) => {
    const queue = await world.open('q')
    let runCount = 0
    queue.work(() => runCount++)
    for (brokenHook of ['start', 'end'] as const) {
      await queue.add(1)
      await queue.idle()
    }
    const baggage = propagation.createBaggage({ long: { value: 'x'.repeat(3_000) } })
    await context.with(propagation.setBaggage(context.active(), baggage), () =>
      queue.add('x'.repeat(2 ** 20 - 1_000)),
    )
    await queue.idle()
    expect([runCount, world.reports]).toEqual([3, []])
  }),
)

test.for([
  ['', ['add q', 'commit', 'process q']],
  ['queue', ['add q', 'process q']],
  ['none', []],
  ['off', ['add q', 'commit', 'process q']],
] as const)(
  "HIGHWATER_SPANS='%s' leaves the spans %j, the trace and the metrics",
  ([choice, names]) => {
    vi.stubEnv('HIGHWATER_SPANS', choice)
    const warn = vi.spyOn(process, 'emitWarning').mockImplementation(() => {})
    onTestFinished(() => {
      vi.unstubAllEnvs()
      warn.mockRestore()
    })
    return inWorld(async (world) => {
      const queue = await world.open('q')
      await inSpan('request', () => queue.add(1))
      queue.work(() => inSpan('query', async () => {}))
      await queue.idle()
      for (const kind of ['internal', 'client'] as const)
        hostInstrumentation()?.startSpan({ name: 'commit', kind, attributes: {} }).end({})
      expect(new Set(spans.map(({ name }) => name))).toEqual(
        new Set([...names, 'request', 'query']),
      )
      const [request, query] = ['request', 'query'].map((it) => named(it)[0]?.spanContext().traceId)
      expect(query).toBe(request)
      expect(await countsOf('highwater.queue.attempts')).toEqual({ done: 1 })
      const warnings = warn.mock.calls.filter(([text]) =>
        String(text).includes('HIGHWATER_SPANS=off'),
      )
      expect(warnings).toHaveLength(choice === 'off' ? 1 : 0)
    })()
  },
)

test('the libraries stop reporting when the providers are removed', () => {
  expect(hostInstrumentation()).not.toBeNull()
  trace.disable()
  metrics.disable()
  expect(hostInstrumentation()).toBeNull()
})

describe.each(['embedded', 'replicated'])('%s', (kind) => {
  async function place() {
    if (kind === 'embedded') return { library: embedded, name: temporaryFolder('log'), options: {} }
    const cluster = await startTestCluster({ brokers: 1 })
    onTestFinished(async () => {
      await cluster.close()
    })
    const library = replicated as unknown as typeof embedded
    return { library, name: 'shop', options: { brokers: cluster.bootstrap } as object }
  }

  test('a log reports each commit and snapshot once', async () => {
    const { library, name, options } = await place()
    const log = await library.openLog(name, options)
    const commit = () => Promise.all([log.commit('a'), log.commitAll(['b', 'c'])])
    expect(await inSpan('request', commit)).toEqual([0, 1])
    await log.saveSnapshot({ offset: 3, data: Buffer.alloc(5_000) })
    await log.close()
    await expect(log.commit('late')).rejects.toMatchObject({ code: 'CLOSED' })

    expect(parentsOf(`commit ${name}`)).toEqual([idOf('request'), idOf('request'), undefined])
    expect(spans.at(-1)?.status.code).toBe(SpanStatusCode.ERROR)
    expect(await countsOf('highwater.log.commit.duration')).toEqual({ ok: 2, CLOSED: 1 })
    expect(await countsOf('highwater.log.snapshot.duration')).toEqual({ ok: 1 })
    expect(await pointsOf('highwater.log.snapshot.size')).toMatchObject([
      { attributes: { 'highwater.log.name': name }, value: { sum: expect.closeTo(5_000, -2) } },
    ])
  })

  test('a state machine reports each commit once, and a snapshot that it cannot encode', async () => {
    const { library, name, options } = await place()
    const machine = await library.openStateMachine(name, {
      ...options,
      initial: (): { last?: unknown } => ({}),
      apply(state, change: string) {
        state.last = change === 'short' ? change : () => {}
        return change.length
      },
      snapshotBytes: 4_096,
      onEvent() {},
    })
    expect(await inSpan('request', () => machine.commit('short'))).toBe(5)
    await machine.snapshot()
    await machine.commit('x'.repeat(5_000))
    await machine.close()

    expect(parentsOf(`commit ${name}`)).toEqual([idOf('request'), undefined])
    expect(await countsOf('highwater.log.snapshot.duration')).toEqual({ ok: 1 })
    expect(await pointsOf('highwater.log.snapshot.failures')).toMatchObject([{ value: 1 }])
  })
})
