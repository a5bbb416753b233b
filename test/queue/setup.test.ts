/**
 * Opening a queue: TLS and logins, permissions, settings that could lose jobs, and bad input.
 *
 * @module-tag ci
 */
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from 'vitest'
import { patternTypes } from '#kafka/metadata'
import { SCRAM_ITERATIONS_MIN, SCRAM_MECHANISMS } from '#kafka/security/sasl'
import { alterConfigs, createTopic } from '#client/admin'
import { setPassword } from '#client/security'
import type { JobQueue, QueueError, QueueOptions } from '#libraries/queue'
import { openQueue } from '#libraries/queue/package'
import { singleNodeSettings } from '../harness/broker.ts'
import { TestClient } from '../harness/client.ts'
import { byDepth, sample } from '../harness/depth.ts'
import { eventually } from '../harness/eventually.ts'
import { startInProcess } from '../harness/in-process-node.ts'
import type { InProcessNode } from '../harness/in-process-node.ts'
import { ask, errorsIn, grant } from '../harness/permissions/requests.ts'
import { issue, makeCa, storeFiles } from '../harness/tls/pki.ts'
import { failureOf, inWorld, lettersOf, USERS_PORT } from './queue-world.fixture.ts'
import type { QueueWorld } from './queue-world.fixture.ts'

const KEPT = { 'retention.ms': '-1' }

it.each([0, 1, 2, 4, 8, 30])('opens a queue whose node is killed %i ms later and restarts', (ms) =>
  inWorld(async (world) => {
    const opening = world.open('q')
    await world.sleep(ms)
    world.node(1).kill()
    await world.sleep(3_000)
    await world.start(1)
    const queue = await opening
    await queue.add(1)
    await queue.close()
    expect(await world.countRecords('q')).toBe(1)
  })(),
)

// Clusters have stored such ACLs, which must keep working. test/security/roles.test.ts has today's roles.
describe('the fewest permissions for each use', () => {
  /** `OPERATION TYPE name`, where Q stands for the queue's name. */
  const on = (operations: string, type: string, names: string): string[] =>
    operations.split(' ').flatMap((one) => names.split(' ').map((it) => `${one} ${type} ${it}`))

  const EVERYBODY = [
    ...on('DESCRIBE DESCRIBE_CONFIGS', 'TOPIC', 'Q Q.delayed dlq.Q Q-source'),
    'DESCRIBE_CONFIGS GROUP Q',
  ]

  interface Row {
    readonly permissions: readonly string[]
    /** Rejects with the first error. */
    readonly use: (queue: JobQueue<string>, world: QueueWorld) => Promise<unknown>
  }

  const ROWS: Record<string, Row> = {
    everybody: { permissions: EVERYBODY, use: () => Promise.resolve() },
    'who adds': {
      permissions: on('WRITE', 'TOPIC', 'Q Q.delayed'),
      use: (queue) => Promise.all([queue.add('now'), queue.add('later', { delayMs: 1_000 })]),
    },
    'who works': {
      permissions: [
        ...on('WRITE', 'TOPIC', 'Q Q.delayed dlq.Q'),
        ...on('READ DELETE', 'TOPIC', 'Q Q.delayed'),
        ...on('READ', 'GROUP', 'Q Q.delayed'),
        'READ TOPIC Q-source',
      ],
      async use(queue, world) {
        const { name } = queue
        for (const topic of [name, `${name}-source`]) await world.produce(topic, '"job"')
        queue.work(() => Promise.reject(new Error('no')), { attempts: 2 })
        const trouble = () => world.reports.find(({ code }) => !code.startsWith('JOB_'))
        const isDone = async () =>
          (await world.countRecords(`dlq.${name}`)) === 2 &&
          (await world.countRecords(name, `${name}.delayed`)) === 0
        while (!trouble() && !(await isDone())) await world.sleep(5_000)
        if (trouble()) throw trouble()
      },
    },
    'who handles dead letters': {
      permissions: [...on('READ WRITE DELETE', 'TOPIC', 'dlq.Q'), 'WRITE TOPIC Q'],
      async use(queue, world) {
        for (const json of ['1', '2']) await world.produce(`dlq.${queue.name}`, json)
        const [, second] = await lettersOf(queue)
        expect(await queue.retryDeadLetters([second?.id ?? ''])).toBe(1)
        expect(await queue.deleteDeadLetters()).toBe(1)
      },
    },
    'who opens it first': {
      permissions: [...on('CREATE', 'TOPIC', 'Q Q.delayed dlq.Q'), 'ALTER_CONFIGS GROUP Q'],
      use: () => Promise.resolve(),
    },
  }

  /** Makes a queue of this name, and uses it as the user of that name. */
  async function failureWith(world: QueueWorld, name: string, who: string, lacking?: string) {
    const { permissions, use } = ROWS[who] as Row
    const topic = `${name}-source`
    const creations = [...new Set([...EVERYBODY, ...permissions])]
      .filter((right) => right !== lacking)
      .map((right) => {
        const resourceName = right.split(' ')[2]?.replace('Q', name)
        return grant(name, right, { resourceName, resourcePatternType: patternTypes.LITERAL })
      })
    expect(errorsIn(await ask(await world.admin(), 'CreateAcls', { creations }))).toEqual([])
    await createTopic(world.client(), { name: topic, configs: KEPT })
    await world.sleep(1_000)
    if (who !== 'who opens it first') await (await world.open(name, { topic })).close()
    const using = async (): Promise<void> => {
      // The brokers' dead letters need an administrator: see warnings.test.ts.
      const allowDroppedJobs = who === 'who opens it first'
      const queue = await world.open<string>(name, { topic, allowDroppedJobs }, world.client(name))
      try {
        await use(queue, world)
      } finally {
        await queue.close()
      }
    }
    world.reports.length = 0
    return failureOf(using())
  }

  for (const [who, { permissions }] of Object.entries(ROWS)) {
    const lacks = sample(permissions, 1, permissions.length)
    const users = lacks.map((_, index) => `user${index}`)
    it(
      `is exactly enough for ${who}, and a missing permission is named`,
      { tags: who === 'who works' ? ['ci'] : [] },
      inWorld(
        async (world) => {
          expect(await failureWith(world, 'full', who)).toBeNull()
          for (const [index, lacking] of lacks.entries()) {
            const user = `user${index}`
            const [operation, , resource] = lacking.replace(/\bQ\b/, user).split(' ')
            const failure = await failureWith(world, user, who, lacking)
            expect(failure?.code, `${lacking}: ${failure?.message}`).toBe('NOT_ALLOWED')
            const [refusal, advice] = failure?.message.split('Full use') ?? []
            expect(refusal, lacking).toContain(resource)
            expect(advice, lacking).toContain(operation)
          }
        },
        ['full', ...users],
      ),
    )
  }
})

