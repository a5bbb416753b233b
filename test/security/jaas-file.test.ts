/** A JAAS file that KAFKA_OPTS names, as many compose files have it. */
import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, onTestFinished, test } from 'vitest'
import { nodeIo } from '#foundation/io'
import { NodeConnection } from '#kafka/rpc'
import { fromCommandLine, fromEnvironment, startNode } from '#app/node'
import type { RunningNode } from '#app/node'
import { saslOf } from '../../sim/security/users.ts'
import type { Settings } from '../harness/broker.ts'
import { freePorts, temporaryFolder } from '../harness/processes.ts'

const PLAIN = 'org.apache.kafka.common.security.plain.PlainLoginModule required'
const SCRAM = 'org.apache.kafka.common.security.scram.ScramLoginModule required'

/** @param jaas null: the file is missing */
async function start(jaas: string | null, settings: Settings = {}): Promise<RunningNode> {
  const folder = temporaryFolder('jaas')
  const path = join(folder, 'jaas.conf')
  if (jaas !== null) writeFileSync(path, jaas)
  const environment = {
    KAFKA_OPTS: `-Xmx1g -Djava.security.auth.login.config=${path}\n -Dword=filled`,
    CLUSTER_ID: 'q1Sh-9_ISia_zwGINzRvyQ',
  }
  const all = {
    listeners: 'IN://127.0.0.1:0,OUT://127.0.0.1:0',
    'listener.security.protocol.map':
      'IN:SASL_PLAINTEXT,OUT:SASL_PLAINTEXT,CONTROLLER:SASL_PLAINTEXT',
    'inter.broker.listener.name': 'IN',
    'sasl.enabled.mechanisms': 'PLAIN',
    'connection.failed.authentication.delay.ms': '0',
    'log.dirs': join(folder, 'data'),
    'log.flush.journal.bytes': '0',
    'http.listener': '',
    ...settings,
  }
  const io = nodeIo()
  const node = await startNode({ ...io, telemetry: { ...io.telemetry, log: () => {} } }, [
    fromEnvironment(environment),
    fromCommandLine(Object.entries(all).map((pair) => pair.join('='))),
  ])
  onTestFinished(() => node.stop())
  return node
}

/** Those of the logins, each `user:password`, that the listener accepts. */
async function accepted(node: RunningNode, listener: string, logins: string): Promise<string> {
  const io = nodeIo()
  const port = node.kafka.find(({ name }) => name === listener)?.port ?? 0
  const found: string[] = []
  for (const login of logins.split(' ')) {
    const [user = '', password] = login.split(':')
    const security = { tls: null, sasl: saslOf(io, 'PLAIN', user, password) }
    const options = { host: '127.0.0.1', port, clientId: '', timeoutMs: 30_000, security }
    const connection = await NodeConnection.connect({ ...io, ...options }).catch(() => null)
    if (connection !== null) found.push(login)
    connection?.close()
  }
  return found.join(' ')
}

const FILE = `
  // Sections of other programs may name any class.
  Client { org.apache.zookeeper.server.auth.DigestLoginModule required user_zoo="z"; };
  KafkaServer {
    ${SCRAM} user_scram="s";
    ${PLAIN}
      user_alice="a" /* user_gone="g" */
      user_bob="\${word}";
    ${PLAIN} user_alice="second" user_carol="c";
  };
  out.KafkaServer { ${PLAIN} user_guest="g"; };`
const LOGINS =
  'alice:a alice:second alice:wrong bob:filled carol:c gone:g guest:g key:k scram:s zoo:z'

test("a listener's own section wins over KafkaServer, and its key over both", async () => {
  const node = await start(FILE)
  expect(await accepted(node, 'IN', LOGINS)).toBe('alice:a bob:filled carol:c')
  expect(await accepted(node, 'OUT', LOGINS)).toBe('guest:g')
  const keyed = await start(FILE, {
    'listener.name.out.plain.sasl.jaas.config': `${PLAIN} user_key="k";`,
  })
  expect(await accepted(keyed, 'OUT', LOGINS)).toBe('key:k')
})

test('a broker logs in to its controller with the user name and password of the file', async () => {
  const [port] = await freePorts(1)
  const jaas = String.raw`KafkaServer { ${PLAIN} username="node" password="a\"b" user_node="a\"b"; };`
  const shared = {
    'controller.quorum.voters': `1@127.0.0.1:${port}`,
    'controller.listener.names': 'CONTROLLER',
    'sasl.mechanism.controller.protocol': 'PLAIN',
    'sasl.mechanism.inter.broker.protocol': 'PLAIN',
  }
  const listeners = `CONTROLLER://127.0.0.1:${port}`
  await start(jaas, { ...shared, 'node.id': '1', 'process.roles': 'controller', listeners })
  const broker = await start(jaas, { ...shared, 'node.id': '2', 'process.roles': 'broker' })
  expect(await accepted(broker, 'IN', 'node:a"b')).toBe('node:a"b')
})

test('a file that no listener needs is not read', async () => {
  const node = await start(null, { 'listener.security.protocol.map': 'IN:PLAINTEXT,OUT:PLAINTEXT' })
  expect(node.kafka).toHaveLength(2)
})

test.each([
  [null, /JAAS file .*jaas.conf of KAFKA_OPTS: .*no such file/],
  [`KafkaClient { ${PLAIN} password="canary"; };`, /without .* a section KafkaServer/],
  [`KafkaServer { ${PLAIN} user_a="canary" };`, /jaas.conf .*line 1, the semicolon/],
  [`KafkaServer { ${PLAIN} user_a="\${canary}"; };`, /KAFKA_OPTS has no -Dname=value/],
  [`KafkaServer { ${PLAIN}; com.example.Ldap required a="canary"; };`, /runs no Java classes/],
])('the start is refused with the file %j', async (jaas, reason) => {
  const message = await start(jaas).catch(String)
  expect(message).toMatch(reason)
  expect(message).not.toContain('canary')
})

test('options of Java that matter and have no effect here are named, without their values', () => {
  const KAFKA_OPTS =
    '-Xms1g -Djavax.net.ssl.trustStore=/a -Djavax.net.ssl.trustStorePassword=canary -javaagent:/canary.jar=1 -Dlog4j.debug'
  expect(fromEnvironment({ KAFKA_OPTS }).warnings).toEqual([
    expect.stringMatching(/^Ignoring -Djavax.net.ssl.trustStore, -D[\w.]+Password in KAFKA_OPTS: /),
    expect.stringMatching(/^Ignoring -javaagent in KAFKA_OPTS: .*\/metrics/),
  ])
})
