/**
 * The `highwater` command against one node with TLS, SASL and an authorizer.
 *
 * @module-tag ci
 */
import { existsSync, readFileSync, statSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { Kafka } from 'kafkajs'
import type { KafkaConfig } from 'kafkajs'
import { afterAll, beforeAll, expect, test } from 'vitest'
import type { Finding } from '#operations/doctor'
import type { Settings } from '../../harness/broker.ts'
import { highwater } from '../../harness/cli.ts'
import { startInProcess } from '../../harness/in-process-node.ts'
import type { InProcessNode } from '../../harness/in-process-node.ts'
import { installFromDebian, required } from '../../harness/install.ts'
import { run, temporaryFolder } from '../../harness/processes.ts'
import { WAIT_MS } from '../../harness/test-cluster.ts'
import { issue, storeFiles } from '../../harness/tls/pki.ts'
import { ca, otherCa } from './nodes.fixture.ts'

const folder = temporaryFolder('commands')
const MODULES = 'org.apache.kafka.common.security'
let node: InProcessNode
let files = 0

const address = (listener = 'SASL_SSL'): string => `127.0.0.1:${node.port(listener)}`

/** The flag for a client file: the administrator's, with these changes. */
function config(changes: Settings = {}): string {
  const all = {
    'bootstrap.servers': address(),
    'security.protocol': 'SASL_SSL',
    'ssl.ca.pem': ca.certificate,
    'sasl.mechanism': 'PLAIN',
    'sasl.username': 'admin',
    'sasl.password': 'canary',
    ...changes,
  }
  const file = join(folder, `${files++}.properties`)
  const lines = Object.entries(all).map(([key, it]) => `${key}=${it.replaceAll('\n', '\\n')}`)
  writeFileSync(file, lines.join('\n'))
  return `--command-config ${file}`
}

/** Returns the exit code, a colon, and all output. A command that retries outlasts the test. */
async function hw(line: string, stdin = '', cwd?: string): Promise<string> {
  const args = [...line.split(' '), ...(line.startsWith('context') ? [] : ['--timeout=10m'])]
  const options = { cwd, env: { XDG_CONFIG_HOME: folder }, stdin }
  const { code, stdout, stderr } = await highwater(args, options)
  expect(stdout + stderr).not.toContain('canary')
  return `${code}: ${stdout}${stderr}`
}

beforeAll(async () => {
  node = await startInProcess({
    listeners: 'SASL_SSL://127.0.0.1:0,SSL://127.0.0.1:0',
    'inter.broker.listener.name': 'SSL',
    ...storeFiles(issue(ca, 'CN=node', { days: 3 }), ca),
    'listener.name.ssl.ssl.client.auth': 'required',
    'sasl.enabled.mechanisms': 'PLAIN,SCRAM-SHA-512',
    'listener.name.sasl_ssl.plain.sasl.jaas.config': `${MODULES}.plain.PlainLoginModule required user_admin="canary";`,
    'listener.name.sasl_ssl.scram-sha-512.sasl.jaas.config': `${MODULES}.scram.ScramLoginModule required;`,
    'authorizer.class.name': 'org.apache.kafka.metadata.authorizer.StandardAuthorizer',
    'super.users': 'User:admin;User:CN=node',
    'allow.everyone.if.no.acl.found': 'true',
  })
  // The context must find its file from any directory.
  const relative = config().replace(`${folder}/`, '')
  expect(await hw(`context set test ${address()} ${relative}`, '', folder)).toMatch(/^0/)
  expect(await hw('topic create orders open')).toMatch(/^0/)
  expect(await hw('acl create --allow bob --consumer --topic ord --group b --prefixed')).toMatch(
    /^0/,
  )
})
afterAll(() => node.stop())

test.each<[string, Settings, RegExp]>([
  ['a wrong password', { 'sasl.password': 'canary2' }, /^1: highwater: Cannot log in.*password/],
  ['a wrong CA', { 'ssl.ca.pem': otherCa.certificate }, /^1.*ssl.truststore.location\)\n$/],
  ['no TLS', { 'security.protocol': 'SASL_PLAINTEXT' }, /^1.*security.protocol/],
  ['no login', { 'security.protocol': 'SSL' }, /^1.*=SASL_SSL.*PLAIN or SCRAM-SHA-512/],
  ['a broken entry', { 'sasl.jaas.config': 'a required password="canary"' }, /^2.*sasl.jaas/],
])('with %s, a command fails at once and names the cause', async (_, changes, wanted) => {
  expect(await hw(`produce orders ${config(changes)}`, 'a\n')).toMatch(wanted)
})

