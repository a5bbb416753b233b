/** Gathers a node's configuration, in the same way for `start` and `format`. */
import { existsSync, readFileSync } from 'node:fs'
import { textOfFile } from '#foundation/base'
import { nodeDisk } from '#foundation/io'
import {
  existsInImage,
  fromEnvironment,
  imageDefaults,
  isInImage,
  mountedConfigFile,
  readServerProperties,
  withSecretFiles,
} from '#app/node'
import type { PropertySource } from '#app/node'

type Exists = (path: string) => boolean

/** Later sources win. Throws ConfigError. */
export function nodeSources(
  file: string | undefined,
  commandLine: PropertySource,
): PropertySource[] {
  const readText = (path: string): string => textOfFile(readFileSync(path))
  const given = (path: string | undefined, environment: NodeJS.ProcessEnv, exists: Exists) => [
    ...(path === undefined ? [] : [readServerProperties(nodeDisk, path)]),
    fromEnvironment(environment, { hasFile: path !== undefined, exists, readText }),
    commandLine,
  ]
  if (!isInImage(process.env)) return given(file, process.env, existsSync)
  const exists = existsInImage(existsSync, readText)
  const environment = withSecretFiles(process.env, readText)
  const sources = given(file ?? mountedConfigFile(exists), environment, exists)
  return [imageDefaults(sources, exists), ...sources]
}
