/** The generators of the reference refuse what they cannot read, so that no page misses it. */
import { describe, expect, test } from 'vitest'

import { MetricRegistry } from '#foundation/io'
import { metricsLines } from '../../src/broker/http/metrics-text.ts'
import { logCallsIn } from '../../tools/reference/log-calls.ts'
import { interfacesIn } from '../../tools/reference/pages/http.ts'
import { metricsIn } from '../../tools/reference/pages/metrics.ts'
import { checkDescribed } from '../../tools/reference/sources.ts'

const source = (text: string) => [{ path: 'src/a.ts', text }]

test('a name without a description is refused, and so is a description without a name', () => {
  expect(() => checkDescribed(['a', 'b'], ['b', 'c'], 'x.ts')).toThrow('describe a, remove c')
})

describe('metrics', () => {
  test('are found whatever the registry is called', () => {
    const text = "all.register({ name: 'm', help: 'h', kind: 'gauge', labels: ['l'], collect })"
    expect(metricsIn(source(text))).toMatchObject([{ name: 'm', kind: 'gauge', labels: ['l'] }])
  })

  test.each([
    'io.telemetry.metrics.register(metric)',
    "metrics.register({ name: `a_${b}`, help: 'h', kind: 'gauge', collect })",
    "metrics.register({ name: 'm', help: 'h', kind: 'gauge', labels, collect })",
  ])('cannot be declared as %s', (text) => {
    expect(() => metricsIn(source(text))).toThrow('src/a.ts:1')
  })

  test('cannot have a label that they do not declare', () => {
    const metrics = new MetricRegistry()
    const collect = () => [{ labels: { topic: 't' }, value: 1 }]
    metrics.register({ name: 'm', help: 'h', kind: 'gauge', collect })
    expect(() => [...metricsLines(metrics)]).toThrow('declares the labels')
  })
})

describe('log events', () => {
  test('take their level and fields from the nearest constants above the call', () => {
    const text = `
      function a() { const fields = { wrong } }
      function b() {
        const level = isBad ? 'error' : 'warn'
        const fields = { partition, epoch: 1 }
        this.#io.telemetry.log(level, 'a.b', message, fields)
      }
      function c() { const fields = { wrong } }`
    expect(logCallsIn(source(text))).toEqual([
      { event: 'a.b', levels: ['error', 'warn'], fields: ['partition', 'epoch'] },
    ])
  })

  test('have the field `suppressed` behind a limiter', () => {
    const text = "new LogLimiter(telemetry, clock); limiter.log('warn', `a.${kind}`, message)"
    expect(logCallsIn(source(text))).toMatchObject([{ event: 'a.*', fields: ['suppressed'] }])
  })

  test.each([
    ['event', "telemetry.log('warn', event, message)"],
    ['level', "telemetry.log(level, 'a.b', message)"],
    ['fields', "step.note('info', 'a.b', message, { ...others })"],
  ])('cannot hide their %s', (part, text) => {
    expect(() => logCallsIn(source(text))).toThrow(`the ${part} of the log line at src/a.ts:1`)
  })
})

test('a route shows the interfaces that it names, and those that they name', () => {
  const text = 'interface A { b: readonly B[] }\ninterface B { a: A }\ninterface C {}'
  expect(interfacesIn('An `A`, with the header `Origin`.', source(text))).toEqual([
    'interface A { b: B[] }',
    'interface B { a: A }',
  ])
})
