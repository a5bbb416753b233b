/**
 * The controller port of `cluster.join` admits nobody whom the inter-broker listener refuses.
 *
 * @module-tag ci
 */
import { expect, it, onTestFinished } from 'vitest'

import { nodeIo } from '#foundation/io'
import type { Io } from '#foundation/io'
import { NodeConnection } from '#kafka/rpc'
import type { NodeCore } from '../../src/app/node/node-core.ts'
import { readClientSecurity } from '../../src/kafka/security/client-security.ts'
import type { Settings } from '../harness/broker.ts'
import { startInProcess } from '../harness/in-process-node.ts'
import { ask, errorsIn } from '../harness/permissions/requests.ts'
import { freePortRange, temporaryFolder } from '../harness/processes.ts'
import { sourceOf } from '../harness/test-world.ts'
import { issue, makeCa, storeFiles } from '../harness/tls/pki.ts'
import { JoiningWorld } from '../node/cluster/join.fixture.ts'

const JAAS = 'listener.name.sasl_plaintext.plain.sasl.jaas.config'
const OWN_JAAS = 'listener.name.controller.plain.sasl.jaas.config'
/** Each user's password is its name. */
const entry = (users: string, own = users): string =>
  `org.apache.kafka.common.security.plain.PlainLoginModule required username="${own}" password="${own}" ${users.replaceAll(/\w+/g, 'user_$&="$&"')};`
const SASL = {
  'security.inter.broker.protocol': 'SASL_PLAINTEXT',
  'sasl.enabled.mechanisms': 'PLAIN',
  'sasl.mechanism.inter.broker.protocol': 'PLAIN',
  'controller.quorum.auto.join.enable': 'true',
}
const OLD = { ...SASL, [JAAS]: entry('old') }

function connect(io: Io, host: string, port: number, client: Settings): Promise<NodeConnection> {
  const security = readClientSecurity((key) => client[key], io)
  return NodeConnection.connect({
    ...io,
    host,
    port,
    security,
    clientId: 'test',
    timeoutMs: 20_000,
  })
}

function succeeds(connecting: Promise<NodeConnection>): Promise<boolean> {
  return connecting
    .then((it) => it.close())
    .then(
      () => true,
      () => false,
    )
}

/** Resolves with the error codes. */
async function set(connection: NodeConnection, id: number, name: string, value: string) {
  const configs = [{ name, value, configOperation: 0 }]
  const fields = { resourceType: 4, resourceName: String(id), configs, validateOnly: false }
  return errorsIn(
    await ask(connection, 'IncrementalAlterConfigs', fields).finally(() => connection.close()),
  )
}

class SaslWorld extends JoiningWorld {
  logIn(id: number, port: number, password: string): Promise<NodeConnection> {
    const client = { 'security.protocol': 'SASL_PLAINTEXT', 'sasl.mechanism': 'PLAIN' }
    return connect(this.io, `m${id}`, port, { ...client, 'sasl.jaas.config': entry(password) })
  }

  async passwordsOfController(id: number): Promise<string[]> {
    const accepted: string[] = []
    for (const password of ['old', 'new', 'own'])
      if (await succeeds(this.logIn(id, 9093, password))) accepted.push(password)
    return accepted
  }

  async replacePassword(...ids: number[]): Promise<void> {
    for (const step of [entry('old new', 'old'), entry('old new', 'new'), entry('new')]) {
      for (const id of ids) expect(await this.change(id, step)).toEqual([])
      await this.sleep(1000)
    }
  }

  async change(id: number, jaas: string): Promise<number[]> {
    return set(await this.logIn(id, 9092, 'old'), id, JAAS, jaas)
  }
}

function withSingleNode(test: (world: SaslWorld) => Promise<void>): Promise<void> {
  const world = new SaslWorld()
  return world.run(async () => {
    await world.startAlone(1)
    await world.stop(1)
    await test(world)
  })
}

it.each([
  ['no entry of its own', {}, 'new'],
  ['a copy of the entry', { [OWN_JAAS]: entry('old') }, 'new'],
  ['users of its own', { [OWN_JAAS]: entry('own') }, 'own'],
])(
  'a controller port with %s refuses a replaced password, as the HTTP port does',
  (_, own, wanted) =>
    withSingleNode(async (world) => {
      const { parts } = await world.join(1, { ...OLD, ...own })
      expect(await world.change(1, entry('new'))).toEqual([])
      await world.sleep(1000)
      expect(await world.passwordsOfController(1)).toEqual([wanted])
      expect(
        await (parts as NodeCore).security.sasl.checkPassword('old', 'old', 'client'),
      ).toBeNull()
    }),
)