test('cluster health does not wait at a listener that wants a login', async () => {
  const flag = config({ 'security.protocol': 'SSL' })
  expect(await hw(`cluster health ${flag} --wait 10m`)).toMatch(/^1.*requires a login/)
})

test("the current context's credentials do not go to the servers of --bootstrap", async () => {
  const refusal = await hw(`topic list -b ${address()}`)
  expect(refusal).toMatch(/^1.*--command-config/)
  expect(refusal).not.toContain('Name a reachable')
})

test('a user is created, gets a permission, loses it, and is deleted', async () => {
  const produce = (password: string) => {
    const login = {
      'sasl.mechanism': 'SCRAM-SHA-512',
      'sasl.username': 'shop',
      'sasl.password': password,
    }
    return hw(`produce orders ${config(login)}`, 'a\n')
  }
  const permission = '--allow User:shop --producer --topic orders'
  expect(await hw('user create shop --password-stdin', 'canary é\r\n')).toMatch(/^0: Created/)
  expect(await hw('user create shop --generate')).toMatch(/^1.*it exists/)
  expect(await produce('canary é')).toMatch(/^1.*TOPIC_AUTHORIZATION_FAILED.*\nUser:shop lacks/)
  await hw(`acl create ${permission}`)
  const password = /^0: (\S{32})\n/.exec(await hw('user update shop --generate'))?.[1] ?? ''
  expect(await produce(password)).toMatch(/^0/)
  expect(await hw(`acl delete ${permission} --prefixed`)).toMatch(/^1.*none matches/)
  const partly = await hw(`acl delete ${permission} --topic misspelt`)
  expect(partly.match(/Skipped.*/g)).toEqual(Array(3).fill(expect.stringContaining('misspelt')))
  expect((await hw('acl list --topic orders')).replaceAll(/ +/g, ' ').split('\n').slice(1)).toEqual(
    [
      'User:bob ALLOW DESCRIBE TOPIC ord PREFIXED *',
      'User:bob ALLOW READ TOPIC ord PREFIXED *',
      '',
    ],
  )
  await hw('user delete shop')
  expect(await hw('user list --format json')).toBe('0: {"users":[]}\n')
})

test('one command gives a service a user, its permissions and its client settings', async () => {
  const file = join(folder, 'mail.properties')
  const create = `user create mail --produce ord* --consume orders --client-config ${file}`
  expect(await hw(`${create} --produce open --dry-run`)).toMatch(
    /^0: Would create user 'mail'[^]*READ group 'mail'[^]*Warning: .*first ACL on topic 'open'/,
  )
  expect(existsSync(file)).toBe(false)
  expect(await hw(create)).toMatch(/^0: Created user 'mail'[^]*topic that starts with 'ord'/)
  expect(statSync(file).mode & 0o077).toBe(0)
  const asMail = `--command-config ${file}`
  expect(await hw(`produce orders ${asMail}`, 'a\n')).toMatch(/^0/)
  expect(await hw(`user update mail --client-config ${file}`)).toMatch(/^2.*it exists/)
  expect(await hw(`user delete mail --dry-run ${asMail}`)).toMatch(
    /^0: Would delete[^]*This ACL remains[^]*Warning: You are logged in as this user/,
  )
  expect(await hw('acl delete --principal mail --dry-run')).toMatch(/last ACL on group 'mail'/)
  expect(await hw('acl delete --principal mail')).toMatch(/^0: Deleted/)
})

test('kafkajs connects with its client settings as they are written', async () => {
  const file = join(folder, 'web.json')
  const create = 'user create web --consume orders --client-format kafkajs'
  expect(await hw(create)).toMatch(/^2.*without --client-config/)
  expect(await hw(`${create} --client-config ${file}`)).toMatch(/^0[^]*groupId to "web"/)
  const settings = JSON.parse(readFileSync(file, 'utf8')) as KafkaConfig
  const admin = new Kafka({ ...settings, connectionTimeout: WAIT_MS }).admin()
  await admin.connect()
  const topics = await admin.listTopics()
  await admin.disconnect()
  expect(topics).toContain('orders')
})