it(
  'lets a program that may read but not write count, and refuses it a worker',
  inWorld(async (world) => {
    await (await world.open('q')).add(1)
    const permissions = ['q', 'dlq.q']
      .flatMap((name) => [`READ TOPIC ${name}`, `DESCRIBE_CONFIGS TOPIC ${name}`])
      .concat('READ GROUP q', 'DESCRIBE_CONFIGS GROUP q')
    const creations = permissions.map((right) =>
      grant('alice', right, {
        resourceName: right.split(' ')[2],
        resourcePatternType: patternTypes.PREFIXED,
      }),
    )
    await ask(await world.admin(), 'CreateAcls', { creations })
    await world.sleep(1_000)
    const queue = await world.open('q', {}, world.client('alice'))
    expect(await queue.counts()).toEqual({ waiting: 1, delayed: 0, dead: 0 })
    expect(() => queue.work(() => {})).toThrow(
      expect.objectContaining({
        code: 'NOT_ALLOWED',
        message: expect.stringContaining("write to topic 'q'") as string,
      }),
    )
  }),
)

describe('a queue does not open', () => {
  const refusal = (code: string, message: RegExp) => ({
    code,
    message: expect.stringMatching(message) as string,
  })

  it(
    'with a setting that could lose jobs, and says what to set',
    inWorld(async (world) => {
      const client = world.client()
      await world.open('q')
      for (const [kind, name, key, wrong, right] of [
        ['topic', 'q', 'retention.ms', '604800000', '-1'],
        ['topic', 'q.delayed', 'retention.bytes', '1000000000', '-1'],
        ['topic', 'dlq.q', 'cleanup.policy', 'compact', 'delete'],
        ['group', 'q', 'share.auto.offset.reset', 'latest', 'earliest'],
        ['group', 'q', 'share.isolation.level', 'read_uncommitted', 'read_committed'],
        ['group', 'q', 'share.renew.acknowledge.enable', 'false', 'true'],
        ['group', 'q', 'share.delivery.count.limit', '4', '10'],
      ] as const) {
        const set = async (value: string): Promise<void> => {
          await alterConfigs(client, { kind, name }, [{ name: key, value }], false, { force: true })
          await world.sleep(1_000)
        }
        await set(wrong)
        const message = new RegExp(`${kind} '${name}' has ${key}=${wrong}.* ${key}=${right}`)
        expect(await failureOf(world.open('q'))).toMatchObject(refusal('UNSUITABLE', message))
        await set(right)
      }
      await world.open('q')
    }),
  )

  it(
    "on a topic that is missing, is another's, or has a retention that nobody has accepted",
    inWorld(async (world) => {
      const client = world.client()
      for (const name of ['orders', 'narrow.delayed']) await createTopic(client, { name })
      await world.sleep(1_000)
      for (const [name, topic, code, message] of [
        ['q', 'missing', 'UNSUITABLE', /there is no topic 'missing'/],
        ['q', 'dlq.q', 'INVALID_ARGUMENT', /for an internal topic/],
        ['q', 'orders', 'UNSUITABLE', /retention.ms=-1, or .* allowRetention/],
        ['orders', undefined, 'UNSUITABLE', /belongs to no queue.* topic: 'orders'/],
        ['narrow', undefined, 'UNSUITABLE', /has 1 partitions, but 20 are required/],
      ] as const) {
        expect(await failureOf(world.open(name, { topic }))).toMatchObject(refusal(code, message))
      }
      await world.open('q', { topic: 'orders', allowRetention: true })
    }),
  )

  it(
    'after 15 s where nothing listens, and at once where a login is wanted',
    inWorld(async (world) => {
      const startMs = world.io.clock.monotonicMs()
      const at = (port: number) => failureOf(world.open('q', {}, world.client(undefined, port)))
      const unheard = await at(1234)
      expect(unheard).toMatchObject(refusal('UNAVAILABLE', /^Cannot open queue 'q': .*m1:1234/))
      expect(unheard?.message).not.toMatch(/--bootstrap|sasl/)
      const gaveUpMs = world.io.clock.monotonicMs()
      expect(gaveUpMs - startMs).toBeGreaterThanOrEqual(15_000)
      expect(gaveUpMs - startMs).toBeLessThan(17_000)
      expect(await at(USERS_PORT)).toMatchObject(refusal('UNAVAILABLE', /the option tls or sasl/))
      expect(world.io.clock.monotonicMs() - gaveUpMs).toBeLessThan(1_000)
    }),
  )
})

