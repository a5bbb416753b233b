/** A node with SASL_SSL and an authorizer, whose SCRAM users come from kafka-storage. */
import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { ApacheNode } from '../../harness/apache.ts'
import { freePorts, temporaryFolder } from '../../harness/processes.ts'
import type { Finished } from '../../harness/processes.ts'
import { issue, makeCa, storeFiles } from '../../harness/tls/pki.ts'
import { formatStorage, Tools } from '../tools/tools.ts'
import type { ToolName } from '../tools/tools.ts'

const HOST = '127.0.0.1'
const SCRAM = 'org.apache.kafka.common.security.scram.ScramLoginModule required'

/** Runs tools with one user's `--command-config`. Arguments are separated by spaces. */
export interface User {
  /** The tool must succeed. Returns its stdout. */
  run(tool: ToolName, words: string, stdin?: string): Promise<string>
  attempt(tool: ToolName, words: string, stdin?: string): Promise<Finished>
}

/** Formats the node with the users `admin` and `alice`. A password is `NAME-secret`. */
export async function formatSecured() {
  const folder = temporaryFolder('secured')
  const ca = makeCa('ca')
  const stores = storeFiles(issue(ca, 'CN=node'), ca)
  const [plain, controller, secured] = await freePorts(3)
  const listeners = `PLAINTEXT://${HOST}:${plain},SASL_SSL://${HOST}:${secured}`
  const apache = await ApacheNode.adopt(join(folder, 'data'), `${HOST}:${plain}`, '1', {
    ...stores,
    listeners: `${listeners},CONTROLLER://${HOST}:${controller}`,
    'advertised.listeners': listeners,
    'controller.quorum.voters': `1@${HOST}:${controller}`,
    'listener.security.protocol.map': 'PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT,SASL_SSL:SASL_SSL',
    'sasl.enabled.mechanisms': 'SCRAM-SHA-512',
    'listener.name.sasl_ssl.scram-sha-512.sasl.jaas.config': `${SCRAM};`,
    'authorizer.class.name': 'org.apache.kafka.metadata.authorizer.StandardAuthorizer',
    'super.users': 'User:ANONYMOUS;User:admin',
  })
  const users = ['admin', 'alice'].flatMap((name) => [
    '--add-scram',
    `SCRAM-SHA-512=[name=${name},password=${name}-secret]`,
  ])
  await formatStorage(['-t', 'secured', '-c', apache.configFile, ...users])

  const tools = new Tools(`${HOST}:${secured}`)
  const as = (name: string): User => {
    const file = join(folder, `${name}.properties`)
    const properties = [
      'security.protocol=SASL_SSL',
      'ssl.truststore.type=PEM',
      `ssl.truststore.location=${stores['ssl.truststore.location']}`,
      'sasl.mechanism=SCRAM-SHA-512',
      `sasl.jaas.config=${SCRAM} username="${name}" password="${name}-secret";`,
    ]
    writeFileSync(file, properties.join('\n'))
    const args = (words: string) => ['--command-config', file, ...words.split(' ')]
    return {
      run: (tool, words, stdin) => tools.run(tool, args(words), stdin),
      attempt: (tool, words, stdin) => tools.attempt(tool, args(words), stdin),
    }
  }
  return { apache, as }
}
