/**
 * Stands in for scheduler, kubelet and cluster DNS. It runs the pods that the real StatefulSet
 * controller creates, each in a network namespace and at a new address, and reports their readiness
 * probes. So that controller decides when the next pod of a rolling update stops.
 */
import assert from 'node:assert/strict'
import { writeFileSync } from 'node:fs'
import * as http from 'node:http'
import * as https from 'node:https'
import { text } from 'node:stream/consumers'
import { setTimeout as sleep } from 'node:timers/promises'

import type { Place } from '../../harness/cluster.ts'
import { Child, runOk } from '../../harness/processes.ts'
import { eventually } from '../../harness/eventually.ts'
import type { Pod, Probe, Runtime } from './container.ts'
import { CORE, NAMESPACE } from './control-plane.ts'
import type { ControlPlane } from './control-plane.ts'

interface EndpointSlice {
  readonly metadata: { readonly labels: Readonly<Record<string, string>> }
  readonly endpoints:
    | readonly { addresses: [string]; hostname?: string; conditions: { ready: boolean } }[]
    | null
}

export interface RunningPod {
  readonly pod: Pod
  readonly place: Place
  readonly address: string
  /** One for each start of the container. */
  readonly processes: Child[]
  isReady: boolean
  isDeleted: boolean
}

const SLICES = `/apis/discovery.k8s.io/v1/namespaces/${NAMESPACE}/endpointslices`
const NODE = 'host'
const POLL_MS = 150
const RESTART_MS = 1_000
const PROBE_MS = 5_000
/** The hosts file keeps its length, so that no reader finds it empty. */
const HOSTS_BYTES = 1024

export class Kubelet {
  /** While this is true, names keep the addresses that they have, or stay unknown. */
  isDnsFrozen = false
  /** Pods whose containers do not start. */
  readonly held = new Set<string>()
  /** Runs between the creation of a pod and the start of its container. */
  beforeStart: () => Promise<void> = () => Promise.resolve()
  /** All that it has ever run, oldest first. */
  readonly pods: RunningPod[] = []
  readonly #plane: ControlPlane
  readonly #runtime: Runtime
  readonly #free: Place[]
  readonly #hostsFile: string

  constructor(plane: ControlPlane, runtime: Runtime, places: readonly Place[], hostsFile: string) {
    this.#plane = plane
    this.#runtime = runtime
    this.#free = [...places]
    this.#hostsFile = hostsFile
  }

  /** Runs until the process ends. An error of the stand-in itself ends the process. */
  async run(): Promise<never> {
    await this.#plane.call('POST', '/api/v1/nodes', { metadata: { name: NODE } })
    for (;;) {
      const { items } = await this.#plane.get<{ items: Pod[] }>(`${CORE}/pods`)
      for (const pod of items) {
        const known = this.pods.find((it) => it.pod.metadata.uid === pod.metadata.uid)
        if (known === undefined) void this.#runPod(this.#admit(pod))
        else known.isDeleted = pod.metadata.deletionTimestamp !== undefined
      }
      await this.#publishNames()
      await sleep(POLL_MS)
    }
  }

  /** The newest pod of this name. */
  pod(name: string): RunningPod {
    const found = this.pods.findLast(({ pod }) => pod.metadata.name === name)
    assert.ok(found, `There is a pod ${name}`)
    return found
  }

  /** The status and the body of the answer. Rejects if there is none. */
  probe({ pod, address }: RunningPod, { httpGet }: Probe): Promise<string> {
    const { containerPort } =
      pod.spec.containers[0].ports.find((it) => it.name === httpGet.port) ?? {}
    const options = { host: address, port: containerPort, path: httpGet.path, agent: false }
    // A kubelet does not check certificates either.
    const rules = { rejectUnauthorized: false, signal: AbortSignal.timeout(PROBE_MS) }
    const client = httpGet.scheme === 'HTTPS' ? https : http
    return new Promise<http.IncomingMessage>((resolve, reject) => {
      client.get({ ...options, ...rules }, resolve).on('error', reject)
    }).then(async (response) => `${response.statusCode} ${await text(response)}`)
  }

