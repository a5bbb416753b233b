/** The consume-transform-produce program that each client library implements. */
import type { Child } from '../../harness/processes.ts'

export interface ProcessorOptions {
  readonly bootstrap: string
  readonly transactionalId: string
  readonly timeoutMs: number
  /** A topic with one partition. The consumer group has the same name. */
  readonly input: string
  /** A topic with two partitions. */
  readonly output: string
}

export interface Processor {
  /**
   * Reads two records from the group's committed offset. In a new transaction, which stays open,
   * writes `TAG-VALUE` to one output partition each, and adds the group's next offset.
   */
  transform(tag: string): Promise<void>
  commit(): Promise<void>
  abort(): Promise<void>
  /** Returns the first values of the output, read with read_committed. */
  read(count: number): Promise<string[]>
  close(): Promise<void>
}

/** Resolves when the producer has its id, and so has fenced its predecessor. */
export type StartProcessor = (options: ProcessorOptions) => Promise<Processor>

const ANSWER_TIMEOUT_MS = 180_000

/**
 * Drives a processor in another language. It gets the options as arguments and one call per line on
 * stdin, such as `read 4`. After its start and each call it prints `ok VALUE...` or `error MESSAGE`.
 */
export function externalProcessor(
  launch: (args: readonly string[]) => Child | Promise<Child>,
): StartProcessor {
  return async ({ bootstrap, transactionalId, timeoutMs, input, output }) => {
    const child = await launch([bootstrap, transactionalId, String(timeoutMs), input, output])
    let answered = 0
    const answer = async (): Promise<string[]> => {
      answered += 1
      await child.waitForOutput(new RegExp(`^((ok|error).*\\n){${answered}}`), ANSWER_TIMEOUT_MS)
      const [outcome, ...words] = (child.stdout.split('\n')[answered - 1] ?? '').split(' ')
      if (outcome !== 'ok') throw new Error(words.join(' '))
      return words
    }
    const call = (line: string): Promise<string[]> => {
      child.write(`${line}\n`)
      return answer()
    }
    await answer()
    return {
      transform: async (tag) => {
        await call(`transform ${tag}`)
      },
      commit: async () => {
        await call('commit')
      },
      abort: async () => {
        await call('abort')
      },
      read: (count) => call(`read ${count}`),
      async close() {
        child.endStdin()
        await child.ended
      },
    }
  }
}
