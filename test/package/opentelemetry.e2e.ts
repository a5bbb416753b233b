/** The tarball in real processes, with OpenTelemetry's own Node SDK. It exports only to a file. */
import { readdirSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { build } from 'rolldown'
import { expect, test } from 'vitest'

import { linkOpenTelemetry } from '../harness/opentelemetry.ts'
import { Child, freePorts, runOk, temporaryFolder } from '../harness/processes.ts'
import { START_TIMEOUT_MS } from './checks.ts'
import { bareProject } from './installed.ts'

const TRACING = `
const { NodeSDK } = require('@opentelemetry/sdk-node')
const { HttpInstrumentation } = require('@opentelemetry/instrumentation-http')
const traceExporter = {
  export(spans, done) {
    for (const it of spans) {
      const span = { ...it.spanContext(), name: it.name, parent: it.parentSpanContext?.spanId, pid: process.pid }
      require('node:fs').appendFileSync(process.env.SPANS, JSON.stringify(span) + '\\n')
    }
    done({ code: 0 })
  },
  async shutdown() {},
}
const instrumentations = [new HttpInstrumentation()]
const sdk = new NodeSDK({ traceExporter, instrumentations, autoDetectResources: false, metricReaders: [], logRecordProcessors: [] })
sdk.start()
process.once('beforeExit', () => sdk.shutdown())
// As an exporter for Prometheus does. It fails if it runs twice.
require('node:http').createServer().listen(process.env.AGENT_PORT, '127.0.0.1').unref()`

const SHOP = `
import { createServer } from 'node:http'
import { openLog } from 'highwater/log'
import { startNode } from 'highwater/node'
import { openQueue } from 'highwater/queue'
const node = await startNode({ data: './data' })
const orders = await openLog('orders')
const mails = await openQueue('mails', { brokers: node.addresses })
const server = createServer(async (request, response) => {
  await orders.commit('order')
  await mails.add('mail', { delayMs: 100 })
  response.end(node.addresses[0])
}).listen(0, '127.0.0.1', () => console.log(server.address().port))
process.once('SIGTERM', async () => {
  for (const it of [server, orders, mails, node]) await it.close()
})`

/** Runs one attempt. */
const WORKER = `
const { openQueue } = require('highwater/queue')
const { trace } = require('@opentelemetry/api')
openQueue('mails', { brokers: process.argv[2], onError() {} }).then((mails) =>
  mails.work((job) => {
    void mails.close()
    if (job.attempt === 1) throw new Error('busy')
    trace.getTracer('shop').startSpan('smtp').end()
  }),
)`

type Span = Record<'name' | 'traceId' | 'spanId' | 'parent' | 'pid', string>

test('a request, its job and a retry in another process form one trace', async () => {
  const project = await bareProject()
  const cwd = project.folder
  await linkOpenTelemetry(cwd)
  project.write('tracing.cjs', TRACING)
  project.write('shop.mjs', SHOP)
  project.write('worker.cjs', WORKER)
  // The second worker is a bundle, with its own copy of the API and no packages beside it.
  const bundle = join(temporaryFolder('bundle'), 'worker.cjs')
  const output = { file: bundle, format: 'cjs', codeSplitting: false } as const
  await build({ input: join(cwd, 'worker.cjs'), platform: 'node', output })
  const SPANS = join(cwd, 'spans.jsonl')
  const optionsFor = (port: number) => ({
    cwd,
    env: { NODE_OPTIONS: '--require ./tracing.cjs', SPANS, AGENT_PORT: String(port) },
  })

  const [agentPort = 0] = await freePorts(1)
  const shop = new Child(process.execPath, ['shop.mjs'], optionsFor(agentPort))
  await shop.waitForOutput(/^\d+\n/, START_TIMEOUT_MS)
  const response = await fetch(`http://127.0.0.1:${shop.stdout.trim()}`, { method: 'POST' })
  const broker = await response.text()
  for (const worker of ['worker.cjs', bundle])
    await runOk(process.execPath, [worker, broker], optionsFor(0))
  expect(await shop.stop()).toMatchObject({ code: 0 })

  const lines = readFileSync(SPANS, 'utf8').trim().split('\n')
  const spans = lines.map((line) => JSON.parse(line) as Span)
  const pathOf = ({ name, parent }: Span): string =>
    [...spans.filter((it) => it.spanId === parent).map(pathOf), name].join(' > ')
  expect(spans.map(pathOf).toSorted()).toEqual([
    'POST',
    'POST > add mails',
    'POST > add mails > process mails',
    'POST > add mails > process mails',
    'POST > add mails > process mails > smtp',
    'POST > commit orders',
  ])
  expect(new Set(spans.map((it) => it.traceId)).size).toBe(1)
  expect(new Set(spans.map((it) => it.pid)).size).toBe(3)
})

test('the optional peer is not installed, and no code or type of the package imports it', async () => {
  const modules = join((await bareProject()).folder, 'node_modules')
  expect(readdirSync(modules)).not.toContain('@opentelemetry')
  const dist = join(modules, 'highwater/dist')
  const files = readdirSync(dist, { recursive: true, encoding: 'utf8' })
  const filesWith = (pattern: RegExp): string[] =>
    files.filter(
      (it) => /\.c?[jt]s$/.test(it) && pattern.test(readFileSync(join(dist, it), 'utf8')),
    )
  expect(filesWith(/opentelemetry\.js\.api/)).toContain('log/index.js')
  expect(filesWith(/(?:from |import |\()["']@opentelemetry/)).toEqual([])
})
