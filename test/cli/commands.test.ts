/** The commands as a user calls them. */
import { randomBytes } from 'node:crypto'
import { existsSync, globSync, mkdirSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from 'vitest'
import type { TestCluster } from '#app/testing'
import { highwater } from '../harness/cli.ts'
import { MAIN } from '../harness/command.ts'
import { HighwaterNode } from '../harness/highwater.ts'
import { Child, freePorts, run, temporaryFolder } from '../harness/processes.ts'
import type { ChildOptions, Finished } from '../harness/processes.ts'
import { startTestCluster, WAIT_MS } from '../harness/test-cluster.ts'

let kafka: TestCluster
let home = ''

beforeAll(async () => {
  home = temporaryFolder('cli')
  const config = {
    // A test describes a group without offsets, which the next check would delete.
    'offsets.retention.check.interval.ms': 3_600_000,
    // Some records have old timestamps, which retention would delete 30 s after the start.
    'log.retention.ms': -1,
  }
  kafka = await startTestCluster({ brokers: 1, config })
})

afterAll(() => kafka.close())

function options(more: ChildOptions): ChildOptions {
  const env = {
    HIGHWATER_BOOTSTRAP: kafka.bootstrap,
    HIGHWATER_CONTEXT: undefined,
    KAFKA_BOOTSTRAP_SERVERS: undefined,
    XDG_CONFIG_HOME: home,
    NODE_OPTIONS: undefined,
  }
  return { ...more, env: { ...env, ...more.env } }
}

/** Runs a command to its end. */
function hw(args: readonly string[], more: ChildOptions = {}): Promise<Finished> {
  return highwater(args, options(more))
}

/** Runs a command that must succeed; returns what it printed. */
async function ok(args: readonly string[], stdin = ''): Promise<string> {
  const { code, stdout, stderr } = await hw(args, { stdin })
  if (code !== 0) throw new Error(`highwater ${args.join(' ')}: exit ${code}: ${stderr}`)
  return stdout
}

/** The JSON that a command prints. */
async function json(args: readonly string[], stdin = ''): Promise<unknown> {
  return JSON.parse(await ok([...args, '--format', 'json'], stdin)) as unknown
}

async function lines(args: readonly string[], stdin = ''): Promise<string[]> {
  return (await ok(args, stdin)).split('\n').slice(0, -1)
}

it('takes servers with a scheme, as Testcontainers and hosted clusters give them', async () => {
  const servers = `PLAINTEXT://${kafka.bootstrap}`
  const file = join(home, 'scheme.properties')
  writeFileSync(file, `bootstrap.servers=${servers}\n`)
  const env = { HIGHWATER_BOOTSTRAP: undefined }
  const results = [
    await hw(['broker', 'list', '--bootstrap', servers], { env }),
    await hw(['broker', 'list', '--command-config', file], { env }),
    await hw(['broker', 'list'], { env: { ...env, KAFKA_BOOTSTRAP_SERVERS: servers } }),
  ]
  for (const { code, stderr } of results) expect([code, stderr]).toEqual([0, ''])
})

describe('topic and config', () => {
  it('create, describe, alter, grow and delete a topic', async () => {
    const config = ['-c', 'retention.ms=60000']
    expect(await json(['topic', 'create', 'life', '-p', '2', ...config])).toMatchObject({
      topics: [{ name: 'life', created: true, partitions: 2, replicas: 1 }],
    })
    expect((await hw(['topic', 'create', 'life'])).code).toBe(1)
    expect((await hw(['topic', 'create', 'life', '--if-not-exists'])).code).toBe(0)
    await ok(['topic', 'add-partitions', 'life', '--by', '1'])
    await ok(['topic', 'alter', 'life', '--set', 'segment.ms=70000', '--delete', 'retention.ms'])
    const described = await json(['topic', 'describe', 'life'])
    expect(described).toMatchObject({ topics: [{ configs: { 'segment.ms': '70000' } }] })
    expect(described).toMatchObject({
      topics: [{ partitions: [0, 1, 2].map((partition) => ({ partition, start: 0, end: 0 })) }],
    })
    expect(await lines(['topic', 'list'])).toContainEqual(
      expect.stringMatching(/^life +3 +1 +0B +0B$/),
    )
    await ok(['topic', 'delete', 'life'])
    expect((await hw(['topic', 'delete', 'life'])).stderr).toContain('UNKNOWN_TOPIC_OR_PARTITION')
  })

  it('set and delete configuration, and refuse what is none', async () => {
    await ok(['topic', 'create', 'configured'])
    await ok(['config', 'set', 'topic', 'configured', 'retention.ms=5000'])
    const value = { name: 'retention.ms', value: '5000', source: 'topic' }
    const describe = ['config', 'describe', 'topic', 'configured']
    expect(await json(describe)).toMatchObject({
      configs: expect.arrayContaining([expect.objectContaining(value)]),
    })
    const refused = await hw(['config', 'set', 'topic', 'configured', 'retention.ms=soon'])
    expect(refused).toMatchObject({ code: 1, stderr: expect.stringContaining('INVALID_CONFIG') })
    await ok(['config', 'delete', 'topic', 'configured', 'retention.ms'])
    expect(await json(describe)).not.toMatchObject({ configs: [value] })
  })

  it('trim only with --execute', async () => {
    await ok(['produce', 'trimmed'], '1\n2\n3\n')
    const trim = ['topic', 'trim', 'trimmed', '--before', '-1']
    expect(await json(trim)).toMatchObject({ executed: false, partitions: [{ newStart: 2 }] })
    expect(await json([...trim, '--execute', '--dry-run'])).toMatchObject({ executed: false })
    expect(await lines(['consume', 'trimmed', '-e'])).toEqual(['1', '2', '3'])
    expect(await json([...trim, '--execute'])).toMatchObject({ executed: true })
    expect(await lines(['consume', 'trimmed', '-e'])).toEqual(['3'])
    await ok(['config', 'set', 'topic', 'trimmed', 'cleanup.policy=compact'])
    expect(await hw(['topic', 'trim', 'trimmed', '--before', 'end', '--execute'])).toMatchObject({
      code: 1,
      stdout: expect.stringContaining('POLICY_VIOLATION'),
      stderr: expect.stringContaining('The topic is compacted'),
    })
  })
})

describe('produce and consume', () => {
  it('read CSV, and stop before a line that -K cannot cut', async () => {
    const table = '\ufeffid;name\r\n1;"Green\ntea"\r\n;\r\n2;Cake\r\n'
    await ok(['produce', 'table', '--format', 'csv', '--key-field', 'id'], table)
    const refused = await hw(['produce', 'table', '-K,'], { stdin: table })
    expect(refused).toMatchObject({ code: 1, stderr: expect.stringContaining('a semicolon') })
    expect(await lines(['consume', 'table', '-e', '-f', '%k %s\\n'])).toEqual([
      '1 {"id":"1","name":"Green\\ntea"}',
      '2 {"id":"2","name":"Cake"}',
    ])
  })

  it('carry keys, headers and tombstones', async () => {
    await ok(['produce', 'kinds', '-K:', '-Z', '-H', 'h=1'], 'k:v\nk:\n:plain\n')
    const format = '%p@%o %k=%s (%K,%S) %h\\n'
    expect(await lines(['consume', 'kinds', '-e', '-f', format, '-Z'])).toEqual([
      '0@0 k=v (1,1) h=1',
      '0@1 k=NULL (1,-1) h=1',
      '0@2 NULL=plain (-1,5) h=1',
    ])
  })

  it('carry everything through JSON lines and back', async () => {
    const binary = randomBytes(50).toString('base64')
    const input = [
      { key: 'k', payload: 'v', headers: ['a', '1', 'b', null], ts: 1000 },
      { key: null, payload: null, ts: 2000 },
      { key: { base64: binary }, payload: { base64: binary }, ts: 3000 },
      { key: '日本', payload: 'zwei\nZeilen', ts: 4000 },
    ]
    const text = input.map((record) => `${JSON.stringify(record)}\n`).join('')
    expect(await json(['produce', 'json-1'], text)).toMatchObject({ records: 4 })
    const consumed = await ok(['consume', 'json-1', '-e', '-f', 'json'])
    await ok(['produce', 'json-2', '-f', 'json'], consumed)
    const again = await ok(['consume', 'json-2', '-e', '-f', 'json'])
    expect(again).toBe(consumed.replaceAll('json-1', 'json-2'))
    const records = again
      .trimEnd()
      .split('\n')
      .map((line): unknown => JSON.parse(line))
    expect(records).toMatchObject(input)
  })

  it('carry bytes unchanged, in every codec', async () => {
    const file = join(home, 'bytes')
    const content = Buffer.concat([randomBytes(100_000), Buffer.alloc(100_000)])
    writeFileSync(file, content)
    const carry = async (codec: string): Promise<Buffer> => {
      await ok(['produce', `bytes-${codec}`, '--whole', file, '-z', codec])
      return (await hw(['consume', `bytes-${codec}`, '-e', '-f', '%s'])).stdoutBytes
    }
    for (const codec of ['none', 'gzip', 'snappy', 'lz4', 'zstd']) {
      expect((await carry(codec)).equals(content), codec).toBe(true)
    }
  })

  it('read ranges, counts and times', async () => {
    const beginMs = Date.now() - 1000
    const text = Array.from(
      { length: 100 },
      (_, index) => `{"payload":"${index}","ts":${beginMs + index}}\n`,
    )
    await ok(['produce', 'ranges', '-f', 'json'], text.join(''))
    const read = (...args: string[]): Promise<string[]> => lines(['consume', 'ranges', ...args])
    expect(await read('-o', '10..13')).toEqual(['10', '11', '12'])
    expect(await read('-o', '-2', '-e')).toEqual(['98', '99'])
    expect(await read('-o', '+97..end')).toEqual(['97', '98', '99'])
    expect(await read('-o', '50', '-c', '2')).toEqual(['50', '51'])
    expect(await read('-o', `@${beginMs + 40}..@${beginMs + 42}`)).toEqual(['40', '41'])
    expect(await read('-o', 'end', '-e')).toEqual([])
  })

  it('spread keys as the Java client does', async () => {
    await ok(['topic', 'create', 'keys', '-p', '7'])
    await ok(['produce', 'keys', '-K:'], '21:a\nfoobar:b\n')
    expect((await lines(['consume', 'keys', '-e', '-f', '%k %p\\n'])).toSorted()).toEqual([
      `21 ${(-973_932_308 & 0x7fff_ffff) % 7}`,
      `foobar ${(-790_332_482 & 0x7fff_ffff) % 7}`,
    ])
  })

  it('produce what came before a bad line, and say which one it was', async () => {
    const bad = await hw(['produce', 'bad', '-f', 'json'], { stdin: '{"payload":"a"}\nnot json\n' })
    expect(bad).toMatchObject({ code: 1, stderr: expect.stringContaining('line 2 of stdin') })
    expect(await lines(['consume', 'bad', '-e'])).toEqual(['a'])
  })

  it('do nothing for empty input', async () => {
    expect(await json(['produce', 'empty'])).toEqual({ topic: 'empty', records: 0, partitions: [] })
    expect(await lines(['consume', 'empty', '-e'])).toEqual([])
  })

  it('refuse a record that is too large, and take the rest of a large batch in parts', async () => {
    const large = await hw(['produce', 'large', '--whole'], { stdin: 'x'.repeat(2_000_000) })
    expect(large).toMatchObject({ code: 1, stderr: expect.stringContaining('MESSAGE_TOO_LARGE') })
    await ok(['topic', 'create', 'small', '-c', 'max.message.bytes=2000'])
    const text = Array.from({ length: 1000 }, (_, index) => `${index}\n`).join('')
    await ok(['produce', 'small'], text)
    expect(await ok(['consume', 'small', '-e'])).toBe(text)
  })

  it('end well when nobody reads on', { tags: 'ci' }, async () => {
    await ok(['produce', 'pipe'], 'line\n'.repeat(200_000))
    const command = `"${process.execPath}" "${MAIN}" consume pipe | head -1; echo "\${PIPESTATUS[0]}"`
    const { stdout, stderr } = await run('bash', ['-c', command], options({}))
    expect({ stdout, stderr }).toEqual({ stdout: 'line\n0\n', stderr: '' })
  })

  it('follow a topic until they are told to stop', async () => {
    await ok(['topic', 'create', 'live'])
    const consumer = new Child(process.execPath, [MAIN, 'consume', 'live'], options({}))
    await ok(['produce', 'live'], 'one\n')
    await consumer.waitForOutput(/one/, WAIT_MS)
    await ok(['produce', 'live'], 'two\n')
    await consumer.waitForOutput(/two/, WAIT_MS)
    consumer.kill('SIGINT')
    expect(await consumer.ended).toEqual({ code: 0, signal: null })
  })
})

describe('what people bring', () => {
  it('is refused when it is rows instead of records, which --rows takes whole', async () => {
    const rows = ['{"id":1.0,"city":"Graz"}', '{"id":12345678901234567890, "city":"Linz"}']
    for (const stranger of [...rows, '{"Key":"a","Value":"one"}']) {
      const refused = await hw(['produce', 'rows', '-f', 'json'], { stdin: `${stranger}\n` })
      expect(refused).toMatchObject({ code: 1, stderr: expect.stringMatching(/line 1 .*--rows/) })
    }
    expect(await lines(['consume', 'rows', '-e'])).toEqual([])
    await ok(['produce', 'rows', '--rows'], `[${rows.join(',\n')}]`)
    await ok(['produce', 'rows', '--key-field', 'id'], rows.join('\n'))
    expect(await lines(['consume', 'rows', '-e', '-f', '%k %s\\n'])).toEqual([
      ...rows.map((row) => ` ${row}`),
      `1.0 ${rows[0]}`,
      `12345678901234567890 ${rows[1]}`,
    ])
  })

  it('is the same, whatever Windows made of the file', async () => {
    const saved = (name: string, content: Buffer): string => {
      writeFileSync(join(home, name), content)
      return join(home, name)
    }
    const json = '{"key":"1","value":"Zürich"}\r\n{"key":"2","value":"Genf"}\r\n'
    const text = '1:Zürich\r\n2:Genf\r\n'
    const files = [
      saved('notepad.jsonl', Buffer.from(`\ufeff${json}`)),
      saved('powershell.jsonl', Buffer.from(`\ufeff${json}`, 'utf16le')),
    ]
    await ok(['produce', 'windows', '-f', 'json', ...files])
    const texts = [
      saved('notepad.txt', Buffer.from(`\ufeff${text}`)),
      saved('powershell.txt', Buffer.from(`\ufeff${text}`, 'utf16le')),
    ]
    await ok(['produce', 'windows', '-K:', ...texts])
    const wanted = Array.from({ length: 4 }, () => ['1 Zürich', '2 Genf']).flat()
    expect(await lines(['consume', 'windows', '-e', '-f', '%k %s\\n'])).toEqual(wanted)
    const ansi = saved('ansi.jsonl', Buffer.from(json, 'latin1'))
    const refused = await hw(['produce', 'windows', '-f', 'json', ansi])
    expect(refused).toMatchObject({ code: 1, stderr: expect.stringContaining('0xfc') })
  })

  it(
    'means the same time in every zone, and is told before anything moves',
    { tags: 'ci' },
    async () => {
      const ts = Date.UTC(2026, 0, 31, 12)
      await ok(['topic', 'create', 'zones'])
      await ok(['produce', 'zones', '-f', 'json'], `{"value":"a","ts":${ts - 1}}\n{"ts":${ts}}\n`)
      const env = { TZ: 'Asia/Tokyo' }
      const time = '@2026-01-31T12:00:00'
      const told = `${time} is 2026-01-31T12:00:00.000Z`
      const trim = await hw(['topic', 'trim', 'zones', '--before', time, '--format', 'json'], {
        env,
      })
      expect(trim).toMatchObject({ stdout: expect.stringContaining('"newStart":1') })
      expect(trim.stderr).toContain(told)
      const reset = ['group', 'reset-offsets', 'zones', '-t', 'zones', '--format', 'json', '--to']
      const moved = await hw([...reset, time], { env })
      expect(moved).toMatchObject({ stdout: expect.stringContaining('"offset":1') })
      expect(moved.stderr).toContain(told)
      const consumed = await hw(['consume', 'zones', '-e', '-f', '%o', '-o', time], { env })
      expect(consumed).toMatchObject({ stdout: '1', stderr: expect.stringContaining(told) })
      const seconds = await hw([...reset, `@${ts / 1000}`])
      expect(seconds).toMatchObject({ code: 2, stderr: expect.stringContaining('seconds') })
    },
  )
})

describe('produce and consume across a kill of the node', () => {
  it('lose and repeat nothing', { tags: 'ci' }, async () => {
    const other = await HighwaterNode.create()
    await other.start()
    const env = { HIGHWATER_BOOTSTRAP: other.bootstrap }
    await hw(['topic', 'create', 'kill', '-p', '2'], { env })
    const launch = (command: string): Child =>
      new Child(process.execPath, [MAIN, command, 'kill', '--timeout', '5m'], options({ env }))
    const [following, producer] = [launch('consume'), launch('produce')]
    const written: string[] = []
    for (let number = 0; number < 40; number++) {
      written.push(`record-${number}`)
      producer.write(`record-${number}\n`)
      if (number === 15) await following.waitForOutput(/record-/, WAIT_MS)
      if (number === 20) await other.kill()
      if (number === 30) await other.start()
      await new Promise((resolve) => {
        setTimeout(resolve, 20)
      })
    }
    producer.endStdin()
    expect((await producer.ended).code).toBe(0)
    const all = (): number => following.stdout.split('\n').length - 1
    await expect.poll(all).toBe(written.length)
    following.kill('SIGTERM')
    expect((await following.ended).code).toBe(0)
    expect(following.stdout.trimEnd().split('\n').toSorted()).toEqual(written.toSorted())
    await other.stop()
  })
})

describe('start', () => {
  it(
    'stops in order when the signal comes again, as npx sends it at Ctrl-C',
    { tags: 'ci' },
    async () => {
      const other = await HighwaterNode.create()
      await other.start()
      while (other.child.running) {
        other.child.kill('SIGINT')
        await new Promise((resolve) => {
          setTimeout(resolve, 1)
        })
      }
      expect(existsSync(join(other.logDir, '.kafka_cleanshutdown'))).toBe(true)
    },
  )

  it.each(['one node', 'a cluster'])(
    'goes on when nobody reads what it says: %s',
    { tags: 'ci' },
    async (what) => {
      const [kafka, http, controller] = await freePorts(3)
      const bootstrap = `127.0.0.1:${kafka}`
      const ports = `--kafka-port ${kafka} --http-port ${http} --controller-port ${controller}`
      const alone = `--set listeners=PLAINTEXT://${bootstrap} --set http.listener=`
      const args = what === 'one node' ? alone : `--nodes 1 ${ports}`
      const data = temporaryFolder('unread')
      const command = `"${process.execPath}" "${MAIN}" start --data ${data} ${args} | true; echo ended`
      const shell = new Child('bash', ['-c', command], options({}))
      const health = ['cluster', 'health', '--wait', '5m', '-b', bootstrap]
      // The second time it has said that it is ready.
      for (const _ of [1, 2]) expect((await hw(health)).code).toBe(0)
      expect(shell.stdout).toBe('')
      await shell.stop()
    },
  )

  it(
    'takes log levels from the environment and the flag, and `config` changes them',
    { tags: 'ci' },
    async () => {
      const [kafka, http, controller] = await freePorts(3)
      const ports = `--kafka-port ${kafka} --http-port ${http} --controller-port ${controller}`
      const start = [
        'start',
        '--nodes',
        '1',
        '--data',
        temporaryFolder('levels'),
        ...ports.split(' '),
      ]
      const refused = await hw([...start, '--log-level', 'qourum=debug'])
      expect(refused).toMatchObject({ code: 2, stderr: expect.stringContaining("logger 'qourum'") })

      const env = {
        KAFKA_LOG4J_ROOT_LOGLEVEL: 'WARN',
        KAFKA_LOG4J_LOGGERS: 'kafka.raft=ERROR,kafka.controller=ERROR,kafka.producer.async=INFO',
      }
      const args = [MAIN, ...start, '--log-level', 'quorum=debug']
      const node = new Child(process.execPath, args, options({ env }))
      await node.waitForOutput(/^Highwater is ready/m, WAIT_MS)
      const atController = ['-b', `127.0.0.1:${controller}`]
      await ok(['config', 'set', 'broker-logger', '1', 'group=trace', ...atController])
      const table = await ok([
        'config',
        'describe',
        'broker-logger',
        '1',
        '-b',
        `127.0.0.1:${kafka}`,
      ])
      await node.stop()
      for (const row of ['root +WARN', 'controller +ERROR', 'quorum +DEBUG', 'group +TRACE']) {
        expect(table).toMatch(new RegExp(`^${row}`, 'm'))
      }
      expect(node.stderr).toContain("no logger 'kafka.producer.async'")
      expect(node.stderr).toMatch(/"level":"(info|debug)".*"event":"quorum\./)
      expect(node.stderr).not.toMatch(/"level":"(info|debug)".*"event":"(?!quorum\.)/)
    },
  )
})

describe('group', () => {
  it('reads on where it stopped, and shows its lag', async () => {
    await ok(['produce', 'work'], '1\n2\n3\n')
    const read = ['consume', 'work', '-G', 'workers', '-e']
    expect(await lines([...read, '-c', '2'])).toEqual(['1', '2'])
    const described = await json(['group', 'describe', 'workers'])
    expect(described).toMatchObject({ groups: [{ state: 'Empty', lag: 1 }] })
    expect(await lines(read)).toEqual(['3'])
    expect(await lines(read)).toEqual([])
    expect(await lines(['group', 'list'])).toContainEqual(expect.stringMatching(/^workers +Empty/))
  })

  it('shares partitions, and takes over those of one that leaves', { tags: 'ci' }, async () => {
    await ok(['topic', 'create', 'shared', '-p', '2'])
    const args = [MAIN, 'consume', 'shared', '-G', 'sharing', '-f', '%p\\n']
    const first = new Child(process.execPath, args, options({}))
    const second = new Child(process.execPath, args, options({}))
    const isShared = async (): Promise<boolean> => {
      const text = await ok(['group', 'describe', 'sharing', '--format', 'json']).catch(() => '')
      return /"state":"Stable"/.test(text) && text.split('"memberId"').length === 3
    }
    await expect.poll(isShared).toBe(true)
    await ok(['produce', 'shared', '-p', '0'], 'a\n')
    await ok(['produce', 'shared', '-p', '1'], 'a\n')
    await Promise.all([first, second].map((child) => child.waitForOutput(/[01]/, WAIT_MS)))
    expect([first.stdout, second.stdout].toSorted()).toEqual(['0\n', '1\n'])
    second.kill('SIGTERM')
    expect((await second.ended).code).toBe(0)
    await ok(['produce', 'shared', '-p', '0'], 'b\n')
    await ok(['produce', 'shared', '-p', '1'], 'b\n')
    const both = (): boolean => ['0', '1'].every((p) => first.stdout.includes(p))
    await expect.poll(both).toBe(true)
    first.kill('SIGTERM')
    expect((await first.ended).code).toBe(0)
    expect(`${first.stdout}${second.stdout}`.trim().split('\n')).toHaveLength(4)
  })

  it('moves its offsets only with --execute, and can be deleted', async () => {
    await ok(['produce', 'moved'], '1\n2\n3\n')
    const read = ['consume', 'moved', '-G', 'movers', '-e']
    await ok(read)
    const reset = ['group', 'reset-offsets', 'movers', '--to', '-1']
    const planned = [{ topic: 'moved', partition: 0, current: 3, offset: 2 }]
    expect(await json(reset)).toMatchObject({ executed: false, partitions: planned })
    expect(await lines(read)).toEqual([])
    expect(await json([...reset, '--execute'])).toMatchObject({ executed: true })
    expect(await lines(read)).toEqual(['3'])
    await ok(['group', 'delete-offsets', 'movers', '-t', 'moved'])
    expect(await json(['group', 'describe', 'movers'])).toMatchObject({ groups: [{ lag: null }] })
    await ok(['group', 'delete', 'movers'])
    expect((await hw(['group', 'delete', 'movers'])).code).toBe(1)
  })

  it('of the new protocol is joined as such, and goes on at its commit', async () => {
    await kafka.createTopics(['modern'])
    await kafka.topic('modern').seed(['1', '2', '3'])
    const read = ['consume', 'modern', '-G', 'moderns']
    expect(await lines([...read, '--group-type', 'consumer', '-c', '2'])).toEqual(['1', '2'])
    expect(await lines([...read, '-e'])).toEqual(['3'])
    expect(await json(['group', 'describe', 'moderns'])).toMatchObject({
      groups: [{ kind: 'consumer', state: 'Empty', lag: 0 }],
    })
  })

  it('as a queue begins at the start, and delivers only what is printed', async () => {
    await kafka.createTopics(['jobs'])
    await kafka.topic('jobs').seed(['1', '2', '3'])
    const take = ['consume', 'jobs', '-G', 'queue']
    const first = [...take, '--group-type', 'share', '-c', '1', '--ack', 'reject']
    expect(await lines(first)).toEqual(['1'])
    expect(await lines([...take, '-c', '1'])).toEqual(['2'])
    expect(await json(['group', 'describe', 'queue'])).toMatchObject({
      groups: [{ kind: 'share', state: 'Empty', lag: 1, partitions: [{ committed: 2, end: 3 }] }],
    })
  })

  it('as a queue says why its dead letters cannot be written', { tags: 'ci' }, async () => {
    const own = await startTestCluster({ brokers: 1, http: true, topics: ['poison', 'dlq.closed'] })
    onTestFinished(async () => {
      await own.close()
    })
    await own.topic('poison').seed(['1'])
    await own.group('stuck').configure({ 'errors.deadletterqueue.topic.name': 'dlq.closed' })
    const take = ['consume', 'poison', '-G', 'stuck', '--group-type', 'share', '-c', '1']
    await ok([...take, '--ack', 'reject', '-b', own.bootstrap])
    await expect
      .poll(() => ok(['group', 'describe', 'stuck', '-b', own.bootstrap]))
      .toContain('Dead letters of poison-0 cannot be written: topic dlq.closed lacks')
  })

  it('as a queue is not created with a name that no member can use', async () => {
    await kafka.createTopics(['blank'])
    const { code, stderr } = await hw(['consume', 'blank', '-G', ' ', '--group-type', 'share'])
    expect([code, stderr]).toEqual([2, expect.stringContaining('blank name')])
  })
})

describe('cluster', () => {
  it('shows itself and is healthy', async () => {
    expect(await json(['cluster', 'info'])).toMatchObject({
      controllerId: kafka.controllers[0]?.id,
      nodes: [{ id: 1, isFenced: false }],
    })
    expect(await ok(['cluster', 'health'])).toMatch(/^Healthy/)
    expect(await ok(['cluster', 'id'])).toMatch(/^[\w-]{22}\n$/)
  })

  it('is waited for until it is there', { tags: 'ci' }, async () => {
    const [port] = await freePorts(1)
    const bootstrap = `127.0.0.1:${port}`
    const wait = ['cluster', 'health', '-b', bootstrap, '--wait']
    expect(await hw([...wait, '300ms'])).toMatchObject({ code: 1 })
    const waiting = hw([...wait, '5m'])
    const args = ['start', '--set', `listeners=PLAINTEXT://${bootstrap}`]
    const settings = ['--set', `log.dirs=${join(home, 'late')}`, '--set', 'http.listener=']
    const late = new Child(process.execPath, [MAIN, ...args, ...settings], options({}))
    expect(await waiting).toMatchObject({ code: 0 })
    await late.stop()
  })
})

describe('dump', () => {
  it('shows segments, indexes, metadata and group offsets', async () => {
    const other = await startTestCluster({ brokers: 1, topics: ['dumped'], dir: home })
    await other.topic('dumped').seed([{ key: 'k', value: 'v' }])
    await ok(['consume', 'dumped', '-G', 'dumpers', '-e', '-b', other.bootstrap])
    await other.close()
    const logDir = `${other.dir}/broker-1`
    const segment = '00000000000000000000.log'
    expect(await ok(['dump', join(logDir, 'dumped-0', segment), '-r'])).toContain(
      'key: k payload: v',
    )
    expect(await hw(['dump', logDir, '-r'])).toMatchObject({
      code: 0,
      stdout: expect.stringContaining('partition dir: dumped-0'),
      stderr: expect.stringContaining('name its .log files'),
    })
    const metadata = await ok(['dump', join(logDir, '__cluster_metadata-0', segment)])
    expect(metadata).toContain('type: topic value: {"name":"dumped"')
    const offsets = await hw(['dump', ...globSync(`${logDir}/__consumer_offsets-*/*.log`)])
    expect(offsets.stdout).toContain('type: offset group: dumpers topic: dumped partition: 0')
    expect(offsets.code).toBe(0)
  })

  it('fails for damage, and shows the rest', async () => {
    const dir = join(home, 'damaged-0')
    mkdirSync(dir)
    const path = join(dir, '00000000000000000000.log')
    writeFileSync(path, Buffer.alloc(100, 1))
    const { code, stdout } = await hw(['dump', path])
    expect({ code, stdout }).toEqual({ code: 1, stdout: expect.stringMatching(/^problem/) })
  })
})

describe('every command', () => {
  it('says what to do when nothing listens', async () => {
    const [port] = await freePorts(1)
    const bootstrap = `127.0.0.1:${port}`
    const failed = await hw(['topic', 'list', '-b', bootstrap, '--format', 'json'])
    expect(failed).toMatchObject({ code: 1, stderr: expect.stringContaining('highwater start') })
    expect(JSON.parse(failed.stdout)).toMatchObject({ error: { code: 'UNREACHABLE' } })
  })

  it.each([
    [['topik'], 'Did you mean topic?'],
    [['topic', 'list', '--nonsense'], 'unknown option'],
    [['topic', 'list', '--format', 'xml'], 'Allowed choices'],
    [['consume', 't', '-o', 'someday'], 'Cannot read the offset'],
    [['consume', 't', '-f', '%q'], 'Cannot read the format'],
    [['topic', 'list', '-b', 'a:b'], 'host:port'],
    [['topic', 'list', '--context', 'none'], "Cannot use the context 'none'"],
    [['dump', '/nowhere'], 'no such file'],
  ])('ends with 2 for %j', async (args, message) => {
    const { code, stderr } = await hw(args)
    expect({ code, stderr }).toEqual({ code: 2, stderr: expect.stringContaining(message) })
  })

  it('says what the system refuses, without a stack', async () => {
    const file = join(home, 'file')
    writeFileSync(file, '')
    const env = { XDG_CONFIG_HOME: file }
    const { code, stderr } = await hw(['context', 'set', 'test', kafka.bootstrap], { env })
    expect({ code, stderr }).toEqual({
      code: 1,
      stderr: expect.stringMatching(/^highwater: ENOTDIR: .*\n$/),
    })
  })

  it.runIf(existsSync('/dev/full'))('says when stdout cannot take what it prints', async () => {
    const command = `"${process.execPath}" "${MAIN}" topic list > /dev/full`
    const { code, stderr } = await run('bash', ['-c', command], options({}))
    expect({ code, stderr }).toEqual({
      code: 1,
      stderr: expect.stringMatching(/^highwater: ENOSPC: .*\n$/),
    })
  })

  it('has help with examples', async () => {
    const commands = ['topic trim', 'produce', 'consume', 'group reset-offsets', 'cluster health']
    for (const command of [...commands, 'config set', 'dump', 'start', 'context set']) {
      expect(await ok([...command.split(' '), '--help']), command).toContain('$ highwater')
    }
  })

  it('finds its cluster by context', { tags: 'ci' }, async () => {
    const env = { HIGHWATER_BOOTSTRAP: undefined }
    await ok(['context', 'set', 'test', kafka.bootstrap])
    expect((await hw(['cluster', 'health'], { env })).code).toBe(0)
    const project = join(home, 'project')
    mkdirSync(join(project, 'deep'), { recursive: true })
    const contexts = { elsewhere: { bootstrap: '127.0.0.1:1' } }
    const file = JSON.stringify({ current: 'elsewhere', contexts })
    writeFileSync(join(project, '.highwater.json'), file)
    const cwd = join(project, 'deep')
    expect((await hw(['cluster', 'health'], { env, cwd })).stderr).toContain('127.0.0.1:1')
    const named = await hw(['cluster', 'health', '--context', 'test'], { env, cwd })
    expect(named.code).toBe(0)
    const used = await hw(['context', 'use', 'test'], { env, cwd })
    expect(used.code).not.toBe(0)
    expect(used.stderr).toContain(`${join(project, '.highwater.json')} says otherwise`)
  })

  it('is completed, with the names of topics', { tags: 'ci' }, async () => {
    await ok(['topic', 'create', 'completed'])
    expect(await lines(['complete', '--', 'topic', 'cr'])).toContainEqual(
      expect.stringMatching(/^create\t/),
    )
    // Completion offers no names if the cluster is slow to answer.
    await expect
      .poll(() => lines(['complete', '--', 'topic', 'describe', 'compl']))
      .toContain('completed\ttopic')
    expect(await ok(['completion', 'bash'])).toContain('highwater complete --')
  })
})