it('a replaced password stays refused while a node starts, and the quorum forms with the new one', () =>
  withSingleNode(async (world) => {
    const [first] = await Promise.all([1, 2, 3].map((id) => world.join(id, OLD)))
    await world.until(() => first?.parts.quorum.voters.length === 3)
    await world.replacePassword(1, 2, 3)
    for (const id of [1, 2, 3]) world.node(id).kill()
    const waiting = world.join(1, OLD)
    await world.sleep(10_000)
    expect(await world.passwordsOfController(1)).toEqual(['new'])
    await Promise.all([waiting, world.join(2, OLD), world.join(3, OLD)])

    world.wipe(3)
    const start = { isDone: false }
    void world.join(3, { ...SASL, [JAAS]: entry('old', 'new') }).then(() => (start.isDone = true))
    while (!start.isDone) expect(await succeeds(world.logIn(3, 9093, 'old'))).toBe(false)
    expect(await world.passwordsOfController(3)).toEqual(['new'])
  }))

it('a node whose stored password is outdated joins with the one in its file', () =>
  withSingleNode(async (world) => {
    const fixed = { ...OLD, 'controller.quorum.auto.join.enable': 'false' }
    await Promise.all([world.join(1, fixed), world.join(2, fixed)])
    await world.change(2, entry('old'))
    await world.sleep(1000)
    await world.stop(2)
    await world.replacePassword(1)
    expect((await world.join(2, { ...fixed, [JAAS]: entry('new') })).nodeId).toBe(2)
  }))

it('a change that would lock the nodes out of their own quorum is refused', () =>
  withSingleNode(async (world) => {
    await world.join(1, OLD)
    expect(await world.change(1, entry('new', 'old'))).toHaveLength(1)
    await world.join(2, OLD)
    expect(await world.change(1, entry('new'))).toHaveLength(1)
  }))

it("the controller port takes the inter-broker listener's section of a JAAS file", () =>
  withSingleNode(async (world) => {
    const text = `KafkaServer { ${entry('old')} }; sasl_plaintext.KafkaServer { ${entry('new')} };`
    world.node(1).disk.writeFile('/jaas.conf', Buffer.from(text))
    await world.node(1).launch({
      ...sourceOf({ ...SASL, 'cluster.join': 'm1,m2,m3', 'node.id': '1' }),
      javaProperties: new Map([['java.security.auth.login.config', '/jaas.conf']]),
    })
    expect(await world.passwordsOfController(1)).toEqual(['new'])
  }))

it('the controller port refuses a CA that was dropped at run time, whatever its unused keys say', async () => {
  const [ca, dropped] = [makeCa('kept'), makeCa('dropped')]
  const own = issue(ca, 'CN=node')
  const data = { 'log.dirs': temporaryFolder('first') }
  await (await startInProcess({ ...data, listeners: 'PLAINTEXT://127.0.0.1:0' })).stop()
  const port = await freePortRange(2)
  const node = await startInProcess({
    ...data,
    ...storeFiles(own, ca, dropped),
    'cluster.join': `127.0.0.1:${port}`,
    'node.id': '1',
    'security.inter.broker.protocol': 'SSL',
    'listener.name.ssl.ssl.client.auth': 'required',
    'listener.name.controller.ssl.client.auth': 'none',
  })
  onTestFinished(() => node.stop())
  const open = (to: number, stores: Settings) =>
    connect(nodeIo(), '127.0.0.1', to, { 'security.protocol': 'SSL', ...stores })
  const [admin, former] = [storeFiles(own, ca), storeFiles(issue(dropped, 'CN=former'), ca)]
  expect(await succeeds(open(port + 1, former))).toBe(true)
  const key = 'ssl.truststore.location'
  expect(
    await set(await open(port, admin), 1, `listener.name.ssl.${key}`, admin[key] ?? ''),
  ).toEqual([])
  await expect.poll(() => succeeds(open(port + 1, former)), { timeout: 10_000 }).toBe(false)
  expect(await succeeds(open(port + 1, admin))).toBe(true)
})
