/** One simulated node with a SASL listener, for scripted tests. */
import { fromCommandLine, startNode } from '../../src/node/index.ts'
import { formatDirectories } from '../../src/quorum/index.ts'
import { NodeConnection } from '../../src/rpc/index.ts'
import { conversationSettings } from '../../test/harness/sasl/conversations.ts'
import { RawClient } from '../../test/harness/sasl/raw-client.ts'
import { Trace, World } from '../index.ts'
import { saslOf, scramRecordOf } from './users.ts'

const ADDRESS = { host: 'node', port: 9092 }

/** `ada` and `bob` are PLAIN users with the password `canary`; `admin` is a SCRAM user. */
export class Scene {
  readonly world = new World({ seed: 1, trace: new Trace(100_000) })
  readonly node = this.world.machine(ADDRESS.host).process('highwater')
  readonly io = this.world.machine('client').process('client').io

  static play(
    settings: Record<string, string>,
    script: (scene: Scene) => Promise<void>,
  ): Promise<void> {
    const scene = new Scene()
    return scene.world.settle(
      scene.#start(settings).then(() => script(scene)),
      { forMs: 300_000 },
    )
  }

  raw(): Promise<RawClient> {
    return RawClient.connect(this.io.network, ADDRESS.host, ADDRESS.port)
  }

  connect(user = 'admin', password?: string, mechanism = 'SCRAM-SHA-256'): Promise<NodeConnection> {
    const security = { tls: null, sasl: saslOf(this.io, mechanism, user, password) }
    return NodeConnection.connect({
      ...this.io,
      ...ADDRESS,
      clientId: 'test',
      timeoutMs: 5_000,
      security,
    })
  }

  sleep(delayMs: number): Promise<void> {
    return new Promise((resolve) => this.io.clock.after(delayMs, resolve))
  }

  /** The lines of the trace, which includes the node's log, that contain the text. */
  linesWith(text: string): string[] {
    return this.world.trace.lines.filter((line) => line.includes(text))
  }

  metric(suffix: string): number | undefined {
    const metric = [...this.node.io.telemetry.metrics.all()].find(({ name }) =>
      name.endsWith(suffix),
    )
    return [...(metric?.collect() ?? [])][0]?.value
  }

  async #start(settings: Record<string, string>): Promise<void> {
    await formatDirectories(this.node.io, {
      clusterId: 'scene',
      nodeId: 1,
      dirs: [],
      metadataLogDir: '/data',
      standalone: { name: 'CONTROLLER', host: ADDRESS.host, port: 9093 },
      records: [await scramRecordOf('admin', 5_000)],
      ignoreFormatted: false,
    })
    const all = {
      listeners: 'IN://node:9092',
      'listener.security.protocol.map': 'IN:SASL_PLAINTEXT,CONTROLLER:SASL_PLAINTEXT',
      'inter.broker.listener.name': 'IN',
      'log.dirs': '/data',
      'log.flush.journal.bytes': '0',
      'log.dir.reserve.bytes': '0',
      'http.listener': '',
      ...conversationSettings('in'),
      ...settings,
    }
    await startNode(this.node.io, [fromCommandLine(Object.entries(all).map((it) => it.join('=')))])
  }
}
