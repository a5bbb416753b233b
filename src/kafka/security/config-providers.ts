/**
 * Fills in `${provider:[path:]key}`, so that secrets can stay out of a configuration file (KIP-421).
 * Apache Kafka's three providers are built in: file, directory and environment variable.
 */
import { basename, join, resolve, sep } from 'node:path'
import { getProperties } from 'properties-file'
import { anchored, JAVA_PATTERN_WANTED, javaRegExp, textOfFile } from '#foundation/base'
import type { Io } from '#foundation/io'
import type { KeyLookup } from '#kafka/metadata'
import { readNamedFile } from './named-file.ts'

type ProviderIo = Pick<Io, 'disk' | 'environment'>

export interface Provided {
  readonly properties: ReadonlyMap<string, string>
  /** An error message for each key that could not be filled in. Such a key keeps its text. */
  readonly problems: ReadonlyMap<string, string>
}

/** The colon of a Windows drive, as in `${file:C:/secrets:key}`, belongs to the path. */
const PLACEHOLDER = /\$\{([^}:]+):(?:((?:[A-Za-z]:[/\\])?[^}:]*):)?([^}]*)\}/g
const PACKAGE = 'org.apache.kafka.common.config.provider.'

/** As in Kafka, a placeholder is ordinary text unless `config.providers` lists its provider. */
export function resolveProviders(given: ReadonlyMap<string, string>, io: ProviderIo): Provided {
  const names = listOf(given.get('config.providers'))
  const properties = new Map(given)
  const problems = new Map<string, string>()
  const fill = (
    placeholder: string,
    name: string,
    path: string | undefined,
    key: string,
  ): string => {
    if (!names.includes(name)) return placeholder
    const value = provide((it) => given.get(`config.providers.${name}.${it}`), path ?? '', key, io)
    if (typeof value !== 'string') throw new Error(`${placeholder} has no value`)
    return value
  }
  for (const [key, text] of given) {
    try {
      properties.set(key, text.replaceAll(PLACEHOLDER, fill))
    } catch (error) {
      problems.set(key, `Cannot fill in ${key}: ${(error as Error).message}`)
    }
  }
  return { properties, problems }
}

function provide(
  provider: KeyLookup,
  path: string,
  key: string,
  io: ProviderIo,
): string | undefined {
  const read = (file: string): Buffer => {
    const allowed = listOf(provider('param.allowed.paths'))
    const isWithin = (dir: string): boolean =>
      join(resolve(file), sep).startsWith(join(resolve(dir), sep))
    if (allowed.length === 0 || allowed.some(isWithin)) return readNamedFile(io.disk, file)
    throw new Error(`${file} is not in the provider's param.allowed.paths`)
  }
  switch (provider('class')?.trim() ?? '') {
    case `${PACKAGE}FileConfigProvider`:
      return parseProperties(textOfFile(read(path))).get(key)
    case `${PACKAGE}DirectoryConfigProvider`:
      // As in Kafka, the value is the whole file, with any byte order mark and line end.
      return key === basename(key) ? read(join(path, key)).toString() : undefined
    case `${PACKAGE}EnvVarConfigProvider`:
      checkAllowlist(provider('param.allowlist.pattern') ?? '.*', key)
      return io.environment?.[key]
    default:
      throw new Error(
        `config.providers.<name>.class must be ${PACKAGE}FileConfigProvider, DirectoryConfigProvider or EnvVarConfigProvider`,
      )
  }
}

function checkAllowlist(pattern: string, variable: string): void {
  const setting = "the provider's param.allowlist.pattern"
  const allowed = javaRegExp(pattern)
  if (allowed === null) throw new Error(`${setting} must be ${JAVA_PATTERN_WANTED}`)
  if (!anchored(allowed).test(variable)) throw new Error(`${variable} does not match ${setting}`)
}

function listOf(text = ''): string[] {
  return text
    .split(',')
    .map((item) => item.trim())
    .filter((item) => item !== '')
}

/**
 * Reads the text of a properties file that may hold secrets, as java.util.Properties does. Throws
 * an Error that quotes nothing: the library's own message could show a part of a password.
 */
export function parseProperties(text: string): Map<string, string> {
  try {
    return new Map(Object.entries(getProperties(text)))
  } catch {
    throw new Error('found \\u without four hex digits; write a backslash in a value twice')
  }
}
