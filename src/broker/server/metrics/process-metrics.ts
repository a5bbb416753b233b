/** Metrics of the process and its event loop, under the names that Prometheus's clients use. */
import { LATENCY_BUCKETS_MS } from '#foundation/io'
import type { Io, Metrics, Sample, Usage } from '#foundation/io'
import { histogramSamples, MS_PER_SECOND, singleSample } from './collecting.ts'
import { WindowedRatio, AsyncGauge } from './stateful-values.ts'

/** Registers the process and event loop metrics. Call once. */
export function registerProcessMetrics(io: Io): void {
  const { usage, telemetry } = io
  if (usage === undefined) return
  registerEventLoop(io, usage)
  registerCpuAndMemory(io, usage)
  registerFiles(telemetry.metrics, usage)
}

function registerEventLoop({ clock, telemetry: { metrics } }: Io, usage: Usage): void {
  const idleRatio = new WindowedRatio(clock, () => {
    const { busyMs = 0, idleMs = 0 } = usage.loopTimes() ?? {}
    return [idleMs, busyMs + idleMs]
  })
  metrics.register({
    name: 'highwater_event_loop_delay_seconds',
    help: "Event loop delay: how late the node's timers fired",
    kind: 'histogram',
    labels: ['le'],
    collect: () => histogramSamples(usage.timerDelays, LATENCY_BUCKETS_MS),
  })
  metrics.register({
    name: 'highwater_event_loop_busy_seconds_total',
    help: 'Time that the event loop was busy. A rate near 1 means that the node is overloaded',
    kind: 'counter',
    collect: () => inSeconds(usage.loopTimes()?.busyMs),
  })
  // Kafka has one thread pool for network I/O and one for request handling. Here the event loop
  // does both, so both metrics report its idle ratio.
  metrics.register({
    name: 'kafka_network_socketserver_networkprocessoravgidle_percent',
    help: 'Recent idle ratio of the event loop, from 0 to 1',
    kind: 'gauge',
    collect: () => singleSample(idleRatio.value()),
  })
  metrics.register({
    name: 'kafka_server_kafkarequesthandlerpool_requesthandleravgidle_percent',
    help: 'Recent idle ratio of the event loop, which also handles the requests, from 0 to 1',
    kind: 'gauge',
    collect: () => singleSample(idleRatio.value()),
  })
}

function registerCpuAndMemory(io: Io, usage: Usage): void {
  const { metrics } = io.telemetry
  metrics.register({
    name: 'process_start_time_seconds',
    help: 'When the process started, in seconds since the Unix epoch',
    kind: 'gauge',
    collect: () => inSeconds(usage.startedMs),
  })
  metrics.register({
    name: 'process_cpu_seconds_total',
    help: 'User and system CPU time of all threads',
    kind: 'counter',
    collect: () => inSeconds(usage.cpuMs()),
  })
  metrics.register({
    name: 'process_resident_memory_bytes',
    help: 'Resident memory',
    kind: 'gauge',
    collect: () => singleSample(usage.residentBytes() ?? Number.NaN),
  })
  metrics.register({
    name: 'nodejs_heap_size_used_bytes',
    help: 'Used JavaScript heap, including uncollected garbage',
    kind: 'gauge',
    collect: () => singleSample(usage.heapUsedBytes()),
  })
  metrics.register({
    name: 'highwater_memory_limit_bytes',
    help: "The container's memory limit, or else the machine's memory",
    kind: 'gauge',
    collect: () => singleSample(io.memoryBytesMax),
  })
}

function registerFiles(metrics: Metrics, usage: Usage): void {
  const openFiles = new AsyncGauge(() => usage.countOpenFiles())
  metrics.register({
    name: 'process_open_fds',
    help: 'Open files and sockets, on Linux and macOS',
    kind: 'gauge',
    refresh: () => openFiles.refresh(),
    collect: () => singleSample(openFiles.value),
  })
  metrics.register({
    name: 'process_max_fds',
    help: 'Limit of open files and sockets, except on Windows',
    kind: 'gauge',
    collect: () => singleSample(usage.openFilesMax()),
  })
  metrics.register({
    name: 'kafka_server_kafkaserver_linux_disk_read_bytes',
    help: 'Bytes read from storage devices since process start, on Linux. Page cache hits do not count',
    kind: 'gauge',
    collect: () => singleSample(usage.deviceBytes()?.read),
  })
  metrics.register({
    name: 'kafka_server_kafkaserver_linux_disk_write_bytes',
    help: 'Bytes written to storage devices since process start, on Linux',
    kind: 'gauge',
    collect: () => singleSample(usage.deviceBytes()?.written),
  })
}

function inSeconds(timeMs: number | undefined): Sample[] {
  return timeMs === undefined ? [] : [{ value: timeMs / MS_PER_SECOND }]
}
