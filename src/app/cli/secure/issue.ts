/** Adds and renews certificates in a directory that `secure --init` has made. */
import { createPrivateKey, X509Certificate } from 'node:crypto'
import { existsSync, readdirSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { nodeDisk } from '#foundation/io'
import { DAY_MS, hostsOf, issueCertificate, keyStoreText } from '#foundation/io/node/certificates'
import type { CertificateRequest, Identity } from '#foundation/io/node/certificates'
import { readServerProperties } from '#app/node'
import { replaceFile } from '../durable-files.ts'
import { UsageError } from '../failure.ts'
import { certificateClient } from './configurations.ts'
import { clientFiles, writeFiles } from './files.ts'
import type { Files } from './files.ts'
import { checkClientName, checkDirectory, NODE_NAME } from './plan.ts'

export interface IssueOptions {
  readonly client?: readonly string[]
  /** Node ids. */
  readonly node?: readonly string[]
  readonly days: number
}

export interface Issued {
  readonly principal: string
  /** The key store, relative to the directory. */
  readonly file: string
  /** In ISO 8601. */
  readonly validUntil: string
}

interface Order extends CertificateRequest {
  readonly file: string
}

/**
 * Gives each named node and client a new key and certificate, and a new client its configuration
 * files too. Throws {@link UsageError} before it writes anything.
 */
export async function issue(directory: string, options: IssueOptions): Promise<Issued[]> {
  const { days } = options
  const [nodes, clients] = [[...new Set(options.node)], [...new Set(options.client)]]
  if (nodes.length + clients.length === 0) {
    throw new UsageError('Cannot use --issue alone: wanted --client <name> or --node <id>')
  }
  checkDirectory(directory)
  clients.forEach(checkClientName)
  const ca = readCa(directory, days)
  const orders: Order[] = [
    ...nodes.map((id) => nodeOrder(directory, id, ca, days)),
    ...clients.map((name) => ({ name, days, file: `clients/${name}.pem` })),
  ]
  await writeFiles(directory, missingConfigurations(directory, clients))
  const issued: Issued[] = []
  for (const { file, ...request } of orders) {
    const identity = await issueCertificate(ca, request)
    await replaceFile(join(directory, file), keyStoreText(identity))
    const validUntil = new Date(new X509Certificate(identity.certificate).validTo).toISOString()
    issued.push({ principal: `User:CN=${request.name}`, file, validUntil })
  }
  return issued
}

function readCa(directory: string, days: number): Identity {
  const key = readPem(join(directory, 'ca.key'), createPrivateKey)
  const certificate = readCertificate(join(directory, 'ca.pem'))
  if (key.asymmetricKeyType !== 'rsa' || !certificate.checkPrivateKey(key)) {
    throw new UsageError(
      `Cannot sign with ${join(directory, 'ca.key')}: wanted the RSA key of the first certificate in ca.pem`,
    )
  }
  const daysLeft = Math.max(0, Math.floor((Date.parse(certificate.validTo) - Date.now()) / DAY_MS))
  if (days > daysLeft) {
    throw new UsageError(`Cannot use --days ${days}: the CA lasts only ${daysLeft} more days`)
  }
  return {
    key: key.export({ format: 'pem', type: 'pkcs8' }),
    certificate: certificate.toString(),
  }
}

/** A running node refuses a certificate that has another subject, or has lost a host. */
function nodeOrder(directory: string, id: string, ca: Identity, days: number): Order {
  const name = `node-${id}`
  const names = nodeNames(directory)
  if (!names.includes(name)) {
    throw new UsageError(
      `Cannot use --node ${id}: ${directory} has ${names.join(', ') || 'no node'}; wanted the number of one`,
    )
  }
  const file = `${name}/node.pem`
  const old = readCertificate(join(directory, file))
  if (old.subject !== `CN=${name}` || !old.verify(new X509Certificate(ca.certificate).publicKey)) {
    throw new UsageError(
      `Cannot renew ${join(directory, file)}: 'secure --init' did not make it with this CA; renew it where you got it`,
    )
  }
  return { name, days, file, hosts: hostsOf(old) }
}

/** Files that exist stay as they are, because their owner may have edited them. */
function missingConfigurations(directory: string, clients: readonly string[]): Files {
  const isMissing = ([file]: [string, string]): boolean => !existsSync(join(directory, file))
  const blank = { java: '', kcat: '' }
  const lacking = clients.filter((name) => clientFiles(`clients/${name}`, blank).some(isMissing))
  // A renewal needs no addresses, so it works after the nodes' folders have moved to their hosts.
  if (lacking.length === 0) return new Map()
  const servers = certificateServers(directory)
  const files = lacking.flatMap((name) =>
    clientFiles(
      `clients/${name}`,
      certificateClient({ directory, servers }, `clients/${name}.pem`),
    ),
  )
  return new Map(files.filter(isMissing))
}

/** The addresses at which the nodes take client certificates. */
function certificateServers(directory: string): string[] {
  const servers = nodeNames(directory).flatMap((name) => {
    const { properties } = readServerProperties(
      nodeDisk,
      join(directory, name, 'server.properties'),
    )
    const listeners = properties.get('advertised.listeners') ?? ''
    return /(?:^|,)\s*SSL:\/\/([^,\s]+)/.exec(listeners)?.slice(1) ?? []
  })
  if (servers.length === 0) {
    throw new UsageError(
      `Cannot configure a client: no node-N/server.properties in ${directory} has SSL:// in advertised.listeners`,
    )
  }
  return servers
}

function nodeNames(directory: string): string[] {
  return readdirSync(directory)
    .filter((name) => NODE_NAME.test(name))
    .toSorted()
}

function readCertificate(path: string): X509Certificate {
  return readPem(path, (text) => new X509Certificate(text))
}

function readPem<T>(path: string, parse: (text: string) => T): T {
  try {
    return parse(readFileSync(path, 'utf8'))
  } catch (error) {
    throw new UsageError(
      `Cannot read ${path}: wanted the file that 'secure --init' wrote (${(error as Error).message})`,
    )
  }
}
