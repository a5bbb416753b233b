/** The recipes of the manual's page, and the variants that it names. Emulation needs longer timeouts. */
import assert from 'node:assert/strict'
import { cpSync, readFileSync, symlinkSync, writeFileSync } from 'node:fs'
import { dirname, join } from 'node:path'

import { stepsOfPage, TESTCONTAINERS } from '../../../docs/pages.ts'
import { copyJars } from '../../../harness/apache.ts'
import { INSTALL_TIMEOUT_MS, installFromNpm } from '../../../harness/install.ts'
import { runOk } from '../../../harness/processes.ts'
import { folderOfRun } from '../../../harness/shared-folders.ts'
import { issue, makeCa } from '../../../harness/tls/pki.ts'
import { GUEST_ADDRESS } from '../guest.ts'

/** Texts of a recipe, and what replaces each. */
type Changes = Readonly<Record<string, string>>

const GO_LIBRARY = 'github.com/testcontainers/testcontainers-go'

const steps = stepsOfPage(TESTCONTAINERS)

export const TAG_COMMAND =
  steps.find(({ code }) => code.startsWith('docker tag'))?.code ?? assert.fail('No docker tag')

/** Each fills an empty folder, and returns the command to run there. */
export const RECIPES: Readonly<Record<string, (folder: string) => Promise<string[]>>> = {
  Node: node,
  'Node, with SASL and TLS': securedNode,
  Java: java,
  'Java, with ConfluentKafkaContainer': (folder) =>
    java(folder, {
      'apache/kafka': 'confluentinc/cp-kafka',
      'new KafkaContainer': 'new ConfluentKafkaContainer',
    }),
  Go: go,
}

async function node(folder: string, changes?: Changes): Promise<string[]> {
  const programs = await installFromNpm([
    '@testcontainers/kafka@12.2.0',
    'testcontainers@12.2.4',
    '@platformatic/kafka@2.20.0',
  ])
  symlinkSync(dirname(programs), join(folder, 'node_modules'))
  const patient = {
    'connection = {': '$& connectTimeout: 3e5, requestTimeout: 3e5, retries: 60,',
  }
  return [process.execPath, save(folder, 'orders.mjs', { ...patient, ...changes })]
}

async function securedNode(folder: string): Promise<string[]> {
  const ca = makeCa('test')
  const { key, certificate } = issue(ca, 'CN=node', { hosts: [GUEST_ADDRESS] })
  const [pem, store] = [join(folder, 'node.pem'), join(folder, 'node.pfx')]
  writeFileSync(pem, `${key}\n${certificate}`)
  await runOk('openssl', ['pkcs12', '-export', '-in', pem, '-out', store, '-passout', 'pass:store'])
  return node(folder, {
    '.start()': `.withSaslSslListener({
      port: 9096,
      sasl: { mechanism: 'SCRAM-SHA-512', user: { name: 'app', password: 'secret' } },
      keystore: { content: Buffer.from('${readFileSync(store, 'hex')}', 'hex'), passphrase: 'store' },
    }).start()`,
    '(9093)': '(9096)',
    'bootstrapBrokers:': `tls: { ca: ${JSON.stringify(ca.certificate)} },
      sasl: { mechanism: 'SCRAM-SHA-512', username: 'app', password: 'secret' },
      bootstrapBrokers:`,
  })
}

async function java(folder: string, changes?: Changes): Promise<string[]> {
  const jars = await folderOfRun('testcontainers-jars', (into) =>
    copyJars('../deploy/guest/testcontainers/pom.xml', [], into),
  )
  const flags = ['-XX:TieredStopAtLevel=1', `-Duser.home=${folder}`, '-cp', join(jars, '*')]
  const patient = {
    'ofMinutes(1)': 'ofMinutes(10)',
    '.start()': '.withStartupTimeout(Duration.ofMinutes(10))$&',
  }
  return ['java', ...flags, save(folder, 'Orders.java', { ...patient, ...changes })]
}

async function go(folder: string): Promise<string[]> {
  for (const name of ['go.mod', 'go.sum']) {
    cpSync(join(import.meta.dirname, name), join(folder, name))
  }
  save(folder, 'orders_test.go')
  const options = { cwd: folder, env: { CGO_ENABLED: '0' }, timeoutMs: INSTALL_TIMEOUT_MS }
  // The module has no option for its timeout, so it gets a copy of the library with another default.
  const { stdout } = await runOk('go', ['list', '-f', '{{.Dir}}', GO_LIBRARY], options)
  cpSync(stdout.trim(), join(folder, 'library'), { recursive: true })
  const wait = join(folder, 'library/wait/wait.go')
  writeFileSync(
    wait,
    changed(readFileSync(wait, 'utf8'), { '60 * time.Second': '10 * time.Minute' }),
  )
  await runOk('go', ['mod', 'edit', `-replace=${GO_LIBRARY}=./library`], options)
  await runOk('go', ['test', '-c', '-vet=off', '-o', 'orders'], options)
  return ['./orders']
}

function save(folder: string, name: string, changes: Changes = {}): string {
  const step = steps.find((it) => it.kind === 'save' && it.file === name)
  assert.ok(step, `The manual has no ${name}`)
  writeFileSync(join(folder, name), changed(step.code, changes))
  return name
}

function changed(code: string, changes: Changes): string {
  return Object.entries(changes).reduce((result, [text, replacement]) => {
    assert.ok(result.includes(text), `Cannot find ${text} in:\n${result}`)
    return result.replace(text, replacement)
  }, code)
}
