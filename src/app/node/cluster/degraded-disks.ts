/**
 * Makes this node hand over leadership and leave the in-sync sets while one of its disks hangs or
 * is slow. When disk operations take long, the node probes its disks and asks its peers about their
 * disks. `DiskHealth` evaluates the results, and the quorum and the partitions act on its verdict.
 * Nothing here waits for a disk, and a cluster with fast disks sends and writes nothing.
 */
import type { Io } from '#foundation/io'
import { endpointOf } from '#kafka/metadata'
import { NodeConnection } from '#kafka/rpc'
import type { NodeSecurity } from '#kafka/security/node'
import type { LogManager } from '#storage/log'
import { HEARTBEAT_MS } from '#broker/liveness'
import type { DiskReport, FailureDetector } from '#broker/liveness'
import type { Quorum } from '#broker/quorum'
import type { DegradedDisk } from '#broker/replication'
import type { NodeConfig } from '../config/node-config.ts'
import type { Identity } from '../storage/identity.ts'
import { DiskProbe } from './disk-probe.ts'
import type { MetadataFollower } from './metadata-follower.ts'
import { PeerDisks } from './peer-disks.ts'
import type { DirReports } from './peer-disks.ts'

/** The probes go on for so many ticks of the failure detector after the last reason for them. */
const PROBE_TICKS = 4
const REQUEST_MS_MAX = 2_000
/** An operation of the metadata log's dir that waits this long leaves the node with old metadata. */
const STALLED_MS = 2 * HEARTBEAT_MS

interface DegradedDisksOptions {
  readonly io: Io
  readonly config: NodeConfig
  readonly security: NodeSecurity
  readonly identity: Identity
  readonly logs: LogManager
  readonly metadata: MetadataFollower
  readonly quorum: Quorum
  readonly detector: FailureDetector
  /** See `DiskHandover.review`. */
  readonly reviewReplicas: (mayLeave: boolean) => void
}

export class DegradedDisks {
  readonly #options: DegradedDisksOptions
  readonly #probes: readonly DiskProbe[]
  readonly #ofMetadata: DiskProbe | undefined
  readonly #peers: PeerDisks
  readonly #isEnabled: boolean
  #ticksLeft = 0
  /** For how many ticks in a row this node or a peer has waited for records that lie on its degraded disk. */
  #unreadTicks = 0
  #isClosed = false

