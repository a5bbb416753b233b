/** Gets a password. It never comes from an argument, which other users of the machine can see. */
import { readFileSync } from 'node:fs'
import { createInterface } from 'node:readline'
import { buffer } from 'node:stream/consumers'
import { decodeSecretText, InputError } from '#foundation/base/text-files'
import type { Entropy } from '#foundation/io'
import { generatePassword } from '#client/security'
import { note } from '../command-kit.ts'
import { UsageError } from '../failure.ts'
import { printErr } from '../output.ts'

export interface PasswordFlags {
  readonly passwordFile?: string
  readonly passwordStdin?: true
  readonly generate?: true
}

export async function readPassword(flags: PasswordFlags, entropy: Entropy): Promise<string> {
  if (flags.generate) return generatePassword(entropy)
  if (flags.passwordFile !== undefined) return fromBytes(readFileSync(flags.passwordFile))
  if (process.stdin.isTTY) return oneLine(await askTwice())
  if (flags.passwordStdin) return fromBytes(await buffer(process.stdin))
  throw new UsageError(
    'Cannot ask for a password without a terminal: use --password-file, --password-stdin or --generate',
  )
}

function fromBytes(bytes: Buffer): string {
  let text: string
  try {
    text = decodeSecretText(bytes)
  } catch (error) {
    throw new InputError(`Cannot read the password: ${(error as Error).message}`)
  }
  return oneLine(text)
}

/** Editors and here-documents leave blank lines after the password. Its own blanks belong to it. */
function oneLine(text: string): string {
  const [password = '', ...rest] = text.split(/[\r\n]/)
  if (password === '' || rest.some((line) => line.trim() !== ''))
    throw new UsageError('Cannot use the password: it must be one line, and not empty')
  if (password !== password.trim())
    note('the password begins or ends with a blank, which is a part of it')
  return password
}

async function askTwice(): Promise<string> {
  // Without an output, readline does not show what the user types.
  const terminal = createInterface({ input: process.stdin, terminal: true, historySize: 0 })
  const lines = terminal[Symbol.asyncIterator]()
  const ask = async (prompt: string): Promise<string> => {
    printErr(prompt)
    const line = await lines.next()
    printErr('\n')
    if (line.done) throw new UsageError('No password was entered')
    return line.value
  }
  try {
    const password = await ask('Password: ')
    if (password === (await ask('The same again: '))) return password
    throw new UsageError('Cannot use the password: the two entries differ')
  } finally {
    terminal.close()
  }
}
