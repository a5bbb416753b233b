/** A loopback of its own for each page, so that its nodes can have the default ports. */
import { installFromDebian, required } from '../harness/install.ts'
import { Child } from '../harness/processes.ts'

const isRoot = process.getuid?.() === 0
/** Anybody may make a network namespace inside a user namespace, unless the system forbids those. */
const UNSHARE = isRoot ? ['--net'] : ['--net', '--user', '--map-root-user']
const ENTER = isRoot ? ['--net'] : ['--net', '--user', '--preserve-credentials']
const LOOPBACK_UP = 'PATH=$PATH:/usr/sbin:/sbin ip link set lo up'

export class PrivateNetwork {
  /** The namespace lasts as long as this process, which ends with its stdin. */
  readonly #holder: Child

  private constructor(holder: Child) {
    this.#holder = holder
  }

  /** Installs `ip` if it may. Throws with the words of `unshare` where this machine has no such networks. */
  static async create(): Promise<PrivateNetwork> {
    if (isRoot) await required(installFromDebian('ip', ['iproute2']))
    const script = `${LOOPBACK_UP} && echo opened && exec cat`
    const holder = new Child('unshare', [...UNSHARE, 'sh', '-c', script])
    await holder.waitForOutput(/^opened$/m, 120_000)
    return new PrivateNetwork(holder)
  }

  /** A command that runs another in this network. */
  get within(): readonly string[] {
    return ['nsenter', `--target=${this.#holder.pid}`, ...ENTER]
  }

  async close(): Promise<void> {
    await this.#holder.stop()
  }
}
