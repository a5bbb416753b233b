import { AsyncLocalStorage } from 'node:async_hooks'
import { context, propagation, ROOT_CONTEXT, trace } from '@opentelemetry/api'
import type { Context, Span, Tracer } from '@opentelemetry/api'
import { expect, onTestFinished, test } from 'vitest'
import { replicated } from './store-world.fixture.ts'
import { addTopic, committed } from './topics.fixture.ts'

const pathOf = (it: Context): string => trace.getSpanContext(it)?.spanId ?? ''
const spanAt = (spanId: string): Span =>
  trace.wrapSpanContext({ traceId: '', spanId, traceFlags: 1 })

/** The least SDK: a span's id is the path of names that leads to it, and the header `path` carries it. */
function registerSdk(): void {
  const storage = new AsyncLocalStorage<Context>()
  const startSpan: Tracer['startSpan'] = (name, _, parent = ROOT_CONTEXT) =>
    spanAt(`${pathOf(parent)} > ${name}`)
  trace.setGlobalTracerProvider({ getTracer: () => ({ startSpan }) as Tracer })
  context.setGlobalContextManager({
    active: () => storage.getStore() ?? ROOT_CONTEXT,
    with: (it: Context, work: () => unknown) => storage.run(it, work),
    disable: () => storage.disable(),
  } as never)
  propagation.setGlobalPropagator({
    inject: (it, carrier, setter) => setter.set(carrier, 'path', pathOf(it)),
    extract: (it, carrier, getter) =>
      trace.setSpan(it, spanAt(String(getter.get(carrier, 'path')))),
    fields: () => ['path'],
  })
  onTestFinished(() => [trace, context, propagation].forEach((it) => it.disable()))
}

test(
  'a trace goes on from a record through its transaction into a topic and a handler',
  replicated(async (place) => {
    registerSdk()
    await addTopic(place, 'in')
    await addTopic(place, 'out')
    const source = await place.open({ outboxes: { mails: { topic: 'in' } } }, 'source')
    await source.transact((tx) => tx.send('mails', 'a', { headers: { path: 'order' } }))
    let handledIn = ''
    await place.open({
      inboxes: { in: (tx) => [tx.send('mails', 'b'), tx.send('letters', 'c')] },
      outboxes: {
        mails: { topic: 'out' },
        letters: { handle: () => (handledIn = pathOf(context.active())) },
      },
    })
    await place.world.sleep(5000)
    const [record] = await committed(place, 'out')
    expect([String(record?.headers[0]?.value), handledIn]).toEqual([
      'order > process in > send mails',
      'order > process in > send letters > process letters',
    ])
  }),
)
