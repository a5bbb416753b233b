/** A queue under Sentry, whose OpenTelemetry is its own. Its transport here sends nothing. */
import { pathToFileURL } from 'node:url'
import { expect, test } from 'vitest'
import { installFromNpm } from '../harness/install.ts'
import { projectRoot, run } from '../harness/processes.ts'

/** Prints the trace of a request, and that of each job by its value. */
const PROGRAM = `
import { createRequire } from 'node:module'
const [packages, sources] = process.argv.slice(1)
const load = createRequire(packages)
const Sentry = load('@sentry/node')
const { trace } = load('@opentelemetry/api')
Sentry.init({
  dsn: 'http://key@127.0.0.1:1/1',
  transport: () => ({ send: async () => ({}), flush: async () => true }),
  tracesSampleRate: 1,
  enableOpenTelemetrySetup: true,
  defaultIntegrations: false,
})
const { startCluster } = await import(sources + '/app/testing/index.ts')
const { openQueue } = await import(sources + '/libraries/queue/package/index.ts')
const kafka = await startCluster({ brokers: 1, existing: false, timeoutMs: 120_000 })
const polls = await openQueue('polls', kafka.settingsFor('queue'))
const traces = {}
const note = (name) => (traces[name] = Sentry.getActiveSpan()?.spanContext().traceId)
await Sentry.startSpan({ name: 'request' }, () => (note('request'), polls.add('first')))
await kafka.topic('polls').seed(['"foreign"', '"another foreign"'])
polls.work(async ({ value }) => {
  note(value)
  if (value !== 'first') return
  await polls.add('chained')
  await trace.getTracer('shop').startActiveSpan('next poll', { root: true }, (span) =>
    polls.add('anew').finally(() => span.end()),
  )
})
await polls.idle()
await polls.close()
await kafka.close()
console.log(JSON.stringify(traces))
`

async function checkTraces(version: string): Promise<void> {
  const packages = await installFromNpm([`@sentry/node@${version}`])
  const sources = pathToFileURL(`${projectRoot}/src`).href
  const args = ['--input-type=module', '-e', PROGRAM, packages, sources]
  const { code, stdout, stderr } = await run(process.execPath, args, { timeoutMs: 180_000 })
  expect({ code, stderr }).toEqual({ code: 0, stderr: '' })
  const traces = JSON.parse(stdout) as Record<string, string>
  const together = Map.groupBy(Object.keys(traces).sort(), (name) => traces[name])
  expect([...together.values()]).toEqual([
    ['anew'],
    ['another foreign'],
    ['chained', 'first', 'request'],
    ['foreign'],
  ])
}

test("under Sentry 11 a job runs in its request's trace, or else in one of its own", () =>
  checkTraces('11.31.0'))

test(
  "under Sentry 10 a job runs in its request's trace, or else in one of its own",
  { tags: 'long' },
  () => checkTraces('10.78.1'),
)
