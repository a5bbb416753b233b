/** Each client and server under another user id is a child process, which only root can start. */
import { execFile, execFileSync } from 'node:child_process'
import { once } from 'node:events'
import { connect } from 'node:net'
import { join } from 'node:path'
import { promisify } from 'node:util'
import { describe, expect, onTestFinished, test } from 'vitest'
import { nodeNetwork } from './network.ts'

const OTHER_USER = 65_534

/** The arguments of a Node.js process that runs `program` as this user. */
function asUser(uid: number, program: string): string[] {
  return ['-e', `const { connect } = require('node:net'); process.setuid(${uid}); ${program}`]
}

/** A port that admits only its own user. It records what it does with each connection, and closes it. */
async function listen(): Promise<{ port: number; outcomes: string[] }> {
  const outcomes: string[] = []
  const onOtherUser = (reason: string): void => void outcomes.push(reason)
  const listener = await nodeNetwork(() => {}).listen(
    { host: '127.0.0.1', port: 0, onOtherUser },
    (connection) => {
      outcomes.push('admitted')
      connection.destroy()
    },
  )
  onTestFinished(() => listener.close())
  return { port: listener.port, outcomes }
}

describe.runIf(process.platform === 'linux' && process.geteuid?.() === 0)('on Linux', () => {
  test.for([
    [0, '127.0.0.1', 'admitted'],
    [0, '::ffff:127.0.0.1', 'admitted'],
    [OTHER_USER, '127.0.0.1', `it belongs to user ${OTHER_USER}`],
    [OTHER_USER, '::ffff:127.0.0.1', `it belongs to user ${OTHER_USER}`],
  ] as const)('100 connections at once of user %i to %s: %s', async ([uid, host, outcome]) => {
    const { port, outcomes } = await listen()
    const program = `for (let i = 0; i < 100; i++) connect(${port}, '${host}').on('error', () => {})`
    await promisify(execFile)(process.execPath, asUser(uid, program))
    expect(outcomes).toEqual(Array(100).fill(outcome))
  })

  test('a client that has written and exited before it is accepted does not count as root', async () => {
    const { port, outcomes } = await listen()
    const program = `connect(${port}, '127.0.0.1').write('a', () => process.exit())`
    execFileSync(process.execPath, asUser(OTHER_USER, program))
    // The listener decides on the later connection last.
    await once(connect(port, '127.0.0.1').resume(), 'close')
    expect(outcomes.filter((it) => it === 'admitted')).toHaveLength(1)
  })

  test('a server that is not root admits its own user', async () => {
    const program = `
      import { connect } from 'node:net'
      import { nodeNetwork } from ${JSON.stringify(join(import.meta.dirname, 'network.ts'))}
      process.setuid(${OTHER_USER})
      const end = (outcome) => process.stdout.write(outcome, () => process.exit())
      const options = { host: '127.0.0.1', port: 0, onOtherUser: end }
      const { port } = await nodeNetwork(() => {}).listen(options, () => end('admitted'))
      connect(port, '127.0.0.1').on('error', () => {})`
    const args = ['--input-type=module', '-e', program]
    expect((await promisify(execFile)(process.execPath, args)).stdout).toBe('admitted')
  })
})
