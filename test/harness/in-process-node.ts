/** A node in this process on the real disk and network, for tests that need real TLS sockets. */
import { MetricRegistry, nodeIo, samplesOf } from '#foundation/io'
import type { Clock, Io, Telemetry } from '#foundation/io'
import { fromCommandLine, startNode } from '#app/node'
import type { Settings } from './broker.ts'
import { temporaryFolder } from './processes.ts'

export interface InProcessNode {
  /** `level event: message` */
  readonly log: readonly string[]
  readonly httpUrl: string | null
  readonly schemaRegistryUrl: string | null
  port(listener: string): number
  /** The value of the first sample that has these labels. */
  metric(name: string, labels: Settings): number | undefined
  stop(): Promise<void>
}

export async function startInProcess(
  settings: Settings,
  {
    clock,
    seams,
    ...source
  }: { readonly clock?: Clock; readonly seams?: Partial<Io>; readonly clusterId?: string } = {},
): Promise<InProcessNode> {
  const log: string[] = []
  const telemetry: Telemetry = {
    log: (level, event, message) => void log.push(`${level} ${event}: ${message}`),
    metrics: new MetricRegistry(),
  }
  const all = {
    'log.dirs': temporaryFolder('node'),
    'log.flush.journal.bytes': '0',
    'log.dir.reserve.bytes': '0',
    'http.listener': '',
    ...settings,
  }
  const given = fromCommandLine(Object.entries(all).map(([key, value]) => `${key}=${value}`))
  const io = { ...nodeIo(), ...seams }
  const node = await startNode({ ...io, clock: clock ?? io.clock, telemetry }, [
    { ...given, ...source },
  ])
  return {
    log,
    httpUrl: node.httpUrl,
    schemaRegistryUrl: node.schemaRegistryUrl,
    port: (listener) => node.kafka.find(({ name }) => name === listener)?.port ?? 0,
    metric: (name, wanted) => sampleOf(telemetry.metrics, name, wanted),
    stop: () => node.stop(),
  }
}

export function sampleOf(
  metrics: Telemetry['metrics'],
  name: string,
  wanted: Settings,
): number | undefined {
  return samplesOf(metrics, name).find(({ labels }) =>
    Object.entries(wanted).every(([key, it]) => labels?.[key] === it),
  )?.value
}
