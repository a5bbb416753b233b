import { createPrivateKey, X509Certificate } from 'node:crypto'
import {
  chmodSync,
  cpSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  statSync,
  writeFileSync,
} from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { Command } from 'commander'
import { afterAll, expect, it, vi } from 'vitest'
import { nodeDisk, nodeIo } from '#foundation/io'
import { readClientSecurity } from '#kafka/security'
import { readServerProperties } from '#app/node'
import * as format from '../commands/format.ts'
import * as secure from '../commands/security/secure.ts'
import { writeFiles } from './files.ts'

const root = mkdtempSync(join(tmpdir(), 'highwater-secure-'))
afterAll(() => rmSync(root, { recursive: true }))

async function highwater(...args: string[]): Promise<string> {
  const program = new Command().exitOverride()
  secure.register(program)
  format.register(program)
  const write = vi.spyOn(process.stdout, 'write').mockReturnValue(true)
  try {
    await program.parseAsync(args, { from: 'user' })
    return write.mock.calls.map(([text]) => String(text)).join('')
  } finally {
    write.mockRestore()
  }
}

const directory = join(root, "l'été 日本")
const printed = await highwater(
  'secure',
  '--init',
  directory,
  '--hosts=a.test,2001:db8::1,a.test',
  '--days=7',
)
const read = (name: string): string => readFileSync(join(directory, name), 'utf8')
const keysOf = (name: string) => readServerProperties(nodeDisk, join(directory, name)).properties

it('lets only the owner read the files, and prints no secret', () => {
  for (const name of ['.', ...readdirSync(directory, { recursive: true, encoding: 'utf8' })]) {
    expect(statSync(join(directory, name)).mode & 0o077, name).toBe(0)
  }
  const password = keysOf('admin.kcat.conf').get('sasl.password')
  expect(password).toHaveLength(40)
  expect(printed).not.toMatch(new RegExp(`${password}|PRIVATE KEY`))
})

it('never overwrites a file', async () => {
  const key = read('ca.key')
  for (const used of [directory, join(directory, 'ca.key')]) {
    await expect(highwater('secure', '--init', used)).rejects.toThrow('new or empty directory')
  }
  await expect(writeFiles(directory, new Map([['ca.key', 'other']]))).rejects.toThrow('EEXIST')
  expect(read('ca.key')).toBe(key)
})

it('gives each node a certificate for its own host, signed by the CA', () => {
  const first = new X509Certificate(read('node-1/node.pem'))
  const second = new X509Certificate(read('node-2/node.pem'))
  expect(first.verify(new X509Certificate(read('ca.pem')).publicKey)).toBe(true)
  expect(first.checkPrivateKey(createPrivateKey(read('node-1/node.pem')))).toBe(true)
  expect([first.checkHost('a.test'), second.checkHost('a.test')]).toEqual(['a.test', undefined])
  expect(second.checkIP('2001:db8::1')).toBeDefined()
  expect((Date.parse(first.validTo) - Date.parse(first.validFrom)) / 86_400_000).toBeCloseTo(7, 0)
})

it('does not let a client certificate act as a server or a CA', () => {
  const { ca, keyUsage } = new X509Certificate(read('clients/admin.pem'))
  const clientAuth = '1.3.6.1.5.5.7.3.2'
  expect({ ca, keyUsage }).toEqual({ ca: false, keyUsage: [clientAuth] })
})

it('requires a login on every listener, and shifts ports only on a shared host', () => {
  expect(Object.fromEntries(keysOf('node-3/server.properties'))).toMatchObject({
    listeners: 'SASL_SSL://:9093,SSL://:9293,CONTROLLER://:9193',
    'controller.quorum.voters': '1@a.test:9192,2@[2001:db8::1]:9192,3@a.test:9193',
    'listener.name.ssl.ssl.client.auth': 'required',
    'listener.name.controller.ssl.client.auth': 'required',
    'authorizer.class.name': 'org.apache.kafka.metadata.authorizer.StandardAuthorizer',
  })
})

it('writes any path so that Java, our client and a shell can read it', () => {
  expect(read('clients/admin.properties')).toMatch(/^\p{ASCII}+$/u)
  for (const keys of ['clients/admin.properties', 'clients/admin.kcat.conf'].map(keysOf)) {
    expect(readClientSecurity((key) => keys.get(key), nodeIo()).tls).not.toBeNull()
  }
  expect(printed).toContain(`'${root}/l'\\''été 日本/admin.properties'`)
})

it('format --add-scram-file stores the admin, and refuses an empty file', async () => {
  const data = join(root, 'data')
  const config = join(directory, 'node-2/server.properties')
  const args = ['format', '-t', 'id', '-c', config, `--set=log.dirs=${data}`, '--add-scram-file']
  writeFileSync(join(root, 'empty'), '\r\n')
  await expect(highwater(...args, join(root, 'empty'))).rejects.toThrow('it is empty')
  await highwater(...args, join(directory, 'node-2/admin.scram'))
  expect(readFileSync(join(data, 'bootstrap.checkpoint'), 'latin1')).toContain('admin')
})

