/** `--client-config`: a file with the settings of a user's clients. */
import { rmSync, writeFileSync } from 'node:fs'
import type { ClusterClient } from '../../client/index.ts'
import {
  clientSettings,
  findScramListener,
  NO_SCRAM_LISTENER,
} from '../../client/security/index.ts'
import type { StoredPassword } from '../../client/security/index.ts'
import { note } from '../command-kit.ts'
import { UsageError } from '../failure.ts'

/**
 * Writes the file before `store` sets the password, so that a file that cannot be written loses no
 * password. Removes it again if `store` fails.
 *
 * @param path undefined: only runs `store`
 */
export async function withClientFile(
  client: ClusterClient,
  path: string | undefined,
  login: Parameters<typeof clientSettings>[1],
  store: () => Promise<StoredPassword>,
): Promise<StoredPassword> {
  if (path === undefined) return store()
  const listener = await findScramListener(client)
  try {
    writeFileSync(path, clientSettings(listener, login).java, { flag: 'wx', mode: 0o600 })
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code !== 'EEXIST') throw error
    throw new UsageError(
      `Cannot write ${path}: it exists, and may hold a password. Name a new file`,
    )
  }
  const stored = await store().catch((error: unknown) => {
    rmSync(path)
    throw error
  })
  if (stored.problem !== null)
    writeFileSync(path, clientSettings(listener, { ...login, mechanisms: stored.mechanisms }).java)
  if (listener === 'none') note(NO_SCRAM_LISTENER)
  else if (listener === 'unknown')
    note(`Cannot find the address of a SCRAM listener: fill it in, in ${path}`)
  else if (listener.protocol === 'SASL_SSL' && listener.trusted === null)
    note(`If a private CA signed the brokers' certificates, name its file at the end of ${path}`)
  return stored
}