it(
  'opens a new queue in several programs at once',
  inWorld(async (world) => {
    const ran: number[] = []
    const programs = Array.from({ length: byDepth(3, 6, 20) }, async (_, index) => {
      await world.sleep(index * 3)
      const queue = await world.open<number>('q', { partitions: 1 + index })
      await queue.add(index)
      return queue
    })
    const [first] = await Promise.all(programs)
    first?.work(({ value }) => ran.push(value))
    await world.until(() => ran.length === programs.length)
    expect(ran.toSorted((one, other) => one - other)).toEqual([...programs.keys()])
  }),
)

it(
  'refuses a job that is too large, alone, and can retry the largest that it takes',
  { tags: 'ci' },
  inWorld(async (world) => {
    const queue = await world.open<string>('q')
    const [large, small] = await Promise.all(
      ['x'.repeat(1_048_576), 'small'].map((value) => failureOf(queue.add(value))),
    )
    expect([large?.code, small]).toEqual(['TOO_LARGE', null])
    const [sizeBytes = 0, allowedBytes = 0] = large?.message.match(/\d+/g)?.map(Number) ?? []
    await queue.add('x'.repeat(1_048_576 - (sizeBytes - allowedBytes)))
    queue.work(({ value }) => value === 'small' || Promise.reject(new Error('no')), { attempts: 2 })
    await world.until(() => world.reports.length === 2)
    expect(world.reports.map(({ code }) => code)).toEqual(['JOB_FAILED', 'JOB_DEAD'])
  }),
)

