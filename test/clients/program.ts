/**
 * Clients in other languages: each has a program with its checks. One call does one thing, and the
 * exit code tells whether it has worked.
 *
 *     --list                                                            prints the names of the checks
 *     --bootstrap HOST:PORT --corpus FILE --check NAME                  runs one of them
 *     --bootstrap HOST:PORT --corpus FILE --write TOPIC --codec CODEC   writes the corpus
 *     --bootstrap HOST:PORT --corpus FILE --read TOPIC                  wants to find exactly the corpus
 */
import { test } from 'vitest'

import { required, type Installed } from '../harness/install.ts'
import { Child, runOk, type Finished } from '../harness/processes.ts'
import { fullCorpus, type Corpus } from './corpus.ts'
import { installConfluentKafka, installFranzGo } from './install.ts'
import { externalProcessor } from './transactions/processor.ts'
import { transactionTests } from './transactions/tests.ts'

export interface Program {
  readonly client: string
  readonly install: () => Promise<Installed>
  /** The first arguments for its checks. */
  readonly checks: readonly string[]
  /** The first arguments for its consume-transform-produce program. */
  readonly processor: readonly string[]
}

export const confluentKafka: Program = {
  client: 'confluent-kafka',
  install: installConfluentKafka,
  checks: ['test/clients/confluent-kafka/checks.py'],
  processor: ['test/clients/confluent-kafka/processor.py'],
}

export const franzGo: Program = {
  client: 'franz-go',
  install: installFranzGo,
  checks: [],
  processor: ['--processor'],
}

/** Adds a test for each check that the program lists, and those of transactions. */
export async function programTests(program: Program, bootstrap: string): Promise<void> {
  const [file = ''] = await required(program.install())
  const { stdout } = await runOk(file, [...program.checks, '--list'])
  for (const name of stdout.trim().split('\n')) {
    test.concurrent(`${program.client}: ${name}`, () =>
      call(program, bootstrap, fullCorpus, ['--check', name]))
  }
  const start = externalProcessor((args) => new Child(file, [...program.processor, ...args]))
  transactionTests(bootstrap, program.client, start)
}

export async function call(
  program: Program,
  bootstrap: string,
  corpus: Corpus,
  args: readonly string[],
): Promise<Finished> {
  const [file = ''] = await required(program.install())
  return runOk(file, [
    ...program.checks,
    '--bootstrap',
    bootstrap,
    '--corpus',
    corpus.file,
    ...args,
  ])
}
