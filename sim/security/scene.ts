/** One simulated node with a SASL listener, for scripted tests. */
import { Trace } from '#foundation/simulated'
import type { NodeConnection } from '#kafka/rpc'
import { formatDirectories } from '#broker/quorum'
import { conversationSettings } from '../../test/harness/sasl/conversations.ts'
import { RawClient } from '../../test/harness/sasl/raw-client.ts'
import { sourceOf, TestWorld } from '../../test/harness/test-world.ts'
import { saslOf, scramRecordOf } from './users.ts'

/** `ada` and `bob` are PLAIN users with the password `canary`; `admin` is a SCRAM user. */
export class Scene extends TestWorld {
  static play(
    settings: Record<string, string>,
    script: (scene: Scene) => Promise<void>,
  ): Promise<void> {
    const scene = new Scene({ trace: new Trace(100_000) })
    return scene.run(() => scene.#start(settings).then(() => script(scene)), 300_000)
  }

  raw(): Promise<RawClient> {
    return RawClient.connect(this.io.network, 'm1', 9092)
  }

  connect(user = 'admin', password?: string, mechanism = 'SCRAM-SHA-256'): Promise<NodeConnection> {
    const security = { tls: null, sasl: saslOf(this.io, mechanism, user, password) }
    return this.connectTo(1, { timeoutMs: 5_000, security })
  }

  /** The lines of the trace, which includes the node's log, that contain the text. */
  linesWith(text: string): string[] {
    return this.world.trace.lines.filter((line) => line.includes(text))
  }

  metric(suffix: string): number | undefined {
    const metric = [...this.node(1).metrics.all()].find(({ name }) => name.endsWith(suffix))
    return [...(metric?.collect() ?? [])][0]?.value
  }

  async #start(settings: Record<string, string>): Promise<void> {
    await formatDirectories(this.node(1).io, {
      clusterId: 'scene',
      nodeId: 1,
      dirs: [],
      metadataLogDir: '/data',
      standalone: { name: 'CONTROLLER', host: 'm1', port: 9093 },
      records: [await scramRecordOf('admin', 5_000)],
      ignoreFormatted: false,
    })
    const source = sourceOf({
      listeners: 'IN://m1:9092',
      'listener.security.protocol.map': 'IN:SASL_PLAINTEXT,CONTROLLER:SASL_PLAINTEXT',
      'inter.broker.listener.name': 'IN',
      'log.flush.journal.bytes': '0',
      'log.dir.reserve.bytes': '0',
      ...conversationSettings('in'),
      ...settings,
    })
    await this.node(1).launch(source)
  }
}