describe('openQueue on a real node', () => {
  const [ca, otherCa] = [makeCa('ca'), makeCa('other')]
  const [app, stranger] = [issue(ca, 'CN=app'), issue(otherCa, 'CN=app')]
  const trust = { ca: ca.certificate }
  const alice = { mechanism: 'PLAIN', username: 'alice', password: 'hush-hush' } as const
  const LISTENERS = {
    PLAINTEXT: 'PLAINTEXT',
    SSL: 'SSL',
    MUTUAL: 'SSL',
    SASL_PLAINTEXT: 'SASL_PLAINTEXT',
    SASL_SSL: 'SASL_SSL',
  }
  type Listener = keyof typeof LISTENERS
  let node: InProcessNode
  const addressOf = (listener: Listener): string => `127.0.0.1:${node.port(listener)}`

  async function open(listener: Listener, options: object, name = 'q') {
    const queue = await openQueue(name, { brokers: addressOf(listener), ...options })
    onTestFinished(() => queue.close())
    return queue
  }

  beforeAll(async () => {
    const login = (module: string, rest = '') =>
      `org.apache.kafka.common.security.${module} required ${rest};`
    const plain = login('plain.PlainLoginModule', `user_alice="${alice.password}"`)
    const protocols = Object.entries({ ...LISTENERS, CONTROLLER: 'PLAINTEXT' })
    node = await startInProcess({
      ...singleNodeSettings,
      ...storeFiles(issue(ca, 'CN=node'), ca),
      listeners: Object.keys(LISTENERS)
        .map((name) => `${name}://127.0.0.1:0`)
        .join(),
      'listener.security.protocol.map': protocols.map((pair) => pair.join(':')).join(),
      'listener.name.mutual.ssl.client.auth': 'required',
      'sasl.enabled.mechanisms': 'PLAIN,SCRAM-SHA-256,SCRAM-SHA-512',
      'listener.name.sasl_plaintext.plain.sasl.jaas.config': plain,
      'listener.name.sasl_ssl.plain.sasl.jaas.config': plain,
      'listener.name.sasl_ssl.scram-sha-256.sasl.jaas.config': login('scram.ScramLoginModule'),
      'listener.name.sasl_ssl.scram-sha-512.sasl.jaas.config': login('scram.ScramLoginModule'),
      'listener.name.sasl_plaintext.sasl.enabled.mechanisms': 'PLAIN',
      'offsets.topic.num.partitions': '1',
      'share.coordinator.state.topic.num.partitions': '1',
    })
    const admin = new TestClient(addressOf('PLAINTEXT'))
    for (const mechanism of SCRAM_MECHANISMS) {
      const credential = { mechanism, iterations: SCRAM_ITERATIONS_MIN }
      await setPassword(admin, alice.username, credential, alice.password)
    }
    await admin.close()
    // The broker hears of the passwords a little after the controller.
    for (const { name: mechanism } of SCRAM_MECHANISMS) {
      const options = { brokers: addressOf('SASL_SSL'), tls: trust, sasl: { ...alice, mechanism } }
      await (await eventually('a login', () => openQueue('q', options as QueueOptions))).close()
    }
  })
  afterAll(() => node.stop())

  it('runs a delayed job over TLS with a login', async () => {
    const queue = await open('SASL_SSL', { tls: trust, sasl: alice }, 'secured')
    const id = await queue.add('hello', { delayMs: 1 })
    const job = await new Promise((resolve) => {
      queue.work(resolve)
    })
    expect(job).toMatchObject({ id, value: 'hello' })
  })

  it.each<[string, Listener, () => Partial<QueueOptions>]>([
    [
      'a CA in bytes',
      'SSL',
      () => ({ tls: { ca: Uint8Array.from(Buffer.from(trust.ca)) as Buffer } }),
    ],
    ['a certificate', 'MUTUAL', () => ({ tls: { ...trust, cert: app.certificate, key: app.key } })],
    ['key stores', 'MUTUAL', () => ({ tls: true, properties: storeFiles(app, ca) })],
    ['PLAIN', 'SASL_PLAINTEXT', () => ({ sasl: alice })],
    [
      'SCRAM-SHA-256',
      'SASL_SSL',
      () => ({ tls: trust, sasl: { ...alice, mechanism: 'SCRAM-SHA-256' } }),
    ],
    [
      'SCRAM-SHA-512',
      'SASL_SSL',
      () => ({ tls: trust, sasl: { ...alice, mechanism: 'SCRAM-SHA-512' } }),
    ],
    [
      "Java's properties",
      'SASL_SSL',
      () => ({
        properties: {
          ...storeFiles(app, ca),
          'security.protocol': 'SASL_SSL',
          'sasl.mechanism': 'PLAIN',
          'sasl.jaas.config': `PlainLoginModule required username="alice" password="${alice.password}";`,
        },
      }),
    ],
  ])('adds a job with %s', async (_, listener, options) => {
    expect(await (await open(listener, options())).add(1)).toMatch(/\.1$/)
  })

  const strangers = { ...trust, cert: stranger.certificate, key: stranger.key }
  const wrongPassword = { ...alice, password: `${alice.password}!` }

  it.each<[string, Listener, object, QueueError['code'], RegExp]>([
    ['the public CAs', 'SSL', { tls: true }, 'NOT_ALLOWED', /certificate/],
    ['a wrong password', 'SASL_PLAINTEXT', { sasl: wrongPassword }, 'NOT_ALLOWED', /log in/],
    ['a login that nobody wants', 'PLAINTEXT', { sasl: alice }, 'NOT_ALLOWED', /not use SASL/],
    ['no TLS', 'SSL', {}, 'UNAVAILABLE', /the option tls or sasl/],
    ['no login', 'SASL_SSL', { tls: trust }, 'UNAVAILABLE', /the option tls or sasl/],
  ])('says what is wrong with %s', async (_, listener, options, code, message) => {
    const failure = await failureOf(open(listener, options))
    expect(failure?.message).toMatch(message)
    expect(failure?.code).toBe(code)
    expect(failure?.message).not.toContain(alice.password)
  })

  // The code depends on whether the node's TLS alert arrives before the connection ends.
  it('names a client certificate that is missing, or of a stranger', async () => {
    for (const tls of [trust, strangers]) {
      expect((await failureOf(open('MUTUAL', { tls })))?.message).toContain('client certificate')
    }
  })

  it.each<[object, RegExp]>([
    [{ broker: 'x' }, /no option 'broker'. Did you mean 'brokers'/],
    [{ brokers: undefined }, /without brokers/],
    [{ tls: { rejectUnauthorized: false } }, /wanted true, or an object with ca/],
    [{ tls: { key: alice.password } }, /ssl\.key\.pem/],
    [{ sasl: { ...alice, mechanism: 'GSSAPI' } }, /GSSAPI/],
    [{ sasl: alice, properties: { 'ssl.ca.pem': trust.ca } }, /ssl\.ca\.pem: it has no effect/],
    [{ tls: true, properties: { 'ssl.truststore.locaton': 'x' } }, /locaton: it has no effect/],
    [{ tls: true, properties: { 'security.protocol': 'PLAINTEXT' } }, /tls: it has no effect/],
    [{ sasl: alice, properties: { 'security.protocol': 'SSL' } }, /sasl\..*: it has no effect/],
    [{ now: () => Number.NaN }, /now\(\) has returned NaN/],
    [{ now: () => JSON.parse('') as number }, /now\(\) has thrown SyntaxError/],
  ])('refuses bad options: %#', async (options, message) => {
    const failure = await failureOf(open('PLAINTEXT', options))
    expect(failure?.message).toMatch(message)
    expect(failure?.code).toBe('INVALID_ARGUMENT')
    expect(failure?.message).not.toContain(alice.password)
  })

  it('refuses bad arguments of its calls', async () => {
    const queue = await open('PLAINTEXT', {})
    const loose = (value: unknown) => value as never
    expect(() => queue.work(() => {}, loose({ concurency: 2 }))).toThrow(
      /Did you mean 'concurrency'/,
    )
    expect(() => queue.work(loose({ concurrency: 2 }))).toThrow(/the handler must be a function/)
    const failures = [
      open('PLAINTEXT', {}, 'no spaces'),
      queue.add(1, loose({ delay: 5 })),
      queue.add(1, loose(5)),
      queue.add(undefined),
      queue.add(1n),
      queue.deleteDeadLetters(loose('an id')),
      queue.deleteDeadLetters(loose(null)),
      queue.retryDeadLetters(loose([{ id: 'an id' }])),
    ].map(failureOf)
    for (const failure of failures) expect((await failure)?.code).toBe('INVALID_ARGUMENT')
  })
})
