import { once } from 'node:events'
import { writeFileSync } from 'node:fs'
import { createServer } from 'node:net'
import type { AddressInfo } from 'node:net'
import { expect, it, onTestFinished } from 'vitest'
import { nodeDisk } from '#foundation/io'
import { highwater } from '../harness/cli.ts'
import { temporaryFolder } from '../harness/processes.ts'

/** Accepts connections and never answers, as the port of a suspended process does. */
async function silentAddress(): Promise<string> {
  const server = createServer((socket) => socket.resume().on('error', () => {}))
  await once(server.listen(0, '127.0.0.1'), 'listening')
  onTestFinished(() => void server.close())
  return `127.0.0.1:${(server.address() as AddressInfo).port}`
}

it(
  'cluster health ends after --wait, although a request may take an hour',
  { tags: 'ci' },
  async () => {
    const address = await silentAddress()
    const args = ['cluster', 'health', '-b', address, '--wait', '100ms', '--timeout', '1h']
    expect(await highwater(args)).toMatchObject({
      code: 1,
      stderr: expect.stringContaining('suspended'),
    })
  },
)

it.for(['does not answer', 'is still starting'])(
  'doctor --data names the process of a node that %s',
  async (state) => {
    const data = temporaryFolder('silent')
    const at = state === 'does not answer' ? { addresses: [await silentAddress()] } : null
    const file = { owner: { pid: 4711, hostname: 'laptop' }, version: '0.4.0', clusterId: 'c', at }
    writeFileSync(`${data}/highwater.address`, JSON.stringify(file))
    onTestFinished(nodeDisk.lock(`${data}/highwater.address.lock`))
    const { code, stderr } = await highwater(['doctor', '--data', data, '--timeout', '200ms'])
    expect({ code, stderr }).toEqual({ code: 1, stderr: expect.stringContaining(state) })
    expect(stderr).toContain('pid 4711 on laptop')
  },
)