test('kcat connects with its client settings from another directory', async () => {
  await required(installFromDebian('kcat', ['kcat']))
  const create = 'user create cat --consume orders --client-format librdkafka --client-config'
  expect(await hw(`${create} cat.conf --password-stdin`, 'canary ', folder)).toMatch(
    /^2[^]*one line/,
  )
  writeFileSync(join(folder, 'taken.ca.pem'), '')
  expect(await hw(`${create} taken`, '', folder)).toMatch(/^2.*taken.ca.pem: it exists/)
  expect(existsSync(join(folder, 'taken'))).toBe(false)
  expect(await hw(`${create} cat.conf`, '', folder)).toMatch(/^0/)
  const { stdout, stderr } = await run('kcat', ['-F', join(folder, 'cat.conf'), '-L', '-m', '120'])
  expect(stdout + stderr).toContain('topic "orders"')
})

test('acl create refuses an ACL that can never match', async () => {
  expect(await hw('acl create --deny user:bob --operation DescribeConfigs --cluster')).toMatch(
    /^2.*DESCRIBE_CONFIGS CLUSTER.*never match/,
  )
})

test('acl create and delete take roles on a queue and on a log', async () => {
  const listed = async () => (await hw('acl list --principal roles')).replaceAll(/ +/g, ' ')
  const queue = '--allow roles --queue mails --role add,erase --role work'
  expect(await hw(`acl create ${queue} --dry-run`)).toMatch(/^0.*dlq\.mails/s)
  expect(await listed()).not.toContain('mails')
  expect(await hw(`acl create ${queue}`)).toMatch(/^0/)
  expect(await hw('acl create --allow roles --log one --log two --role read')).toMatch(/^0/)
  const all = await listed()
  for (const acl of ['DELETE TOPIC dlq.mails', 'DESCRIBE GROUP mails', 'READ TOPIC two.meta'])
    expect(all).toContain(`User:roles ALLOW ${acl} LITERAL`)
  expect(all).not.toContain('WRITE TOPIC one')
  expect(await hw(`acl delete ${queue}`)).toMatch(/^0.*Roles share ACLs/s)
  expect(await listed()).not.toContain('mails')
  expect(await hw('acl delete --principal roles')).toMatch(/^0/)
})

test.for([
  ['--queue q', /--queue needs --role: the roles on a queue are add, work/],
  ['--role add', /--role needs --queue or --log/],
  ['--log l --role add', /role 'add': the roles on a log are read, follow/],
  ['--queue q --role constructor', /role 'constructor'/],
  ['--queue * --role add', /Cannot name a queue/],
  ['--log * --role read', /never match/],
  ['--queue q --role add --prefixed', /cannot be used with/],
  ['--queue q --role add --topic t', /cannot be used with/],
  ['--queue q --role add --deny bob', /cannot be used with/],
] as const)('acl create refuses %s', async ([flags, reason]) => {
  const output = await hw(`acl create --allow nobody ${flags}`)
  expect(output).toMatch(/^2/)
  expect(output).toMatch(reason)
})

test('the start and the doctor report an expiring certificate; the doctor an open topic', async () => {
  expect(node.log.join('\n')).toMatch(/warn security.risk: .*30 days: CN=node in ssl.keystore.loc/)
  const { findings } = JSON.parse((await hw('doctor --format json')).slice(3)) as {
    findings: Finding[]
  }
  expect(Object.fromEntries(findings.map((it) => [it.check, it.evidence]))).toMatchObject({
    'certificate-expiring': [expect.stringContaining('CN=node')],
    'open-topic': expect.arrayContaining([expect.stringMatching(/^open: .*allow.everyone/)]),
  })
})

test('config set reads secrets from stdin or a file, and prints none', async () => {
  const key = 'listener.name.sasl_ssl.plain.sasl.jaas.config'
  const users = `${key}=PlainLoginModule required user_admin="canary" \\\r\n  user_new="canary é";\r\n`
  const set = 'config set broker 1 --format json --file'
  expect(await hw(`${set} - log.retention.ms=60000`, `${users}log.retention.ms=1000`)).toContain(
    JSON.stringify([
      { name: key, value: null, isSensitive: true },
      { name: 'log.retention.ms', value: '60000' },
    ]),
  )
  const login = config({ 'sasl.username': 'new', 'sasl.password': 'canary é' })
  expect(await hw(`topic list ${login}`)).toMatch(/^0/)
  writeFileSync(join(folder, 'torn'), users.replace('\\', ''))
  expect(await hw(`${set} ${join(folder, 'torn')}`)).toMatch(/^2.*entry 2 is no setting/)
  expect(await hw(`${set} -`, `${key}=a\\usecret`)).toMatch(/^2(?!.*secr).*backslash/s)
})
