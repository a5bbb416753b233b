/**
 * Reads the file of `--command-config`: the properties of a Java or librdkafka client. Keys that do
 * not concern the connection are ignored, so an application's own file works.
 */
import { readdirSync, readFileSync, statSync } from 'node:fs'
import { basename, join } from 'node:path'
import { textOfFile } from '#foundation/base'
import { decodeProperties } from '#foundation/base/text-files'
import { nodeIo } from '#foundation/io'
import type { KeyLookup } from '#kafka/metadata'
import type { ClientSecurity } from '#kafka/rpc'
import { readClientSecurity, resolveProviders } from '#kafka/security'
import { UsageError } from '../failure.ts'
import { parseClientFile, trimBlanks } from './client-file.ts'
import { readRegistryConfig } from './registry-config.ts'
import type { RegistryConfig } from './registry-config.ts'

export interface CommandConfig {
  readonly bootstrap: string | undefined
  readonly security: ClientSecurity
  /** Only for commands that need a schema registry. Throws UsageError. */
  readonly readRegistryConfig: () => RegistryConfig
}

/** Throws UsageError. */
export function readCommandConfig(path: string): CommandConfig {
  return orRefuse(path, () => {
    const io = nodeIo()
    const given = parseClientFile(decodeProperties(readFileSync(path)), basename(path))
    const { properties, problems } = resolveProviders(given, io)
    const values = new Map([...properties].map(([key, value]) => [key, trimBlanks(value)]))
    translateLibrdkafkaValues(values)
    const lookup: KeyLookup = (key) => {
      refuseSwallowedSecret(key, given.get(key) ?? '')
      if (problems.has(key)) throw new Error(problems.get(key))
      return values.get(key)
    }
    return {
      bootstrap: lookup('bootstrap.servers') || undefined,
      security: readClientSecurity(lookup, io),
      readRegistryConfig: () => orRefuse(path, () => readRegistryConfig(lookup, [...given.keys()])),
    }
  })
}

function orRefuse<T>(path: string, read: () => T): T {
  try {
    return read()
  } catch (error) {
    throw new UsageError(`Cannot use --command-config ${path}: ${(error as Error).message}`)
  }
}

/** How the keys end whose values no message quotes. */
const SECRET = String.raw`(password|secret|user\.info|auth\.token|jaas\.config|\.key|\.key\.pem)`

/**
 * A stray backslash, as at the end of a Windows folder, joins the next line to a value. A message
 * that quotes the wrong value would then show that line's secret.
 */
function refuseSwallowedSecret(key: string, value: string): void {
  if (new RegExp(`${SECRET}$`).test(key) || !new RegExp(`${SECRET}\\s*=`, 'i').test(value)) return
  throw new Error(
    `the value of ${key} holds another setting; give each its own line, with no backslash at its end`,
  )
}

/** Rewrites the forms of values that only librdkafka allows. */
function translateLibrdkafkaValues(values: Map<string, string>): void {
  const verification = 'enable.ssl.certificate.verification'
  if (/^[t1]$/i.test(values.get(verification) ?? '')) values.set(verification, 'true')
  const ca = values.get('ssl.ca.location')
  if (ca === undefined || !isDirectory(ca) || values.has('ssl.ca.pem')) return
  // OpenSSL trusts only the files that `openssl rehash` has named after their subject's hash.
  const names = readdirSync(ca).filter((name) => /^[0-9a-f]{8}\.\d+$/.test(name))
  if (names.length === 0) {
    throw new Error(
      `ssl.ca.location (${ca}) is a directory without certificates: name a file, or run 'openssl rehash' in it`,
    )
  }
  values.delete('ssl.ca.location')
  values.set('ssl.ca.pem', names.map((name) => textOfFile(readFileSync(join(ca, name)))).join('\n'))
}

/** Never throws, because the error would quote the path, and that may be a pasted key. */
function isDirectory(path: string): boolean {
  try {
    return statSync(path).isDirectory()
  } catch {
    return false
  }
}
