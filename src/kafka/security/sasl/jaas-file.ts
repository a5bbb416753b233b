/**
 * The JAAS file that the Java property `java.security.auth.login.config` names. As in Apache Kafka
 * (JaasContext), it is read once, and only if a listener lacks its `sasl.jaas.config`.
 */
import { fileURLToPath } from 'node:url'
import { textOfFile } from '#foundation/base'
import type { Disk } from '#foundation/io'
import { SecurityConfigError } from '../config-error.ts'
import { readNamedFile } from '../named-file.ts'
import { formatJaas, parseJaasFile } from './jaas.ts'
import type { JaasEntry, JaasSections } from './jaas.ts'
import { loginModuleOf } from './keys.ts'

export const JAAS_FILE_PROPERTY = 'java.security.auth.login.config'
const SERVER = 'KafkaServer'
/** A Java property in a value. Java leaves `${{...}}` alone. */
const PLACEHOLDER = /\$\{\{[^]*?(?:\}\}|$)|\$\{([^}]*)\}/g

/** A JAAS entry in the syntax of `sasl.jaas.config`, and what error messages call it. */
export interface NamedJaas {
  readonly name: string
  readonly text: string
}

export class JaasFile {
  readonly #disk: Disk
  readonly #javaProperties: ReadonlyMap<string, string>
  readonly #models: ReadonlyMap<string, string>
  #sections: JaasSections | null = null

  /** @param models by listener: the listener whose section it takes if it has none */
  constructor(
    disk: Disk,
    javaProperties: ReadonlyMap<string, string>,
    models: ReadonlyMap<string, string> = new Map(),
  ) {
    this.#models = models
    this.#disk = disk
    this.#javaProperties = javaProperties
  }

  /**
   * The listener's section, with all its login modules folded into one entry. Null if there is no
   * file or no such section. Throws SecurityConfigError.
   */
  entryOf(listenerName: string): NamedJaas | null {
    // A second equals sign tells Java to read no other JAAS file.
    const path = this.#javaProperties.get(JAAS_FILE_PROPERTY)?.replace(/^=/, '')
    if (path === undefined) return null
    const sections = (this.#sections ??= this.#read(path))
    const owners = [listenerName, this.#models.get(listenerName) ?? listenerName]
    for (const section of [...owners.map((it) => `${it.toLowerCase()}.${SERVER}`), SERVER]) {
      const [first, ...more] = sections.get(section) ?? []
      if (first === undefined) continue
      const name = `section ${section} of the JAAS file ${path}`
      const options = this.#optionsOf(name, [first, ...more])
      return { name, text: formatJaas({ module: first.module, options }) }
    }
    return null
  }

  #read(path: string): JaasSections {
    const refusal = (reason: string): Error =>
      new SecurityConfigError(`Cannot use the JAAS file ${path} of KAFKA_OPTS: ${reason}`)
    let text: string
    try {
      const file = path.startsWith('file:') ? fileURLToPath(path) : path
      text = textOfFile(readNamedFile(this.#disk, file))
    } catch (error) {
      throw refusal((error as Error).message)
    }
    const sections = parseJaasFile(text)
    if (typeof sections === 'string') throw refusal(sections)
    return sections
  }

  /**
   * The first module that has an option wins, whatever the mechanism: so Java picks the node's own
   * user name and password. Only PlainLoginModule defines users (PlainServerCallbackHandler).
   */
  #optionsOf(name: string, entries: readonly JaasEntry[]): Map<string, string> {
    const options = new Map<string, string>()
    for (const entry of entries) {
      const isPlain = loginModuleOf(name, entry) === 'PlainLoginModule'
      for (const [key, value] of entry.options) {
        if (options.has(key) || (key.startsWith('user_') && !isPlain)) continue
        options.set(key, this.#filledIn(name, value))
      }
    }
    return options
  }

  #filledIn(name: string, value: string): string {
    return value.replaceAll(PLACEHOLDER, (all, property?: string) => {
      const found = property === undefined ? all : this.#javaProperties.get(property)
      if (found !== undefined) return found
      throw new SecurityConfigError(
        `Cannot read ${name}: a value holds \${name}, but KAFKA_OPTS has no -Dname=value for it`,
      )
    })
  }
}
