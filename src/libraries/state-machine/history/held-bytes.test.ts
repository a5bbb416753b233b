import { metrics } from '@opentelemetry/api'
import type { MeterProvider } from '@opentelemetry/api'
import { expect, onTestFinished, test, vi } from 'vitest'
import { HeldBytes } from './held-bytes.ts'
import { RetentionTable } from './table.ts'

test('a forgotten reader is named in one event, and in the metric at each check', () => {
  const [add, report] = [vi.fn(), vi.fn()]
  const provider = { getMeter: () => ({ createCounter: () => ({ add }) }) }
  metrics.setGlobalMeterProvider(provider as unknown as MeterProvider)
  onTestFinished(() => metrics.disable())
  const table = new RetentionTable([
    { type: 'reader', name: 'forgotten', id: 'a', offset: 0, replaces: null },
    { type: 'reader', name: 'running', id: 'b', offset: 20_000_000, replaces: null },
  ])
  const held = new HeldBytes({ label: 'shop', table, report })
  for (const snapshotOffset of [20_000_000, 20_000_001])
    held.check({ log: 'shop', start: 0, snapshotOffset, recordBytes: 10, freeBytes: Infinity })
  expect(report.mock.calls).toMatchObject([[{ message: expect.stringContaining("'forgotten'") }]])
  const attributes = { 'highwater.log.name': 'shop', 'highwater.log.reader': 'forgotten' }
  expect(add.mock.calls.map((call) => call.slice(0, 2))).toEqual([
    [1, attributes],
    [1, attributes],
  ])
})