  /** The hosts of these pods die without a word to their peers. The pods come back when `held` allows. */
  async loseHosts(...names: readonly string[]): Promise<void> {
    const lost = names.map((name) => this.pod(name))
    for (const name of names) this.held.add(name)
    await Promise.all(lost.map(({ place }) => ip(place, 'flush')))
    for (const { processes } of lost) processes.at(-1)?.kill('SIGKILL')
    for (const name of names) await this.#plane.call('DELETE', `${CORE}/pods/${name}`)
    const isReplaced = (old: RunningPod): boolean => this.pod(old.pod.metadata.name) !== old
    await eventually('new pods', () => lost.every(isReplaced) || undefined)
  }

  #admit(pod: Pod): RunningPod {
    const place = this.#free.shift()
    assert.ok(place, 'A network namespace is free')
    const address = place.host.replace(/\d+$/, String(10 + this.pods.length))
    const running = { pod, place, address, processes: [], isReady: false, isDeleted: false }
    this.pods.push(running)
    return running
  }

  async #runPod(running: RunningPod): Promise<void> {
    const { pod, place, address } = running
    const { name } = pod.metadata
    const path = `${CORE}/pods/${name}`
    await this.#plane.call('POST', `${path}/binding`, {
      metadata: { name },
      target: { name: NODE },
    })
    await ip(place, 'flush')
    await ip(place, 'add', `${address}/24`)
    await this.#report(running, false)
    await this.beforeStart()
    if (pod.spec.restartPolicy === 'Never') return this.#runOnce(running)
    while (!running.isDeleted) {
      if (this.held.has(name)) await sleep(POLL_MS)
      else await this.#runContainer(running)
    }
    await ip(place, 'flush')
    this.#free.push(place)
    await this.#plane.call('DELETE', path, { gracePeriodSeconds: 0 })
  }

  /** The pod of a Job. */
  async #runOnce(running: RunningPod): Promise<void> {
    const { code } = await (await this.#startContainer(running)).ended
    await ip(running.place, 'flush')
    this.#free.push(running.place)
    const status = { phase: code === 0 ? 'Succeeded' : 'Failed' }
    await this.#plane.call('PATCH', `${CORE}/pods/${running.pod.metadata.name}/status`, { status })
  }

  async #startContainer({ pod, place, processes }: RunningPod): Promise<Child> {
    const [program = '', ...args] = [...place.within, ...(await this.#runtime.commandLine(pod))]
    const child = new Child(program, args)
    processes.push(child)
    return child
  }

  async #runContainer(running: RunningPod): Promise<void> {
    const { pod } = running
    const child = await this.#startContainer(running)
    while (child.running && !running.isDeleted) {
      const answer = await this.probe(running, pod.spec.containers[0].readinessProbe).catch(
        () => '',
      )
      if (answer.startsWith('200') !== running.isReady)
        await this.#report(running, !running.isReady)
      await sleep(POLL_MS)
    }
    await this.#report(running, false)
    await child.stop(pod.spec.terminationGracePeriodSeconds * 1000)
    if (!running.isDeleted) await sleep(RESTART_MS)
  }

  async #report(running: RunningPod, isReady: boolean): Promise<void> {
    const { pod, address } = running
    const ready = { type: 'Ready', status: isReady ? 'True' : 'False' }
    const conditions = [{ ...ready, lastTransitionTime: new Date().toISOString() }]
    const status = { phase: 'Running', podIP: address, podIPs: [{ ip: address }], conditions }
    await this.#plane.call('PATCH', `${CORE}/pods/${pod.metadata.name}/status`, { status })
    running.isReady = isReady
  }

  /** As CoreDNS does: a name for each endpoint that has a host name and counts as ready. */
  async #publishNames(): Promise<void> {
    const { items } = await this.#plane.get<{ items: EndpointSlice[] }>(SLICES)
    if (this.isDnsFrozen) return
    const lines = items.flatMap(({ metadata, endpoints }) => {
      const domain = `${metadata.labels['kubernetes.io/service-name']}.${NAMESPACE}.svc.cluster.local`
      return (endpoints ?? [])
        .filter(({ hostname, conditions }) => hostname !== undefined && conditions.ready)
        .map(({ addresses, hostname }) => `${addresses[0]} ${hostname}.${domain}`)
    })
    const content = ['127.0.0.1 localhost', ...lines].join('\n').padEnd(HOSTS_BYTES, '\n')
    writeFileSync(this.#hostsFile, content, { flag: 'r+' })
  }
}

async function ip({ within }: Place, ...change: readonly string[]): Promise<void> {
  const [program = '', ...args] = within
  await runOk(program, [...args, 'ip', '-4', 'addr', ...change, 'dev', 'eth0'])
}
