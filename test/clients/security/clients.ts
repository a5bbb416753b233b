/** How to install and start each client of the security checks. */
import { Child } from '../../harness/processes.ts'
import {
  installConfluentKafka,
  installFranzGo,
  installJava,
  installKafkaPython,
  installKcat,
} from '../install.ts'
import type { Installed } from '../../harness/install.ts'
import { startJava } from '../java/start.ts'
import { securedKafkajs } from '../kafkajs/secured.ts'
import { externalClient, type SecuredClient } from './client.ts'
import { securedKcat } from './kcat.ts'
import type { Method } from './logins.ts'

export interface ClientKind {
  readonly name: string
  /** A long run tries all mechanisms. */
  readonly saslInCi: Method
  readonly install: () => Promise<Installed>
  /** `program` is what `install` has found. */
  readonly start: (program: string) => SecuredClient | Promise<SecuredClient>
}

const fromNpm = (): Promise<Installed> => Promise.resolve({ command: [] })
const runWith = (argument: string) => (program: string) =>
  externalClient(new Child(program, [argument]))

export const clientKinds: readonly ClientKind[] = [
  { name: 'kcat', saslInCi: 'PLAIN', install: installKcatWithOidc, start: securedKcat },
  {
    name: 'confluent-kafka',
    saslInCi: 'OAUTHBEARER',
    install: installConfluentKafka,
    start: runWith('test/clients/confluent-kafka/secured.py'),
  },
  {
    name: 'kafka-python',
    saslInCi: 'PLAIN',
    install: installKafkaPython,
    start: runWith('test/clients/kafka-python/secured.py'),
  },
  {
    name: 'franz-go',
    saslInCi: 'SCRAM-SHA-256',
    install: installFranzGo,
    start: runWith('--secured'),
  },
  { name: 'kafkajs', saslInCi: 'SCRAM-SHA-512', install: fromNpm, start: securedKafkajs },
  {
    name: '@platformatic/kafka',
    saslInCi: 'OAUTHBEARER',
    install: fromNpm,
    start: async () => (await import('../platformatic/secured.ts')).securedPlatformatic(),
  },
  {
    name: 'java',
    saslInCi: 'SCRAM-SHA-512',
    install: installJava,
    start: async () => externalClient(await startJava('Secured')),
  },
]

async function installKcatWithOidc(): Promise<Installed> {
  const kcat = await installKcat()
  return kcat.missing === undefined ? installConfluentKafka() : kcat
}
