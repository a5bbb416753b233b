/** A node with ACLs in this process, and the `highwater` command as each of its users runs it. */
import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import type { Settings } from './broker.ts'
import { highwater } from './cli.ts'
import { startInProcess } from './in-process-node.ts'
import { freePorts, temporaryFolder } from './processes.ts'
import type { Finished } from './processes.ts'

const PLAIN = 'org.apache.kafka.common.security.plain.PlainLoginModule required'

/** Runs a command. A text is split at its blanks. */
export type Commands = (line: string | readonly string[], stdin?: string) => Promise<Finished>

export interface Teams {
  /** A super user. */
  readonly admin: Commands
  /** A user without permissions. */
  readonly alice: Commands
  stop(): Promise<void>
}

/** @param saslPort for settings that name listeners of their own */
export async function startTeams(settings: Settings = {}, saslPort?: number): Promise<Teams> {
  const port = saslPort ?? (await freePorts(1))[0]
  const node = await startInProcess({
    listeners: `SASL_PLAINTEXT://127.0.0.1:${port}`,
    'inter.broker.listener.name': 'SASL_PLAINTEXT',
    'sasl.enabled.mechanisms': 'PLAIN',
    'sasl.mechanism.inter.broker.protocol': 'PLAIN',
    'listener.name.sasl_plaintext.plain.sasl.jaas.config': `${PLAIN} username="admin" password="admin" user_admin="admin" user_alice="alice";`,
    'authorizer.class.name': 'org.apache.kafka.metadata.authorizer.StandardAuthorizer',
    'super.users': 'User:admin',
    'group.initial.rebalance.delay.ms': '0',
    'offsets.topic.num.partitions': '1',
    ...settings,
  })
  const as = (user: string): Commands => {
    const file = join(temporaryFolder('user'), 'client.properties')
    const login = `sasl.jaas.config=${PLAIN} username="${user}" password="${user}";`
    writeFileSync(file, `security.protocol=SASL_PLAINTEXT\nsasl.mechanism=PLAIN\n${login}\n`)
    const env = {
      HIGHWATER_BOOTSTRAP: `127.0.0.1:${port}`,
      HIGHWATER_COMMAND_CONFIG: file,
    }
    return (line, stdin = '') => {
      const args = typeof line === 'string' ? line.split(' ') : line
      return highwater(args, { stdin, env })
    }
  }
  return { admin: as('admin'), alice: as('alice'), stop: () => node.stop() }
}
