/**
 * Implements `--client-config` of `highwater user`: writes a file with the connection settings and
 * the login of a SCRAM user, for Java, librdkafka or kafkajs clients.
 */
import { rmSync } from 'node:fs'
import { resolve } from 'node:path'
import type { ClusterClient } from '#client'
import {
  CA_FILE,
  clientSettings,
  findScramListener,
  groupHints,
  NO_SCRAM_LISTENER,
} from '#client/security'
import type { StoredPassword } from '#client/security'
import { note } from '../command-kit.ts'
import { NEW_SECRET, replaceFile, writeFile } from '../durable-files.ts'
import { UsageError } from '../failure.ts'

export const CLIENT_FORMATS = ['java', 'librdkafka', 'kafkajs'] as const

export interface ClientFileFlags {
  readonly clientConfig?: string
  readonly clientFormat?: (typeof CLIENT_FORMATS)[number]
}

/**
 * Writes the file before `store` sets the password, so that a file that cannot be written loses no
 * password. Removes it again if `store` fails. Without `--client-config`, it only runs `store`.
 */
export async function withClientFile(
  client: ClusterClient,
  { clientConfig: path, clientFormat: format = 'java' }: ClientFileFlags,
  login: Parameters<typeof clientSettings>[1],
  store: () => Promise<StoredPassword>,
): Promise<StoredPassword> {
  if (path === undefined) return store()
  if (
    format === 'librdkafka' &&
    [login.name, login.password].some((it) => /^\s|[\r\n]|\s$/.test(it))
  ) {
    throw new UsageError(
      `Cannot write ${path}: in librdkafka's format, a name or password must be one line without space at its ends`,
    )
  }
  const listener = await findScramListener(client)
  // librdkafka would look for a relative path in the client's working directory.
  const caPath = resolve(`${path}.${CA_FILE}`)
  const settings = clientSettings(listener, login, caPath)
  const files = new Map([[path, settings[format]]])
  if (format === 'librdkafka' && settings.ca !== null) files.set(caPath, settings.ca)
  const stored = await withNewFiles(files, store)
  if (stored.problem !== null) {
    const { mechanisms } = stored
    await replaceFile(path, clientSettings(listener, { ...login, mechanisms }, caPath)[format])
  }
  if (files.has(caPath)) note(`Wrote the CA certificates to ${caPath}`)
  if (format === 'kafkajs') for (const hint of groupHints(login.acls, 'groupId')) note(hint)
  const addCa =
    format === 'kafkajs' ? 'put its PEM text into ssl.ca in' : 'name its file at the end of'
  if (listener === 'none') note(NO_SCRAM_LISTENER)
  else if (listener === 'unknown')
    note(`Cannot find the address of a SCRAM listener: fill it in, in ${path}`)
  else if (listener.protocol === 'SASL_SSL' && listener.trusted === null)
    note(`If a private CA signed the brokers' certificates, ${addCa} ${path}`)
  return stored
}

/** Writes the texts to their paths, then runs `work`. After a failure, it removes what it wrote. */
async function withNewFiles<T>(files: Map<string, string>, work: () => Promise<T>): Promise<T> {
  const written: string[] = []
  try {
    for (const [path, text] of files) {
      await writeFile(path, text, NEW_SECRET)
      written.push(path)
    }
    return await work()
  } catch (error) {
    for (const path of written) rmSync(path)
    const { code, path } = error as NodeJS.ErrnoException
    if (code !== 'EEXIST') throw error
    throw new UsageError(
      `Cannot write ${path}: it exists, and may hold a password. Name a new file`,
    )
  }
}
