/** A real etcd, API server and controller manager in a private network, and Helm as their client. */
import assert from 'node:assert/strict'
import { createPublicKey, randomUUID } from 'node:crypto'
import { writeFileSync } from 'node:fs'
import type { IncomingMessage } from 'node:http'
import { Agent, request } from 'node:https'
import { dirname, join, resolve as resolvePath } from 'node:path'
import { text } from 'node:stream/consumers'

import { installFromCondaForge, required } from '../../harness/install.ts'
import { HUB_ADDRESS } from '../../harness/network.ts'
import { Child, projectRoot, run, temporaryFolder } from '../../harness/processes.ts'
import type { Finished } from '../../harness/processes.ts'
import { eventually } from '../../harness/eventually.ts'
import { issue, makeCa } from '../../harness/tls/pki.ts'

export const CHART = join(projectRoot, 'deploy', 'chart')
export const NAMESPACE = 'shop'
/** The paths of that namespace's objects. */
export const CORE = `/api/v1/namespaces/${NAMESPACE}`
export const APPS = `/apis/apps/v1/namespaces/${NAMESPACE}`

/** The network namespace is new, so the usual ports are free. */
const SERVER = `https://${HUB_ADDRESS}:6443`
const ETCD = 'http://127.0.0.1:2379'
const CONTROLLERS = 'statefulset,job,disruption,endpointslice,serviceaccount'

/** Returns the folder with helm, etcd and Kubernetes' servers. */
export async function installKubernetes(): Promise<string> {
  const packages = ['kubernetes-helm=4', 'kubernetes-server=1.34', 'etcd']
  const [helm = ''] = await required(installFromCondaForge('helm', packages))
  return dirname(helm)
}

export class ControlPlane {
  readonly #programs: string
  readonly #folder = temporaryFolder('kubernetes')
  readonly #token = randomUUID()
  readonly #ca = makeCa('kubernetes')
  readonly #agent = new Agent({ ca: this.#ca.certificate, keepAlive: true })
  readonly kubeconfig = this.#write('kubeconfig', {
    clusters: [
      {
        name: 'test',
        cluster: { server: SERVER, 'certificate-authority-data': btoa(this.#ca.certificate) },
      },
    ],
    users: [{ name: 'admin', user: { token: this.#token } }],
    contexts: [{ name: 'test', context: { cluster: 'test', user: 'admin', namespace: NAMESPACE } }],
    'current-context': 'test',
  })

  constructor(programs: string) {
    this.#programs = programs
  }

  /** Its namespace admits only pods that meet the Pod Security Standard "restricted". */
  async start(moreControllers: readonly string[] = []): Promise<void> {
    const { key, certificate } = issue(this.#ca, 'CN=kube-apiserver', { hosts: [HUB_ADDRESS] })
    const keyFile = this.#write('key.pem', key)
    const publicKey = createPublicKey(key).export({ type: 'spki', format: 'pem' })
    this.launch('etcd', {
      'data-dir': join(this.#folder, 'etcd'),
      'listen-client-urls': ETCD,
      'advertise-client-urls': ETCD,
      'unsafe-no-fsync': 'true',
    })
    this.launch('kube-apiserver', {
      'etcd-servers': ETCD,
      'bind-address': HUB_ADDRESS,
      'advertise-address': HUB_ADDRESS,
      'kubelet-preferred-address-types': 'InternalIP',
      'endpoint-reconciler-type': 'none',
      'service-cluster-ip-range': '10.96.0.0/24',
      'tls-cert-file': this.#write('certificate.pem', certificate),
      'tls-private-key-file': keyFile,
      'token-auth-file': this.#write('tokens', `${this.#token},admin,1,system:masters\n`),
      'service-account-issuer': SERVER,
      'service-account-key-file': this.#write('public.pem', publicKey),
      'service-account-signing-key-file': keyFile,
    })
    await eventually('the API server', () => this.call('GET', '/readyz'), 240_000)
    this.launch('kube-controller-manager', {
      kubeconfig: this.kubeconfig,
      controllers: [CONTROLLERS, ...moreControllers].join(),
      'leader-elect': 'false',
      'secure-port': '0',
    })
    const labels = { 'pod-security.kubernetes.io/enforce': 'restricted' }
    await this.call('POST', '/api/v1/namespaces', { metadata: { name: NAMESPACE, labels } })
    await eventually(
      'the controllers',
      () => this.call('GET', `${CORE}/serviceaccounts/default`),
      240_000,
    )
  }

  /** Returns the text of the answer. Throws with it unless the status is 2xx. */
  async call(method: string, path: string, body?: unknown): Promise<string> {
    const type = method === 'PATCH' ? 'application/strategic-merge-patch+json' : 'application/json'
    const content = body === undefined ? '' : JSON.stringify(body)
    const headers = {
      Authorization: `Bearer ${this.#token}`,
      'Content-Type': type,
      'Content-Length': Buffer.byteLength(content),
    }
    const response = await new Promise<IncomingMessage>((resolve, reject) => {
      const options = { method, headers, agent: this.#agent }
      request(SERVER + path, options, resolve)
        .on('error', reject)
        .end(content)
    })
    const answer = await text(response)
    if ((response.statusCode ?? 500) < 300) return answer
    throw new Error(`${method} ${path}: ${response.statusCode} ${answer}`)
  }

  async get<T>(path: string): Promise<T> {
    return JSON.parse(await this.call('GET', path)) as T
  }

  helm(verb: string, release: string, values: object, chart = CHART): Promise<Finished> {
    const args = [verb, release, chart, '--values', this.#write('values.json', values)]
    return run(join(this.#programs, 'helm'), args, { env: this.clientEnvironment })
  }

  /** With these, Helm and kubectl find this server, and write nothing to the user's home. */
  get clientEnvironment(): Record<string, string> {
    const home = this.#folder
    const homes = { HELM_CACHE_HOME: home, HELM_CONFIG_HOME: home, HELM_DATA_HOME: home }
    return { ...homes, KUBECONFIG: this.kubeconfig, KUBECACHEDIR: home }
  }

  /** Starts a server of Kubernetes by its name, or another by its path. If it ends, so does this process. */
  launch(program: string, flags: Readonly<Record<string, string>>): void {
    const args = Object.entries(flags).map(([name, value]) => `--${name}=${value}`)
    const server = new Child(resolvePath(this.#programs, program), args)
    void server.ended.then(() => assert.fail(`${program} ${server.lastWords()}`))
  }

  #write(name: string, content: string | object): string {
    const path = join(this.#folder, name)
    writeFileSync(path, typeof content === 'string' ? content : JSON.stringify(content))
    return path
  }
}
