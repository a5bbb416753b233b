/**
 * Runs the services of a compose file as a container engine would: the image's files as a read-only
 * root, process 1, a user without capabilities, and a network namespace and a name for each service.
 */
import { chmodSync, existsSync, mkdirSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'

import { installFromCondaForge, installFromDebian, required } from '../../harness/install.ts'
import { HostNetwork } from '../../harness/network.ts'
import { Child, run, runOk, temporaryFolder } from '../../harness/processes.ts'
import type { ChildOptions, Finished } from '../../harness/processes.ts'
import { eventually } from '../../harness/eventually.ts'
import { requireNamespaces } from '../namespaces.ts'
import { buildImage } from './build.ts'
import type { Image } from './build.ts'

/** The keys of `docker-compose config --format json` that are acted on. */
export interface Service {
  readonly hostname?: string
  readonly user?: string
  readonly read_only?: boolean
  readonly entrypoint?: readonly string[] | null
  readonly command?: readonly string[] | null
  /** Null: the variable is not set. */
  readonly environment?: Readonly<Record<string, string | null>>
  readonly healthcheck?: { readonly test: readonly string[] }
  readonly volumes?: ReadonlyArray<{ type: 'bind' | 'volume'; source: string; target: string }>
}

export type Services = Readonly<Record<string, Service>>

export interface Engine {
  readonly image: Image
  /**
   * The services of a compose file. Throws if `docker-compose` does not accept it.
   *
   * @param variables the lines of its `.env`
   */
  read(file: string, variables?: readonly string[]): Promise<Services>
}

const DEBIAN_PACKAGES = {
  buildah: 'buildah',
  kcat: 'kcat',
  nc: 'netcat-openbsd',
}
const PATIENCE_MS = 180_000

/** Installs the tools that build and run an image. */
export async function installEngine(): Promise<void> {
  await requireNamespaces()
  for (const [program, name] of Object.entries(DEBIAN_PACKAGES)) {
    await required(installFromDebian(program, [name]))
  }
}

/** Installs the tools, and builds Highwater's image. */
export async function prepareEngine(): Promise<Engine> {
  await installEngine()
  const [compose = ''] = await required(installFromCondaForge('docker-compose', ['docker-compose']))
  const read = async (file: string, variables: readonly string[] = []): Promise<Services> => {
    const envFile = join(temporaryFolder('compose'), '.env')
    writeFileSync(envFile, variables.join('\n'))
    const files = ['--file', file, '--env-file', envFile]
    const { stdout } = await runOk(compose, [...files, 'config', '--format', 'json'])
    return (JSON.parse(stdout.replaceAll('$$', '$')) as { services: Services }).services
  }
  return { image: await buildImage(), read }
}

/** The containers of one compose file. */
export class Project {
  readonly #image: Image
  #services: Services
  readonly #network: HostNetwork
  readonly #folder = temporaryFolder('project')
  readonly #running = new Map<string, Child>()

  private constructor(image: Image, services: Services, network: HostNetwork) {
    this.#image = image
    this.#services = services
    this.#network = network
    const hosts = Object.entries(services).map(
      ([name, { hostname = '' }]) => `${this.#placeOf(name).host} ${hostname} ${name}\n`,
    )
    writeFileSync(join(this.#folder, 'hosts'), `127.0.0.1 localhost\n${hosts.join('')}`)
  }

  /** Calls `body`, and then ends the containers that still run. */
  static async use(
    image: Image,
    services: Services,
    body: (project: Project) => Promise<void>,
  ): Promise<void> {
    const network = await HostNetwork.create(Object.keys(services).length)
    const project = new Project(image, services, network)
    try {
      await body(project)
    } finally {
      await Promise.all([...project.#running.values()].map((child) => child.stop(0)))
      await network.close()
    }
  }

  /** For containers that start from now on, as after a change of the compose file. */
  change(services: Services): void {
    this.#services = { ...this.#services, ...services }
  }

  async start(name: string): Promise<void> {
    this.#running.set(name, new Child('ip', await this.#container(name, this.#commandOf(name))))
  }

  /** Runs a service that ends by itself, as `docker compose run` does. */
  async run(name: string, command?: readonly string[]): Promise<Finished> {
    return this.exec(name, this.#commandOf(name, command))
  }

  /** Like `docker exec`, but in a process namespace of its own. */
  async exec(name: string, command: readonly string[], options?: ChildOptions): Promise<Finished> {
    return run('ip', await this.#container(name, command), options)
  }

  /** Runs the service's health check, or else the image's. */
  checkHealth(name: string): Promise<Finished> {
    const test = this.#service(name).healthcheck?.test ?? this.#image.config.Healthcheck.Test
    const [kind, ...command] = test
    return this.exec(name, kind === 'CMD-SHELL' ? ['/bin/sh', '-c', ...command] : command)
  }

  async whenReady(name: string): Promise<void> {
    await this.waitForOutput(name, /Highwater is ready/)
  }

  async waitForOutput(name: string, pattern: RegExp): Promise<void> {
    await this.#started(name).waitForOutput(pattern, PATIENCE_MS)
  }

  async whenHealthy(name: string): Promise<void> {
    // Each health check starts a process or two, so they wait for the node.
    await this.whenReady(name)
    const check = async (): Promise<true> => {
      const { code, stdout, stderr } = await this.checkHealth(name)
      if (code === 0) return true
      throw new Error(`${stdout}${stderr}\n${name}: ${this.#started(name).lastWords()}`)
    }
    await eventually(`${name} to be healthy`, check, PATIENCE_MS)
  }

  /** Sends SIGTERM to the container's process 1 alone, and returns its exit code. */
  async stop(name: string): Promise<number | null> {
    const child = this.#started(name)
    const { stdout } = await runOk('ps', ['-o', 'pid=', '--ppid', String(child.pid)])
    process.kill(Number.parseInt(stdout), 'SIGTERM')
    return (await child.ended).code
  }

  /** Runs a program of this machine that has the service's ports on localhost, as if they were published. */
  onHost(name: string, command: readonly string[], options?: ChildOptions): Promise<Finished> {
    return runOk('ip', [...this.#enter(name), ...command], options)
  }

  /** Runs a program of this machine on the services' network, and gives it the address of one. */
  fromOutside(name: string, command: (host: string) => readonly string[]): Promise<Finished> {
    return runOk('ip', [...this.#network.clients.slice(1), ...command(this.#placeOf(name).host)])
  }

  /** Where a named volume lies on this machine. */
  volume(source: string): string {
    return join(this.#folder, `volume-${source.replaceAll('/', '-')}`)
  }

  #started(name: string): Child {
    const child = this.#running.get(name)
    if (child === undefined) throw new Error(`The service ${name} was not started`)
    return child
  }

  #service(name: string): Service {
    const service = this.#services[name]
    if (service === undefined) throw new Error(`There is no service ${name}`)
    return service
  }

  #placeOf(name: string): ReturnType<HostNetwork['placeOf']> {
    return this.#network.placeOf(Object.keys(this.#services).indexOf(name) + 1)
  }

  /** The arguments of `ip` that enter the service's network namespace. */
  #enter(name: string): readonly string[] {
    return this.#placeOf(name).within?.slice(1) ?? []
  }

  #commandOf(name: string, command = this.#service(name).command): string[] {
    const { entrypoint } = this.#service(name)
    if (entrypoint) return [...entrypoint, ...(command ?? [])]
    return [...(this.#image.config.Entrypoint ?? []), ...(command ?? this.#image.config.Cmd)]
  }

  /** The arguments of `ip` that run `command` in the service's container. */
  async #container(name: string, command: readonly string[]): Promise<string[]> {
    const { root, config } = this.#image
    const { hostname = name, user = config.User, environment = {} } = this.#service(name)
    const [uid, gid = '0'] = user.split(':')
    const own = Object.entries(environment).filter(([, value]) => value !== null)
    const variables = [...config.Env, ...own.map((it) => it.join('='))]
    return [
      this.#enter(name),
      ['bwrap', '--ro-bind', root, '/', '--dev', '/dev', '--proc', '/proc', '--chdir', '/'],
      ['--unshare-pid', '--as-pid-1', '--unshare-uts', '--hostname', hostname, '--clearenv'],
      ['--ro-bind', join(this.#folder, 'hosts'), '/etc/hosts', ...(await this.#mounts(name))],
      ['/usr/bin/setpriv', `--reuid=${uid}`, `--regid=${gid}`, '--clear-groups', '--inh-caps=-all'],
      ['/usr/bin/env', 'HOME=/', ...variables, ...command],
    ].flat()
  }

  /** Without `read_only` a container gets a writable /tmp, which is all that these services need. */
  async #mounts(name: string): Promise<string[]> {
    const { volumes = [], read_only: isReadOnly } = this.#service(name)
    const anonymous = [...Object.keys(this.#image.config.Volumes), ...(isReadOnly ? [] : ['/tmp'])]
      .filter((target) => !volumes.some((volume) => volume.target === target))
      .map((target) => ({ type: 'volume', source: `${name}${target}`, target }))
    const mounts: string[] = []
    for (const { type, source, target } of [...anonymous, ...volumes]) {
      if (type === 'bind') mounts.push('--ro-bind', source, target)
      else mounts.push('--bind', await this.#filledVolume(source, target), target)
    }
    return mounts
  }

  /** A new volume is a copy of the folder that it covers, with its owner and mode. */
  async #filledVolume(source: string, target: string): Promise<string> {
    const [folder, covered] = [this.volume(source), join(this.#image.root, target)]
    if (existsSync(folder)) return folder
    mkdirSync(folder)
    chmodSync(folder, 0o755)
    if (existsSync(covered)) await runOk('cp', ['-a', `${covered}/.`, folder])
    return folder
  }
}
