/**
 * Reads the file of `--command-config`: the properties of a Java or librdkafka client. Keys that do
 * not concern the connection are ignored, so an application's own file works.
 */
import { readFileSync } from 'node:fs'
import { nodeIo } from '../../io/index.ts'
import type { KeyLookup } from '../../metadata/index.ts'
import type { ClientSecurity } from '../../rpc/index.ts'
import { parseProperties, readClientSecurity, resolveProviders } from '../../security/index.ts'
import { UsageError } from '../failure.ts'
import { decodeProperties } from '../text/properties.ts'

export interface CommandConfig {
  readonly bootstrap: string | undefined
  readonly security: ClientSecurity
}

/** Throws UsageError. */
export function readCommandConfig(path: string): CommandConfig {
  try {
    const io = nodeIo()
    const given = parseProperties(decodeProperties(readFileSync(path)))
    const { properties, problems } = resolveProviders(given, io)
    const lookup: KeyLookup = (key) => {
      if (problems.has(key)) throw new Error(problems.get(key))
      return properties.get(key)
    }
    return {
      bootstrap: lookup('bootstrap.servers')?.trim() || undefined,
      security: readClientSecurity(lookup, io),
    }
  } catch (error) {
    throw new UsageError(`Cannot use --command-config ${path}: ${(error as Error).message}`)
  }
}
