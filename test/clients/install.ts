/**
 * What the clients need, fetched through the package managers' ordinary clients: kcat from Debian's packages,
 * confluent-kafka for Python as a wheel with librdkafka inside, franz-go through Go modules.
 */
import { readFileSync } from 'node:fs'
import { join } from 'node:path'

import { kafkaJars } from '../harness/apache.ts'
import {
  INSTALL_TIMEOUT_MS,
  installFromDebian,
  installFromNpm,
  type Installed,
} from '../harness/install.ts'
import { cachedFolder, folderOfRun } from '../harness/shared-folders.ts'
import { once } from '../harness/once.ts'
import { hasProgram, runOk } from '../harness/processes.ts'

/** kcat with librdkafka. */
export const installKcat = once(() => installFromDebian('kcat', ['kcat']))

/** Resolves with the folder `.bin` beside the package. */
export const installKafkajsRegistry = once(() =>
  installFromNpm(['@kafkajs/confluent-schema-registry@4.1.0']),
)

export const installConfluentKafka = once(() => installPython('confluent-kafka'))
export const installKafkaPython = once(() => installPython('kafka-python'))
export const installPythonSerializers = once(() => installPython('schema-registry'))

/** A client for Python in a virtual environment of its own. */
async function installPython(client: string): Promise<Installed> {
  if (!(await hasProgram('python3'))) return { missing: 'no python3 here' }
  const requirements = join(import.meta.dirname, client, 'requirements.txt')
  const folder = await cachedFolder(readFileSync(requirements, 'utf8').trim(), async (venv) => {
    await runOk('python3', ['-m', 'venv', venv], { timeoutMs: INSTALL_TIMEOUT_MS })
    const install = [
      '-m',
      'pip',
      'install',
      '-q',
      '--no-compile',
      '--only-binary=:all:',
      '-r',
      requirements,
    ]
    await runOk(join(venv, 'bin', 'python'), install, { timeoutMs: INSTALL_TIMEOUT_MS })
  })
  return { command: [join(folder, 'bin', 'python')] }
}

/** The Go program with franz-go's checks. */
export const installFranzGo = once(() => buildGo('franz-go'))
export const installFranzGoSerializers = once(() => buildGo('schema-registry/franz-go'))
/** No client: it judges whether a history is linearizable. */
export const installPorcupine = once(() => buildGo('../soak/porcupine'))

async function buildGo(module: string): Promise<Installed> {
  if (!(await hasProgram('go'))) return { missing: 'no go here' }
  const folder = await folderOfRun(module.replaceAll(/\W+/g, '-'), (into) =>
    runOk('go', ['build', '-mod=readonly', '-buildvcs=false', '-o', join(into, 'checks'), '.'], {
      cwd: join(import.meta.dirname, module),
      env: { CGO_ENABLED: '0' },
      timeoutMs: INSTALL_TIMEOUT_MS,
    }),
  )
  return { command: [join(folder, 'checks')] }
}

/** Apache Kafka's jars. */
export const installJava = once(async (): Promise<Installed> => {
  if (!(await hasProgram('mvn'))) return { missing: 'no mvn here' }
  await kafkaJars()
  return { command: ['java'] }
})
