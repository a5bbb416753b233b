/** Makes the files of `secure --init`, and writes them. */
import { randomBytes } from 'node:crypto'
import { existsSync, readdirSync, statSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { issueCertificate, keyStoreText, makeCa } from '#foundation/io/node/certificates'
import { makeDirectory, NEW_SECRET, writeFile } from '../durable-files.ts'
import { UsageError } from '../failure.ts'
import {
  ADMIN_MECHANISM,
  certificateClient,
  clientTarget,
  passwordClient,
  serverProperties,
} from './configurations.ts'
import type { ClientConfiguration } from './configurations.ts'
import { ADMIN, CA_DAYS } from './plan.ts'
import type { SecurePlan } from './plan.ts'

/** Each file's text, by its path inside the directory. */
export type Files = Map<string, string>

export async function makeFiles(plan: SecurePlan, clusterId: string): Promise<Files> {
  const { days } = plan
  // Each CA has its own name, so that a trust store can hold an old and a new one.
  const ca = await makeCa({ name: `Highwater CA ${randomBytes(4).toString('hex')}`, days: CA_DAYS })
  const password = randomBytes(20).toString('hex')
  const files: Files = new Map([
    ['ca.pem', ca.certificate],
    ['ca.key', ca.key],
    ['cluster-id', `${clusterId}\n`],
    ...clientFiles(ADMIN, passwordClient(clientTarget(plan, 'kafkaPort'), password)),
  ])
  for (const node of plan.nodes) {
    const { name } = node
    const hosts = [...new Set([node.host, 'localhost', '127.0.0.1'])]
    files.set(`${name}/server.properties`, serverProperties(plan, node))
    files.set(`${name}/node.pem`, keyStoreText(await issueCertificate(ca, { name, days, hosts })))
    files.set(`${name}/ca.pem`, ca.certificate)
    files.set(`${name}/admin.scram`, `${ADMIN_MECHANISM}=[name=${ADMIN},password=${password}]\n`)
  }
  for (const name of plan.clients) {
    const keyStore = `clients/${name}.pem`
    files.set(keyStore, keyStoreText(await issueCertificate(ca, { name, days })))
    const configuration = certificateClient(clientTarget(plan, 'sslPort'), keyStore)
    for (const [file, text] of clientFiles(`clients/${name}`, configuration)) files.set(file, text)
  }
  return files
}

/** The paths and texts of a client's two configuration files. */
export function clientFiles(stem: string, { java, kcat }: ClientConfiguration): [string, string][] {
  return [
    [`${stem}.properties`, java],
    [`${stem}.kcat.conf`, kcat],
  ]
}

/** Throws {@link UsageError} unless the directory is new or empty. */
export function checkUnused(directory: string): void {
  if (!existsSync(directory)) return
  if (statSync(directory).isDirectory() && readdirSync(directory).length === 0) return
  throw new UsageError(
    `Cannot write to ${directory}: wanted a new or empty directory, so that no key is overwritten. --issue adds and renews certificates`,
  )
}

/** Only the owner can read the files. None is overwritten. */
export async function writeFiles(directory: string, files: Files): Promise<void> {
  for (const [name, text] of files) {
    const path = join(directory, name)
    await makeDirectory(dirname(path), 0o700)
    await writeFile(path, text, NEW_SECRET)
  }
}
