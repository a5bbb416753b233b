/** Each client is a child process under another user id, which only root can start. */
import { execFile } from 'node:child_process'
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { promisify } from 'node:util'
import { describe, expect, onTestFinished, test } from 'vitest'
import { startNode } from '#app/node/embedded'
import type { EmbeddedNode, LogLine, NodeOptions } from '#app/node/embedded'

const OTHER_USER = 65_534
/** Sends ApiVersions to the first port and a GET to the second, and prints which of them respond. */
const CLIENT = `
  const { connect } = require('node:net')
  const [uid, ...ports] = process.argv.slice(1).map(Number)
  process.setuid(uid)
  const requests = [
    Buffer.from('0000000a0012000000000001ffff', 'hex'),
    'GET /health/live HTTP/1.1\\r\\nHost: localhost\\r\\n\\r\\n',
  ]
  const ask = (port, i) => new Promise((resolve) => {
    const socket = connect(port, '127.0.0.1').on('error', () => {})
    socket.on('data', () => (resolve('open'), socket.destroy()))
    socket.on('close', () => resolve('closed')).write(requests[i])
  })
  Promise.all(ports.map(ask)).then((all) => console.log(all.join(' ')))`

async function portsFor(uid: number, { addresses, httpUrl }: EmbeddedNode): Promise<string> {
  const ports = [addresses[0], httpUrl].map((it) => it?.split(':').at(-1) ?? '')
  const args = ['-e', CLIENT, String(uid), ...ports]
  return (await promisify(execFile)(process.execPath, args)).stdout.trim()
}

function newFolder(): string {
  const data = mkdtempSync(join(tmpdir(), 'highwater-own-user-'))
  onTestFinished(() => rmSync(data, { recursive: true }))
  return data
}

function start({ settings, ...options }: NodeOptions): Promise<EmbeddedNode> {
  const small = { 'log.dir.reserve.bytes': 0, 'log.flush.journal.bytes': 0 }
  return startNode({ data: newFolder(), ...options, settings: { ...small, ...settings } })
}

describe.runIf(process.platform === 'linux' && process.geteuid?.() === 0)('on Linux', () => {
  test('the default ports reject another user, and the log names that user', async () => {
    const lines: LogLine[] = []
    await using node = await start({ onLog: (line) => lines.push(line) })
    expect(await portsFor(OTHER_USER, node)).toBe('closed closed')
    expect(await portsFor(0, node)).toBe('open open')
    expect(lines.find(({ event }) => event === 'connection.other_user')?.message).toContain(
      `user ${OTHER_USER}`,
    )
  })

  test('so do the ports that a shared node takes over', { tags: 'ci' }, async () => {
    const options = { data: newFolder(), shared: true }
    const first = await start(options)
    await first.close()
    await using node = await start(options)
    expect(node.addresses).toEqual(first.addresses)
    expect(await portsFor(OTHER_USER, node)).toBe('closed closed')
  })

  const LOGIN = {
    'listener.security.protocol.map': 'PLAINTEXT:SASL_PLAINTEXT',
    'sasl.enabled.mechanisms': 'PLAIN',
    'sasl.mechanism.inter.broker.protocol': 'PLAIN',
    'listener.name.plaintext.plain.sasl.jaas.config':
      'org.apache.kafka.common.security.plain.PlainLoginModule required username="a" password="a" user_a="a";',
  }
  test.for([
    ['its own Kafka listener', 'open closed', { listeners: 'PLAINTEXT://127.0.0.1:0' }],
    ['its own HTTP listener', 'closed open', { 'http.listener': '127.0.0.1:0' }],
    ['a login', 'open open', LOGIN],
  ] as const)(
    'a node with %s has its ports %s to another user',
    { tags: 'ci' },
    async ([, expected, settings]) => {
      await using node = await start({ settings })
      expect(await portsFor(OTHER_USER, node)).toBe(expected)
    },
  )
})
