/** One release of the chart, and the cluster that its pods form. */
import assert from 'node:assert/strict'

import { highwater } from '../../harness/cli.ts'
import { TestClient } from '../../harness/client.ts'
import { eventually } from '../../harness/eventually.ts'
import type { Runtime } from './container.ts'
import { APPS, NAMESPACE } from './control-plane.ts'
import type { ControlPlane } from './control-plane.ts'
import type { Kubelet, RunningPod } from './kubelet.ts'

export interface Kubernetes {
  readonly plane: ControlPlane
  readonly runtime: Runtime
  readonly kubelet: Kubelet
}

interface StatefulSet {
  readonly metadata: { readonly generation: number }
  readonly spec: { readonly replicas: number }
  readonly status: {
    readonly observedGeneration?: number
    readonly replicas: number
    readonly readyReplicas?: number
    readonly updatedReplicas?: number
  }
}

/** The stand-in for DNS has no cache, so the next pod may stop as soon as the probe passes. */
export const BASE_VALUES = { image: { repository: 'highwater' }, dnsCacheSeconds: 0 }
const PATIENCE_MS = 240_000
const CLIENT_TIMEOUT_MS = 5_000

export class Release {
  readonly name: string
  readonly kubernetes: Kubernetes
  /** The values of the last installation or upgrade. */
  values: object = BASE_VALUES

  constructor(kubernetes: Kubernetes, name: string) {
    this.kubernetes = kubernetes
    this.name = name
  }

  async helm(verb: 'install' | 'upgrade', changes: object, chart?: string): Promise<void> {
    const values = { ...this.values, ...changes }
    const { code, stderr } = await this.kubernetes.plane.helm(verb, this.name, values, chart)
    // Standard error also has the API server's warnings, such as those about pod security.
    assert.deepEqual({ code, stderr }, { code: 0, stderr: '' })
    this.values = values
  }

  podName(id: number): string {
    return `${this.name}-${id}`
  }

  pod(id: number): RunningPod {
    return this.kubernetes.kubelet.pod(this.podName(id))
  }

  hostOf(id: number | string): string {
    return `${this.name}-${id}.${this.name}-nodes.${NAMESPACE}.svc.cluster.local`
  }

  /** Lends `work` a new client, which has no connections to hosts that are gone. */
  async withClient<T>(work: (client: TestClient) => Promise<T>): Promise<T> {
    const bootstrap = [0, 1, 2].map((id) => `${this.hostOf(id)}:9092`).join()
    const client = new TestClient(bootstrap, CLIENT_TIMEOUT_MS)
    try {
      return await work(client)
    } finally {
      await client.close()
    }
  }

  /** Runs the command, which must succeed, and returns its output. */
  async highwater(args: readonly string[], port = 9092): Promise<string> {
    const env = { HIGHWATER_BOOTSTRAP: `${this.hostOf(0)}:${port}` }
    const { code, stdout, stderr } = await highwater(args, { env })
    assert.equal(code, 0, `highwater ${args.join(' ')}: ${stdout}${stderr}`)
    return stdout
  }

  async whenHealthy(): Promise<void> {
    await this.highwater(['cluster', 'health', '--nodes', '3', '--wait', '240s'])
  }

  /** As `kubectl rollout status`. */
  whenRolledOut(): Promise<unknown> {
    return this.until('the rollout', async () => {
      const path = `${APPS}/statefulsets/${this.name}`
      const { metadata, spec, status } = await this.kubernetes.plane.get<StatefulSet>(path)
      const counts = [status.replicas, status.readyReplicas ?? 0, status.updatedReplicas ?? 0]
      const isSeen = status.observedGeneration === metadata.generation
      return isSeen && counts.every((count) => count === spec.replicas)
    })
  }

  whenReady(...ids: readonly number[]): Promise<unknown> {
    return this.until(`pods ${ids.join()}`, () => ids.every((id) => this.pod(id).isReady))
  }

  /** If it gives up, the error has the last lines of the pods that are not ready. */
  async until(what: string, isSo: () => Promise<boolean> | boolean): Promise<void> {
    await eventually(what, async () => (await isSo()) || undefined, PATIENCE_MS).catch((cause) => {
      const words = this.kubernetes.kubelet.pods
        .filter(({ isReady, isDeleted }) => !isReady && !isDeleted)
        .map(
          ({ pod, processes }) => `${pod.metadata.name}: ${processes.at(-1)?.stderr.slice(-1200)}`,
        )
      throw new Error(words.join('\n'), { cause })
    })
  }
}
