/** SASL with Apache Kafka's tools, on a directory that kafka-storage has formatted with a user. */
import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { saslOf } from '../../../sim/security/users.ts'
import { nodeIo } from '../../../src/io/index.ts'
import { NodeConnection } from '../../../src/rpc/index.ts'
import { expectEqual } from '../../clients/records.ts'
import { ApacheNode, javaToolOk } from '../../harness/apache.ts'
import type { Broker } from '../../harness/broker.ts'
import { freePorts, temporaryFolder } from '../../harness/processes.ts'
import { conversations, conversationSettings, converse } from '../../harness/sasl/conversations.ts'
import { RawClient } from '../../harness/sasl/raw-client.ts'
import type { Suite } from '../../harness/suite.ts'

const HOST = '127.0.0.1'
const ADMIN = `security.protocol=SASL_PLAINTEXT
sasl.mechanism=SCRAM-SHA-256
sasl.jaas.config=org.apache.kafka.common.security.scram.ScramLoginModule required username="admin" password="first";
`

/** @param brokerOf the broker that runs on Apache Kafka's configuration and directory */
export async function saslChecks(
  suite: Suite,
  brokerOf: (apache: ApacheNode) => Promise<Broker>,
): Promise<void> {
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
  const user = ['--add-scram', 'SCRAM-SHA-256=[name=admin,password=first]']
  await javaToolOk('kafka.tools.StorageTool', [
    'format',
    '-t',
    'sasl',
    '-c',
    apache.configFile,
    ...user,
  ])
  const broker = await brokerOf(apache)
  await broker.start()

  await suite.check('a user from kafka-storage creates another with kafka-configs', async () => {
    const file = join(folder, 'admin.properties')
    writeFileSync(file, ADMIN)
    const common = [
      '--bootstrap-server',
      `${HOST}:${port}`,
      '--command-config',
      file,
      '--user',
      'new',
    ]
    await javaToolOk('kafka.admin.ConfigCommand', [
      ...common,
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
  await suite.check('each order of SASL requests gets the expected answers', async () => {
    const differences: string[] = []
    for (const [name, steps, wanted] of conversations) {
      const found = await converse(await RawClient.connect(io.network, HOST, port), steps)
      if (found !== wanted) differences.push(`${name}: found ${found}, wanted ${wanted}`)
    }
    expectEqual('differences', differences, [])
  })
  await broker.stop()
}
