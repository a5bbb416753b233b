/** SASL with Apache Kafka's tools, on a directory that kafka-storage has formatted with a user. */
import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { afterAll, beforeAll, test } from 'vitest'
import { nodeIo } from '#foundation/io'
import { NodeConnection } from '#kafka/rpc'
import { saslOf } from '../../../sim/security/users.ts'
import { expectEqual } from '../../clients/records.ts'
import { ApacheNode } from '../../harness/apache.ts'
import { freePorts, temporaryFolder } from '../../harness/processes.ts'
import { conversations, conversationSettings, converse } from '../../harness/sasl/conversations.ts'
import { RawClient } from '../../harness/sasl/raw-client.ts'
import { brokerOn } from '../brokers.ts'
import { formatStorage, Tools } from '../tools/tools.ts'

const HOST = '127.0.0.1'
const ADMIN = `security.protocol=SASL_PLAINTEXT
sasl.mechanism=SCRAM-SHA-256
sasl.jaas.config=org.apache.kafka.common.security.scram.ScramLoginModule required username="admin" password="first";
`

/** Declares the tests, and the hooks that run their broker. */
export async function saslTests(): Promise<void> {
  const io = nodeIo()
  const folder = temporaryFolder('sasl')
  const [plain, controller, port = 0] = await freePorts(3)
  const listeners = `PLAINTEXT://${HOST}:${plain},USERS://${HOST}:${port}`
  const apache = await ApacheNode.adopt(join(folder, 'data'), `${HOST}:${plain}`, '1', {
    listeners: `${listeners},CONTROLLER://${HOST}:${controller}`,
    'advertised.listeners': listeners,
    'controller.quorum.voters': `1@${HOST}:${controller}`,
    'listener.security.protocol.map':
      'PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT,USERS:SASL_PLAINTEXT',
    ...conversationSettings('users'),
  })
  const broker = await brokerOn(apache)
  beforeAll(async () => {
    const user = ['--add-scram', 'SCRAM-SHA-256=[name=admin,password=first]']
    await formatStorage(['-t', 'sasl', '-c', apache.configFile, ...user])
    await broker.start()
  })
  afterAll(() => broker.stop())

  test('a user from kafka-storage creates another with kafka-configs', async () => {
    const file = join(folder, 'admin.properties')
    writeFileSync(file, ADMIN)
    await new Tools(`${HOST}:${port}`).run('configs', [
      '--command-config',
      file,
      '--user',
      'new',
      '--alter',
      '--add-config',
      'SCRAM-SHA-256=[iterations=8192,password=second]',
    ])
    const security = { tls: null, sasl: saslOf(io, 'SCRAM-SHA-256', 'new', 'second') }
    const client = await NodeConnection.connect({
      ...io,
      host: HOST,
      port,
      clientId: 'test',
      timeoutMs: 30_000,
      security,
    })
    client.close()
  })
  test('each order of SASL requests gets the expected answers', async () => {
    const differences: string[] = []
    for (const [name, steps, wanted] of conversations) {
      const found = await converse(await RawClient.connect(io.network, HOST, port), steps)
      if (found !== wanted) differences.push(`${name}: found ${found}, wanted ${wanted}`)
    }
    expectEqual('differences', differences, [])
  })
}
