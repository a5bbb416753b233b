/** Reads the file of `config set --file`. It may hold secrets, so no error quotes it. */
import { readFileSync } from 'node:fs'
import { buffer } from 'node:stream/consumers'
import { decodeProperties } from '#foundation/base/text-files'
import { LOGGERS } from '#foundation/io'
import { brokerConfig, topicConfig } from '#kafka/metadata'
import { parseProperties } from '#kafka/security'
import { UsageError } from '../../failure.ts'

/** @param path `-`: stdin; rejects with UsageError */
export async function readSettingsFile(path: string): Promise<Map<string, string>> {
  try {
    const bytes = path === '-' ? await buffer(process.stdin) : readFileSync(path)
    const settings = parseProperties(decodeProperties(bytes))
    // The rest of a torn JAAS entry or PEM key reads as a key, and brokers accept and show any key.
    const index = [...settings.keys()].findIndex((key) => !looksLikeKey(key))
    if (index === -1) return settings
    throw new Error(
      `entry ${index + 1} is no setting; a value that goes on in the next line needs a backslash at the line's end`,
    )
  } catch (error) {
    throw new UsageError(`Cannot use --file ${path}: ${(error as Error).message}`)
  }
}

function looksLikeKey(key: string): boolean {
  const isKnown = (brokerConfig(key) ?? topicConfig(key)) !== undefined
  return isKnown || LOGGERS.includes(key) || /^(?!user_)[\w-]+(\.[\w-]+)+$/.test(key)
}
