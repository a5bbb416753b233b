/**
 * Each client library has one program, which runs any number of group members. It takes orders on
 * stdin, and ends when that closes:
 *
 *     join MEMBER KIND BOOTSTRAP GROUP TOPIC [KEY=VALUE...]
 *     leave MEMBER
 *
 * KIND is `consumer` (KIP-848) or `share` (KIP-932). A TOPIC that begins with `^` is a regular
 * expression. The keys are the library's own. Apart from them, a member has its library's
 * defaults, and starts at the earliest offset. The program prints `MEMBER EVENT ITEM...`: see {@link Report}.
 */
import { join } from 'node:path'

import { required, type Installed } from '../../harness/install.ts'
import { Child } from '../../harness/processes.ts'
import { installConfluentKafka, installFranzGo, installJava } from '../install.ts'
import { startJava } from '../java/start.ts'
import type { Report } from './history.ts'

export type Kind = 'consumer' | 'share'
export type Ability = Kind | 'regex' | 'static'

export interface Library {
  readonly name: string
  readonly abilities: readonly Ability[]
  readonly install: () => Promise<Installed>
  /** `program` is what `install` has found. */
  readonly launch: (program: string) => Child | Promise<Child>
}

const ALL: readonly Ability[] = ['consumer', 'share', 'regex', 'static']
const source = (path: string): string => join(import.meta.dirname, '..', path)

export const LIBRARIES: readonly Library[] = [
  {
    name: 'java',
    abilities: ALL,
    install: installJava,
    launch: () => startJava('Members'),
  },
  {
    name: 'confluent-kafka',
    abilities: ALL,
    install: installConfluentKafka,
    launch: (python) => new Child(python, [source('confluent-kafka/members.py')]),
  },
  {
    name: 'franz-go',
    // Its static members leave without their instance id, which Apache Kafka refuses too.
    abilities: ['consumer', 'share', 'regex'],
    install: installFranzGo,
    launch: (program) => new Child(program, ['--members']),
  },
  {
    name: '@platformatic/kafka',
    abilities: ['consumer'],
    install: () => Promise.resolve({ command: [process.execPath] }),
    launch: (node) => new Child(node, [source('platformatic/members.ts')]),
  },
]

export class MemberProgram {
  static readonly #started = new Map<Library, Promise<MemberProgram>>()
  readonly child: Child
  readonly #listeners = new Map<string, (report: Report) => void>()

  private constructor(child: Child) {
    this.child = child
    child.onLine((line) => {
      const [member = '', event = '', ...items] = line.trim().split(' ')
      this.#listeners.get(member)?.({ member, event, items })
    })
  }

  /** Starts the library's program at the first call. It ends with the test file. */
  static of(library: Library): Promise<MemberProgram> {
    const program =
      this.#started.get(library) ??
      required(library.install()).then(
        async ([file = '']) => new MemberProgram(await library.launch(file)),
      )
    this.#started.set(library, program)
    return program
  }

  /** `words` are those of the order, from KIND on. */
  join(member: string, words: readonly string[], listener: (report: Report) => void): void {
    this.#listeners.set(member, listener)
    this.child.write(`join ${member} ${words.join(' ')}\n`)
  }

  leave(member: string): void {
    this.child.write(`leave ${member}\n`)
  }
}
