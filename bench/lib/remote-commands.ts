/** The other end of `Remote`. It imports little, because the memory of its process is measured. */
import { createInterface } from 'node:readline'

export type CommandsOf<Commands> = Record<keyof Commands, (...args: never[]) => Promise<unknown>>

/** Reads one command from each line of stdin, and answers with one line. */
export async function serveCommands<Commands extends CommandsOf<Commands>>(
  commands: Commands,
): Promise<void> {
  for await (const line of createInterface(process.stdin)) {
    const [name, ...args] = JSON.parse(line) as [keyof Commands, ...never[]]
    console.log(JSON.stringify({ result: await commands[name](...args) }))
  }
}