it.each([
  ['--hosts=a.test:9092', 'without a port'],
  ['--hosts=a.test,', "'' in --hosts"],
  ['--hosts=0.0.0.0', 'that clients connect to'],
  ['--hosts=localhost,a.test', 'cannot reach a node on loopback'],
  ['--nodes=10', '1 to 9'],
  ['--client=node-1', 'a super user'],
  ['--client=../app', 'letters, digits'],
  ['--ssl-port=9094', 'port 9094 twice'],
  ['--http-port=65535', 'port 65536'],
  ['--days=4000', 'the CA lasts only'],
])('refuses %s and writes nothing', async (option, reason) => {
  await expect(highwater('secure', '--init', join(root, 'new'), option)).rejects.toThrow(reason)
  expect(readdirSync(root)).not.toContain('new')
})

/** A copy of the directory, and a reader of its files. */
function copyOfDirectory(): { copy: string; readCopy: (name: string) => string } {
  const copy = mkdtempSync(join(root, 'copy-'))
  cpSync(directory, copy, { recursive: true })
  return { copy, readCopy: (name) => readFileSync(join(copy, name), 'utf8') }
}

it('--issue adds a client, and renews it without touching its configuration', async () => {
  const { copy, readCopy } = copyOfDirectory()
  expect(await highwater('secure', '--issue', copy, '--client=app')).toContain('User:CN=app')
  expect(readCopy('clients/app.kcat.conf')).toBe(
    read('clients/admin.kcat.conf').replaceAll(directory, copy).replaceAll('admin.pem', 'app.pem'),
  )
  expect(statSync(join(copy, 'clients/app.pem')).mode & 0o077).toBe(0)
  const first = new X509Certificate(readCopy('clients/app.pem'))
  writeFileSync(join(copy, 'clients/app.properties'), 'edited')
  for (const id of [1, 2, 3]) rmSync(join(copy, `node-${id}`), { recursive: true })

  await highwater('secure', '--issue', copy, '--client=app')
  const second = new X509Certificate(readCopy('clients/app.pem'))
  expect(second.verify(new X509Certificate(read('ca.pem')).publicKey)).toBe(true)
  expect(second.subject).toBe('CN=app')
  expect(second.publicKey.equals(first.publicKey)).toBe(false)
  expect(readCopy('clients/app.properties')).toBe('edited')
})

it("--issue renews a node's certificate with its subject, hosts and file mode", async () => {
  const { copy, readCopy } = copyOfDirectory()
  chmodSync(join(copy, 'node-2/node.pem'), 0o640)
  await highwater('secure', '--issue', copy, '--node=2', '--days=30')
  const { subject, subjectAltName, keyUsage, validTo } = new X509Certificate(
    read('node-2/node.pem'),
  )
  const renewed = new X509Certificate(readCopy('node-2/node.pem'))
  expect(renewed).toMatchObject({ subject, subjectAltName, keyUsage })
  expect(renewed.checkPrivateKey(createPrivateKey(readCopy('node-2/node.pem')))).toBe(true)
  expect((Date.parse(renewed.validTo) - Date.parse(validTo)) / 86_400_000).toBeCloseTo(23, 0)
  expect(statSync(join(copy, 'node-2/node.pem')).mode & 0o777).toBe(0o640)
  expect(readCopy('node-1/node.pem')).toBe(read('node-1/node.pem'))
})

it.each([
  { options: [], reason: 'wanted --client <name> or --node <id>' },
  { options: ['--client=app', '--node=4'], reason: 'has node-1, node-2, node-3' },
  { options: ['--client=node-1'], reason: 'a super user' },
  { options: ['--client=app', '--days=3651'], reason: 'the CA lasts only' },
  { options: ['--client=app'], spoiled: 'ca.pem', reason: 'the first certificate in ca.pem' },
  { options: ['--client=app'], spoiled: 'ca.key', reason: 'the first certificate in ca.pem' },
  { options: ['--node=1'], spoiled: 'node-1/node.pem', reason: 'renew it where you got it' },
])(
  '--issue refuses $options ($reason) and writes nothing',
  async ({ options, spoiled, reason }) => {
    const { copy } = copyOfDirectory()
    if (spoiled !== undefined) writeFileSync(join(copy, spoiled), read('clients/admin.pem'))
    const before = readdirSync(copy, { recursive: true })
    await expect(highwater('secure', '--issue', copy, ...options)).rejects.toThrow(reason)
    expect(readdirSync(copy, { recursive: true })).toEqual(before)
  },
)
