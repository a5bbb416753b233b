import { once } from 'node:events'
import { createServer } from 'node:net'
import type { AddressInfo } from 'node:net'
import { expect, it, onTestFinished } from 'vitest'
import { highwater } from '../harness/cli.ts'

it(
  'cluster health ends after --wait, although a request may take an hour',
  { tags: 'ci' },
  async () => {
    const server = createServer((socket) => socket.resume().on('error', () => {}))
    await once(server.listen(0, '127.0.0.1'), 'listening')
    onTestFinished(() => void server.close())
    const address = `127.0.0.1:${(server.address() as AddressInfo).port}`
    const args = ['cluster', 'health', '-b', address, '--wait', '100ms', '--timeout', '1h']
    expect(await highwater(args)).toMatchObject({
      code: 1,
      stderr: expect.stringContaining('suspended'),
    })
  },
)
