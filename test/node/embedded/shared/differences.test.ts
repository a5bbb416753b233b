import { pbkdf2Sync } from 'node:crypto'
import { chmodSync, statSync, writeFileSync } from 'node:fs'
import { expect, it } from 'vitest'
import manifest from '../../../../package.json' with { type: 'json' }
import { MetricRegistry, nodeIo } from '#foundation/io'
import { brokerConfigs, mayBeSecret } from '#kafka/metadata'
import { ADDRESS_FILE, readAddressFile } from '../../../../src/app/node/address-file/format.ts'
import { portsOf, startWithAddressFile } from '../../../../src/app/node/address-file/start.ts'
import type { Setup } from '../../../../src/app/node/embedded/link.ts'
import { differences, digestsOf } from '../../../../src/app/node/embedded/shared/differences.ts'
import { temporaryFolder } from '../../../harness/processes.ts'
import { sourceOf } from '../../../harness/test-world.ts'

const setupOf = (settings: string[], config?: string) => ({ settings, config }) as unknown as Setup
const hashOf = (name: string, value: string, iterations: number): string =>
  pbkdf2Sync(value, `salt${name}`, iterations, 16, 'sha256').toString('hex')

it('every secret setting, and a file with one, gets the slow hash', async () => {
  expect((await digestsOf(setupOf([]))).secretIterations).toBe(100_000)
  const config = `${temporaryFolder('config')}/server.properties`
  writeFileSync(config, 'ssl.key.password=x')
  const secrets = Object.keys(brokerConfigs).filter(mayBeSecret)
  const setup = setupOf([...secrets.map((key) => `${key}=x`), 'a=s3://u:p@h', 'node.id=1'], config)
  expect((await digestsOf(setup, { salt: 'salt', secretIterations: 7 })).byName).toEqual({
    ...Object.fromEntries(secrets.map((key) => [key, hashOf(key, 'x', 7)])),
    'the config file': hashOf('the config file', 'ssl.key.password=x', 7),
    a: hashOf('a', 's3://u:p@h', 7),
    'node.id': hashOf('node.id', '1', 4096),
  })
})

it('a guest compares its secrets with those of a host that has only quick hashes', async () => {
  const key = 'ssl.key.password'
  const settings = { salt: 'salt', byName: { [key]: hashOf(key, 'same', 4096) } }
  const host = { version: manifest.version, settings }
  expect(await differences(setupOf([`${key}=same`]), host)).toEqual([])
  expect(await differences(setupOf([`${key}=other`]), host)).toEqual([key])
})

it.each([
  ['755', '600'],
  ['775', '640'],
])(
  'in a directory of mode %s the address file has %s, and a stop leaves no hash in it',
  async (ofDir, wanted) => {
    const dir = temporaryFolder('shared')
    chmodSync(dir, ofDir)
    const io = { ...nodeIo(), telemetry: { log() {}, metrics: new MetricRegistry() } }
    const small = { 'log.flush.journal.bytes': '0', 'log.dir.reserve.bytes': '0' }
    const source = sourceOf({ ...small, 'log.dirs': dir, listeners: 'PLAINTEXT://127.0.0.1:0' })
    const sharing = { ports: {}, settings: { salt: 'salt', byName: { key: 'hash' } } }
    const node = await startWithAddressFile(io, [source], new Promise(() => {}), { sharing })
    const { mode } = statSync(`${dir}/${ADDRESS_FILE}`)
    await node.stop()
    expect((mode & 0o777).toString(8)).toBe(wanted)
    const left = readAddressFile(dir)
    expect([left?.at, left?.settings?.byName, left?.ports]).toEqual([null, {}, portsOf(node)])
  },
)