  constructor(options: DegradedDisksOptions) {
    const { io, config, logs, detector } = options
    this.#options = options
    this.#probes = logs.dirs.map((dir) => new DiskProbe(dir, io.clock, detector))
    this.#ofMetadata = this.#probes.find(({ dir }) => dir.path === config.metadataLogDir)
    this.#peers = new PeerDisks(io.clock)
    this.#isEnabled = config.settings.get('disk.step.aside.enable')
    detector.watch(() => {
      if (!this.#isClosed) this.#tick()
      return !this.#isClosed
    })
  }

  /** See `DiskHandoverEnv.degradedDiskOf`. */
  degradedDiskOf(logDir: string | null): DegradedDisk | null {
    const paths = logDir === null ? this.#options.config.logDirs : [logDir]
    const all = paths.map((path) => this.#decidingProbeOf(path)?.health)
    const [health] = all
    if (!health?.verdict || all.some((it) => !it?.verdict)) return null
    return {
      cause: health.verdict.cause,
      hangsNow: health.symptom === 'hanging',
      compare: (brokerId, directoryId) => {
        const dirs = this.#peers.of(brokerId) ?? []
        if (dirs.length === 0) return 'unknown'
        const named = dirs.filter((it) => it.directoryId === directoryId)
        const possible = named.length > 0 ? named : dirs
        // A slow disk can take over from one that hangs, but not from another slow one.
        const isBetter = possible.every((it) => health.isWorseThan(it))
        if (isBetter && health.symptom === 'hanging') return 'better'
        return possible.some((it) => it.isDegraded) ? 'degraded' : isBetter ? 'better' : 'alike'
      },
    }
  }

  /** Answers a peer's ProbeDisks. */
  report(): DirReports {
    if (this.#isClosed) return []
    this.#keepProbing()
    return this.#probes.flatMap((probe) => {
      const { directoryId, failure } = probe.dir
      if (directoryId === null || failure !== null) return []
      const holdsMetadata = probe === this.#ofMetadata
      return [{ directoryId, holdsMetadata, ...probe.health.report(probe.sample()) }]
    })
  }

  /** Stops, and waits for the probes that run. */
  async close(): Promise<void> {
    this.#isClosed = true
    this.#peers.disconnect()
    await Promise.all(this.#probes.map(({ idle }) => idle))
  }

  /**
   * A node whose metadata log hangs gives up the replicas of all its log dirs. Once that hang is
   * over, it must not hide what another log dir does now.
   */
  #decidingProbeOf(logDir: string): DiskProbe | undefined {
    const own = this.#probes.find(({ dir }) => dir.path === logDir && dir.failure === null)
    const metadata = this.#ofMetadata?.health
    if (metadata?.verdict?.cause !== 'hanging') return own
    const isDegradedNow =
      own !== undefined && own.health.verdict !== null && own.health.symptom !== null
    return isDegradedNow && metadata.symptom !== 'hanging' ? own : this.#ofMetadata
  }

  #tick(): void {
    const { quorum, metadata } = this.#options
    const hasPeers = quorum.voters.length > 1 || metadata.image.cluster.brokers.size > 1
    const mayAct = this.#isEnabled && hasPeers && !quorum.isLoading
    if (mayAct && this.#probes.some((probe) => probe.isSuspect)) this.#keepProbing()
    if (this.#ticksLeft === 0) return
    const hadVerdict = this.#hasVerdict
    for (const probe of this.#probes) this.#judge(probe)
    this.#tellQuorum(mayAct)
    if (hadVerdict || this.#hasVerdict) this.#tellPartitions()
    if (--this.#ticksLeft === 0) return this.#peers.disconnect()
    for (const probe of this.#probes) probe.start()
    if (mayAct && this.#probes.some(({ health }) => health.needsPeers)) this.#askPeers()
  }

  get #hasVerdict(): boolean {
    return this.#probes.some(({ health }) => health.verdict !== null)
  }

  #keepProbing(): void {
    for (const probe of this.#ticksLeft === 0 ? this.#probes : []) {
      probe.forget()
      probe.start()
    }
    this.#ticksLeft = PROBE_TICKS
  }

  #judge(probe: DiskProbe): void {
    const { health, dir } = probe
    const before = health.verdict?.cause
    health.observe(probe.sample(), this.#peers.all())
    const cause = health.verdict?.cause
    if (cause === before || dir.failure !== null) return
    const { telemetry } = this.#options.io
    if (cause === undefined) {
      const message = `Log dir ${dir.path} has been well for a while: its replicas come back`
      return telemetry.log('info', 'disk.back', message, { dir: dir.path })
    }
    const what = cause === 'hanging' ? 'hangs' : 'is much slower than those of other nodes'
    const message = `Log dir ${dir.path} ${what}: this node steps aside where the others can do without it`
    telemetry.log('warn', 'disk.aside', message, { dir: dir.path, cause })
  }

  #tellQuorum(mayAct: boolean): void {
    if (this.#ofMetadata === undefined) return
    const { quorum } = this.#options
    const { health, dir } = this.#ofMetadata
    const isDegraded = health.verdict !== null && health.symptom !== null
    quorum.isDiskStalled = mayAct && (isDegraded || dir.waits.oldestWaitMs() >= STALLED_MS)
    quorum.keepAlive()
    const isAwaited = !quorum.isCaughtUp || quorum.isReadingForPeer
    this.#unreadTicks = isDegraded && isAwaited ? this.#unreadTicks + 1 : 0
    if (!isDegraded) return
    // A controller that cannot read its own log is of no use, however long an election takes.
    const isStuck = this.#unreadTicks > 1
    const isWorse = (peer: DiskReport): boolean =>
      isStuck ? health.isWorseThan(peer) : health.isWorseThanVoter(peer)
    const isBetter = (id: number): boolean =>
      this.#peers.of(id)?.some((it) => it.holdsMetadata && isWorse(it)) === true
    quorum.handOverLeadership(
      quorum.peers.map(({ id }) => id).filter(isBetter),
      isStuck && health.symptom === 'hanging',
    )
  }

  /**
   * A controller that answers ProbeDisks also checks the limits when a replica asks to leave the
   * ISR.
   */
  #tellPartitions(): void {
    const { quorum, identity, reviewReplicas } = this.#options
    const { id } = quorum.leader
    reviewReplicas(id !== null && (id === identity.nodeId || this.#peers.of(id) !== null))
  }

  /** Asks the voters on their controller listeners, where no client delays the answer. */
  #askPeers(): void {
    const { io, config, security, identity, quorum, metadata } = this.#options
    const { controllerNames, interBrokerName } = config.listeners
    const voters = quorum.peers.map(({ id, endpoints }) => ({
      id,
      endpoint: endpoints.find(({ name }) => name === controllerNames[0]) ?? endpoints[0],
      security: security.toControllers,
    }))
    const brokers = (config.isBroker ? metadata.image.cluster.aliveBrokers() : [])
      .filter(({ id }) => id !== identity.nodeId && !voters.some((voter) => voter.id === id))
      .map((it) => ({
        id: it.id,
        endpoint: endpointOf(it, interBrokerName),
        security: security.toBrokers,
      }))
    const common = { ...io, clientId: `broker-${identity.nodeId}-disks`, timeoutMs: REQUEST_MS_MAX }
    for (const peer of [...voters, ...brokers]) {
      if (peer.endpoint === undefined) continue
      const { host, port } = peer.endpoint
      const options = { ...common, host, port, security: peer.security }
      void this.#peers.ask(peer.id, () => NodeConnection.connect(options))
    }
  }
}
