/**
 * Runs a pod's container under bubblewrap, as far as the chart uses Kubernetes' features: command,
 * variables, volumes, user id and a read-only root. The packaged command stands in for the image.
 */
import assert from 'node:assert/strict'
import { chmodSync, chownSync, mkdirSync, realpathSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'

import { packagedCommand } from '../../harness/command.ts'
import { projectRoot, temporaryFolder } from '../../harness/processes.ts'
import { CORE } from './control-plane.ts'
import type { ControlPlane } from './control-plane.ts'

interface KeyRef {
  readonly name: string
  readonly key: string
  readonly optional?: boolean
}

interface Variable {
  readonly name: string
  readonly value?: string
  readonly valueFrom?: {
    readonly fieldRef?: { readonly fieldPath: string }
    readonly configMapKeyRef?: KeyRef
    readonly secretKeyRef?: KeyRef
  }
}

export interface Probe {
  readonly httpGet: { readonly path: string; readonly port: string; readonly scheme: string }
}

interface Container {
  readonly command: readonly string[]
  readonly env: readonly Variable[]
  readonly ports: readonly { readonly name: string; readonly containerPort: number }[]
  readonly volumeMounts: readonly { name: string; mountPath: string; readOnly?: boolean }[]
  readonly startupProbe: Probe
  readonly livenessProbe: Probe
  readonly readinessProbe: Probe
}

interface Volume {
  readonly name: string
  readonly persistentVolumeClaim?: { readonly claimName: string }
  readonly secret?: { readonly secretName: string }
}

export interface Pod {
  readonly metadata: {
    readonly name: string
    readonly uid: string
    readonly labels: Readonly<Record<string, string>>
    readonly deletionTimestamp?: string
  }
  readonly spec: {
    readonly containers: readonly [Container]
    readonly volumes: readonly Volume[]
    readonly securityContext: { readonly runAsUser: number; readonly fsGroup: number }
    readonly restartPolicy: 'Always' | 'Never'
    readonly terminationGracePeriodSeconds: number
  }
}

const SYSTEM = ['/usr', '/bin', '/lib', '/lib64', '/etc/ld.so.cache']
const IMAGE_ENV = ['PATH=/image:/usr/bin:/bin', 'HIGHWATER_IMAGE_DEFAULTS=true']

export class Runtime {
  /** The `highwater` command. */
  readonly #command: string
  readonly #plane: ControlPlane
  readonly #hostsFile: string
  readonly #folder = temporaryFolder('volumes')

  private constructor(plane: ControlPlane, hostsFile: string, command: string) {
    this.#plane = plane
    this.#hostsFile = hostsFile
    this.#command = command
    chmodSync(join(command, '..', '..'), 0o755)
    chmodSync(command, 0o755)
    writeFileSync(join(this.#folder, 'nsswitch.conf'), 'hosts: files\n')
  }

  static async create(plane: ControlPlane, hostsFile: string): Promise<Runtime> {
    return new Runtime(plane, hostsFile, await packagedCommand())
  }

  folderOfClaim(claimName: string): string {
    return join(this.#folder, claimName)
  }

  /** The command line that runs the container. Like a kubelet, it reads the variables anew at each start. */
  async commandLine(pod: Pod, command = pod.spec.containers[0].command): Promise<string[]> {
    const { securityContext } = pod.spec
    const env = await this.environment(pod)
    const modules = join(projectRoot, 'node_modules')
    const files = [...SYSTEM, modules, realpathSync(modules)]
    const ids = [`--reuid=${securityContext.runAsUser}`, `--regid=${securityContext.fsGroup}`]
    return [
      // Bubblewrap must outlive the signal to the process group, to pass on the node's exit code.
      ['env', '--ignore-signal=TERM', 'bwrap', '--proc', '/proc', '--dev', '/dev'],
      ['--dir', '/etc', '--ro-bind', this.#hostsFile, '/etc/hosts'],
      ['--ro-bind', join(this.#folder, 'nsswitch.conf'), '/etc/nsswitch.conf'],
      ['--dir', '/image', '--ro-bind', process.execPath, '/image/node'],
      ['--symlink', '/image/package/bin/highwater.cjs', '/image/highwater'],
      ['--ro-bind', join(this.#command, '..', '..'), '/image/package'],
      await this.#mounts(pod),
      files.flatMap((path) => ['--dir', join(path, '..'), '--ro-bind-try', path, path]),
      ['--remount-ro', '/', '--chdir', '/', 'setpriv', ...ids, '--clear-groups'],
      ['env', '--ignore-environment', '--default-signal=TERM', ...IMAGE_ENV],
      Array.from(env, ([name, value]) => `${name}=${value}`),
      command.map((word) => expand(word, env)),
    ].flat()
  }

  async environment(pod: Pod): Promise<Map<string, string>> {
    const env = new Map<string, string>()
    for (const { name, value = '', valueFrom } of pod.spec.containers[0].env) {
      const found = valueFrom ? await this.#valueFrom(pod, valueFrom) : expand(value, env)
      if (found !== undefined) env.set(name, found)
    }
    return env
  }

  async #valueFrom(
    { metadata }: Pod,
    { fieldRef, configMapKeyRef, secretKeyRef }: NonNullable<Variable['valueFrom']>,
  ): Promise<string | undefined> {
    if (fieldRef !== undefined) {
      const [, label] = /^metadata\.labels\['(.+)'\]$/.exec(fieldRef.fieldPath) ?? []
      if (label !== undefined) return metadata.labels[label] ?? ''
      return { 'metadata.name': metadata.name, 'metadata.uid': metadata.uid }[fieldRef.fieldPath]
    }
    const source = secretKeyRef ?? configMapKeyRef
    assert.ok(source, 'The variable has a source that this test knows')
    const value = (await this.#entries(secretKeyRef ? 'secrets' : 'configmaps', source.name))[
      source.key
    ]
    assert.ok(value !== undefined || source.optional, `${source.name} has ${source.key}`)
    return value !== undefined && secretKeyRef ? atob(value) : value
  }

  async #entries(kind: string, name: string): Promise<Record<string, string>> {
    const path = `${CORE}/${kind}?fieldSelector=metadata.name=${name}`
    const { items } = await this.#plane.get<{ items: { data: Record<string, string> }[] }>(path)
    return items[0]?.data ?? {}
  }

  async #mounts({ metadata, spec }: Pod): Promise<string[]> {
    const args: string[] = []
    for (const { name, mountPath, readOnly } of spec.containers[0].volumeMounts) {
      const { persistentVolumeClaim, secret } = spec.volumes.find((it) => it.name === name) ?? {}
      const folder = this.folderOfClaim(persistentVolumeClaim?.claimName ?? metadata.uid + name)
      // A new volume belongs to root and the pod's group, and has what its file system brings.
      mkdirSync(persistentVolumeClaim ? join(folder, 'lost+found') : folder, { recursive: true })
      chownSync(folder, 0, spec.securityContext.fsGroup)
      chmodSync(folder, 0o2770)
      const entries = secret ? await this.#entries('secrets', secret.secretName) : {}
      for (const [key, value] of Object.entries(entries))
        writeFileSync(join(folder, key), atob(value))
      args.push(
        '--dir',
        join(mountPath, '..'),
        readOnly ? '--ro-bind' : '--bind',
        folder,
        mountPath,
      )
    }
    return args
  }
}

/** Kubernetes replaces `$(NAME)` by an earlier variable, and `$$` by `$`. */
function expand(text: string, env: ReadonlyMap<string, string>): string {
  return text.replaceAll(/\$\$|\$\(([^)]*)\)/g, (whole, name?: string) =>
    name === undefined ? '$' : (env.get(name) ?? whole),
  )
}
