/**
 * Metrics of the stores (`highwater/store`) whose logs this broker leads: how full each store is,
 * and its backlog. A store's snapshots and the topics of its inboxes may be on other brokers, so
 * this broker reads them as a client. The client code is loaded at the first scrape that finds such
 * a log. A scrape never waits: it starts a read, and a later scrape reports the result.
 */
import { MACHINE_STOPS, present, STATE_SUFFIX } from '#foundation/base'
import { contain } from '#foundation/io'
import type { Samples } from '#foundation/io'
import { endpointOf } from '#kafka/metadata'
import { storeReaderHandlers } from '#broker/server'
import type { Broker } from '#broker/server'
import type { StoreStatus, StoreWatch } from '#libraries/replicated-log/inspect/store'
import type { NodeCore } from './node-core.ts'
import { openPrivatePort } from './private-port.ts'

const EVERY_MS = 10_000
const TIMEOUT_MS = 5_000
/** Clients choose the labels, so their number needs a bound. */
const LOGS_MAX = 200
const WAITS_PER_STORE_MAX = 100

type Wait = StoreStatus['waits'][number]

export function registerStoreMetrics(core: NodeCore, broker: Broker): void {
  const { metrics } = core.io.telemetry
  const stores = new LedStores(core, broker)
  metrics.register({
    name: 'highwater_store_unreadable',
    help: '1 if the broker could not read this log, which may be a store. `highwater doctor` usually says why',
    kind: 'gauge',
    labels: ['store'],
    collect: () => stores.scan(),
  })
  metrics.register({
    name: 'highwater_store_fill_ratio',
    help: "A store's size as a part of its `sizeBytesMax`",
    kind: 'gauge',
    labels: ['store'],
    collect: () =>
      stores.ofEach(({ percentFull }) => (percentFull === null ? null : percentFull / 100)),
  })
  metrics.register({
    name: 'highwater_store_waiting',
    help: "The messages in an outbox, its timed messages, or the unread offsets of an inbox's topic",
    kind: 'gauge',
    labels: ['store', 'kind', 'name'],
    collect: () => stores.ofEachWait(({ count }) => count),
  })
  metrics.register({
    name: 'highwater_store_oldest_wait_seconds',
    help: 'How long the oldest of them had waited when the store was read. A timed message waits from its due time on',
    kind: 'gauge',
    labels: ['store', 'kind', 'name'],
    collect: () =>
      stores.ofEachWait(({ count, sinceMs }, { readAtMs }) => {
        if (sinceMs === null) return count === 0 ? 0 : null
        return Math.max(0, readAtMs - sinceMs) / 1000
      }),
  })
  metrics.register({
    name: 'highwater_store_failing_seconds',
    help: 'For how long an outbox, its timers or an inbox had failed when the store was read. Absent without an error',
    kind: 'gauge',
    labels: ['store', 'kind', 'name'],
    collect: () =>
      stores.ofEachWait(
        ({ error }, { readAtMs }) => error && Math.max(0, readAtMs - error.sinceMs) / 1000,
      ),
  })
}

class LedStores {
  readonly #core: NodeCore
  readonly #broker: Broker
  #names: ReadonlySet<string> = new Set()
  #watch: StoreWatch | undefined
  #isOpening = false
  #isClosed = false

  constructor(core: NodeCore, broker: Broker) {
    this.#core = core
    this.#broker = broker
    core.teardown.push(async () => {
      this.#isClosed = true
      await this.#watch?.close()
    })
  }

  /** Finds the logs that this broker leads, and gives those that it cannot read. */
  *scan(): Samples {
    const { topics } = this.#broker.image()
    const names = new Set<string>()
    for (const { name: meta, partitions } of topics) {
      yield null
      if (!meta.endsWith(MACHINE_STOPS.suffix) || partitions.length <= MACHINE_STOPS.partition)
        continue
      const name = meta.slice(0, -MACHINE_STOPS.suffix.length)
      const isLed = topics.byName(name)?.partitions[0]?.leader === this.#broker.nodeId
      if (isLed && !name.endsWith(STATE_SUFFIX) && names.size < LOGS_MAX) names.add(name)
    }
    this.#names = names
    this.#watch?.keepOnly(names)
    if (names.size > 0 && !this.#isOpening)
      contain(
        this.#core.io.telemetry,
        'the metrics of stores',
        () => this.#open(),
        () => (this.#isOpening = false),
      )
    for (const store of names)
      if (this.#watch?.look(store)?.failure) yield { labels: { store }, value: 1 }
  }

  *ofEach(valueOf: (status: StoreStatus) => number | null): Samples {
    for (const [store, status] of this.#statuses()) {
      const value = valueOf(status)
      if (value !== null) yield { labels: { store }, value }
    }
  }

  *ofEachWait(valueOf: (wait: Wait, status: StoreStatus) => number | null): Samples {
    for (const [store, status] of this.#statuses()) {
      const oldestFirst = status.waits.toSorted(
        (a, b) => (a.sinceMs ?? Number.MAX_VALUE) - (b.sinceMs ?? Number.MAX_VALUE),
      )
      for (const wait of oldestFirst.slice(0, WAITS_PER_STORE_MAX)) {
        const value = valueOf(wait, status)
        if (value !== null) yield { labels: { store, kind: wait.kind, name: wait.name }, value }
      }
    }
  }

  *#statuses(): Generator<[store: string, status: StoreStatus]> {
    for (const store of this.#names) {
      const status = this.#watch?.look(store)?.status
      if (status) yield [store, status]
    }
  }

  async #open(): Promise<void> {
    this.#isOpening = true
    const [{ ClusterClient }, { StoreWatch }] = await Promise.all([
      import('#client'),
      import('#libraries/replicated-log/inspect/store'),
    ])
    if (this.#isClosed) return
    const { io, address, security } = await this.#access()
    const clientIo = { ...io, fetchJson: () => Promise.reject(new Error('It needs no HTTP')) }
    const client = new ClusterClient(clientIo, [address], TIMEOUT_MS, 'highwater-metrics', security)
    if (this.#isClosed) return client.close()
    this.#watch = new StoreWatch(client, EVERY_MS)
    for (const name of this.#names) this.#watch.look(name)
  }

  /** In a cluster, as this broker reaches the others. */
  async #access() {
    const { io, config, metadata, security } = this.#core
    if (config.standsAlone) {
      const { user, ...address } = await openPrivatePort(
        this.#core,
        this.#broker,
        storeReaderHandlers,
      )
      // Metadata names the public listener.
      const connect: typeof io.network.connect = (to) => io.network.connect({ ...to, ...address })
      const network = { ...io.network, connect }
      return { io: { ...io, network }, address, security: { tls: null, sasl: null, actsFor: user } }
    }
    const own = metadata.image.cluster.broker(this.#broker.nodeId)
    const endpoint = own && endpointOf(own, config.listeners.interBrokerName)
    const address = present(endpoint, 'A broker that leads is registered')
    return { io, address, security: security.toBrokers }
  }
}
