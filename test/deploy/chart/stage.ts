/**
 * The steps of the chart's tests reach pods by their names. So they run in a program of their own,
 * `main.ts`: in the hub of a private network, with a private hosts file.
 */
import { writeFileSync } from 'node:fs'
import { join } from 'node:path'

import { testSignal } from '../../harness/current-test.ts'
import { HostNetwork } from '../../harness/network.ts'
import { Child, temporaryFolder } from '../../harness/processes.ts'
import { requireNamespaces } from '../namespaces.ts'
import { installKubernetes } from './control-plane.ts'
import type { Setup, Step } from './main.ts'

/** Four nodes, and the Jobs of a restore, which begin while those stop. */
const HOST_COUNT = 8
const WITH_HOSTS = ['unshare', '--mount', 'sh', '-c', 'mount --bind "$0" /etc/hosts && exec "$@"']
/** The steps limit their own waits. */
const STEP_TIMEOUT_MS = 3_600_000

export class Stage {
  #network: HostNetwork | undefined
  #program: Child | undefined
  /** False while a step runs, and after one has failed: then the cluster's state is unknown. */
  #isSound = false

  /**
   * Plays those of the steps that the cluster has not seen yet, and returns the note of the last.
   * The first call, and the one after a failure, begin with an empty control plane.
   */
  async play(...steps: readonly Step[]): Promise<string> {
    if (!this.#isSound || this.#program === undefined) this.#program = await this.#startAfresh()
    const program = this.#program
    this.#isSound = false
    let note = ''
    for (const step of steps) {
      const answer = new RegExp(`^${step}: (.*)\n`, 'm')
      if (!answer.test(program.stdout)) program.write(`${step}\n`)
      await program.waitForOutput(answer, STEP_TIMEOUT_MS).catch(() => {
        throw new Error(`The step ${step} has failed:\n${program.stderr}`)
      })
      note = answer.exec(program.stdout)?.[1] ?? ''
    }
    this.#isSound = true
    return note
  }

  async stop(): Promise<void> {
    await this.#program?.stop()
    await this.#network?.close()
  }

  async #startAfresh(): Promise<Child> {
    await this.stop()
    await requireNamespaces()
    const programs = await installKubernetes()
    const hostsFile = join(temporaryFolder('hosts'), 'hosts')
    writeFileSync(hostsFile, '127.0.0.1 localhost\n')
    const network = (this.#network = await HostNetwork.create(HOST_COUNT))
    const places = Array.from({ length: HOST_COUNT }, (_, index) => network.placeOf(index + 1))
    const setup: Setup = { programs, places, hostsFile }
    const main = [process.execPath, join(import.meta.dirname, 'main.ts'), JSON.stringify(setup)]
    const [file = '', ...args] = [...network.clients, ...WITH_HOSTS, hostsFile, ...main]
    // A test that times out would kill the program, which then could not end its servers and pods.
    return testSignal.exit(() => new Child(file, args))
  }
}
