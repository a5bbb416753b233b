/** Three nodes, set up with the commands of docs/operations/security.md. */
import { X509Certificate } from 'node:crypto'
import { once } from 'node:events'
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { connect } from 'node:tls'

import { nodeDisk, nodeIo } from '#foundation/io'
import { NodeConnection } from '#kafka/rpc'
import { readClientSecurity } from '#kafka/security'
import { readServerProperties } from '#app/node'
import type { SecureNode } from '../../../src/app/cli/secure/plan.ts'
import type { Settings } from '../../harness/broker.ts'
import { MAIN } from '../../harness/command.ts'
import { eventually } from '../../harness/eventually.ts'
import { Child, freePortRange, runOk, temporaryFolder } from '../../harness/processes.ts'
import { WAIT_MS } from './client.ts'
import { PASSWORD, USER } from './logins.ts'

const HOST = '127.0.0.1'

export class SecuredCluster {
  readonly #folder = temporaryFolder('secured')
  readonly #children: Child[] = []
  #nodes: readonly SecureNode[] = []

  async start(settings: Settings): Promise<void> {
    const first = await freePortRange(12)
    const ports = ['kafka', 'ssl', 'controller', 'http'].map(
      (name, index) => `--${name}-port=${first + 3 * index}`,
    )
    const made = await this.#run('secure', '--init=.', '--format=json', ...ports)
    await this.#run('secure', '--issue=.', '--client', USER)
    this.#nodes = (JSON.parse(made) as { nodes: SecureNode[] }).nodes
    await Promise.all(this.#nodes.map((node) => this.#startNode(node, settings)))
  }

  /** Returns the nodes' exit codes. */
  stop(): Promise<Array<number | null>> {
    return Promise.all(this.#children.map(async (child) => (await child.stop(WAIT_MS)).code))
  }

  /** The keys of a generated file. */
  settingsOf(name: string): Settings {
    return Object.fromEntries(readServerProperties(nodeDisk, join(this.#folder, name)).properties)
  }

  /** Connects to every TLS listener of every node, with the generated admin files. */
  async connectEverywhere(): Promise<{ brokers: NodeConnection[]; all: NodeConnection[] }> {
    const open = (file: string, ports: number[]): Promise<NodeConnection[]> => {
      const [io, settings] = [nodeIo(), this.settingsOf(file)]
      const security = readClientSecurity((key) => settings[key], io)
      const options = { ...io, host: HOST, clientId: 'admin', timeoutMs: WAIT_MS, security }
      return Promise.all(ports.map((port) => NodeConnection.connect({ ...options, port })))
    }
    const passwordPorts = this.#nodes.map((node) => node.kafkaPort)
    const certificatePorts = this.#nodes.flatMap((node) => [node.sslPort, node.controllerPort])
    const brokers = await open('admin.properties', passwordPorts)
    return {
      brokers,
      all: [...brokers, ...(await open('clients/admin.properties', certificatePorts))],
    }
  }

  /** Gives each node a new key and certificate, and waits until all its listeners present it. */
  async replaceCertificates(): Promise<void> {
    await this.#run(
      'secure',
      '--issue=.',
      '--days=90',
      ...this.#nodes.map(({ id }) => `--node=${id}`),
    )
    for (const { name, kafkaPort, sslPort, controllerPort } of this.#nodes) {
      const { serialNumber } = new X509Certificate(this.#read(`${name}/node.pem`))
      for (const port of [kafkaPort, sslPort, controllerPort]) {
        const isServed = async () =>
          (await this.#serialNumberAt(port)) === serialNumber || undefined
        await eventually(`the new certificate of ${name} on port ${port}`, isServed)
      }
    }
  }

  async #serialNumberAt(port: number): Promise<string> {
    const own = this.#read('clients/admin.pem')
    const socket = connect({ host: HOST, port, ca: this.#read('ca.pem'), key: own, cert: own })
    await once(socket, 'secureConnect')
    const { serialNumber } = socket.getPeerCertificate()
    await once(socket.end().resume(), 'close')
    return serialNumber
  }

  async #startNode({ name }: SecureNode, settings: Settings): Promise<void> {
    const config = `--config=${join(this.#folder, name, 'server.properties')}`
    await this.#run(
      'format',
      config,
      `--cluster-id=${this.#read('cluster-id').trim()}`,
      `--add-scram-file=${name}/admin.scram`,
      ...[256, 512].map(
        (bits) => `--add-scram=SCRAM-SHA-${bits}=[name=${USER},password=${PASSWORD}]`,
      ),
    )
    const overrides = Object.entries(settings).map(([key, value]) => `--set=${key}=${value}`)
    const child = new Child(process.execPath, [MAIN, 'start', config, ...overrides])
    this.#children.push(child)
    await child.waitForOutput(/^Highwater is ready/m, WAIT_MS)
  }

  async #run(...args: string[]): Promise<string> {
    return (await runOk(process.execPath, [MAIN, ...args], { cwd: this.#folder })).stdout
  }

  #read(name: string): string {
    return readFileSync(join(this.#folder, name), 'utf8')
  }
}
