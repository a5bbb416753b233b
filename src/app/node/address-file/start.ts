/** Starts a node on a real machine, and keeps its address file (`format.ts`). */
import { dirname } from 'node:path'
import manifest from '../../../../package.json' with { type: 'json' }
import {
  createPrivateFile,
  DiskError,
  fileIdOf,
  sleep,
  thisProcess,
  writeWholeFile,
} from '#foundation/io'
import type { Io } from '#foundation/io'
import { endpointOf } from '#kafka/metadata'
import { LogError } from '#storage/log'
import type { PropertySource } from '../config/server-properties.ts'
import type { RunningNode } from '../node-core.ts'
import { startNode } from '../start-node.ts'
import type { LockedNode, OnLocked, StartHooks } from '../start-node.ts'
import { allDirectories, storedIdentity } from '../storage/identity.ts'
import { checkDataPlace } from '../storage/misplaced-data.ts'
import { ADDRESS_FILE, ADDRESS_LOCK, describeOwner, readRunningNode } from './format.ts'
import type { Addresses, AddressFile, Ports, Sharing } from './format.ts'

const RETRY_MS = 5

interface Options extends Pick<StartHooks, 'onWaitingForPeers'> {
  readonly sharing?: Sharing | undefined
}

/** Like {@link startNode}. A LogError `LOCKED` names the process that has the directory. */
export async function startWithAddressFile(
  io: Io,
  sources: readonly PropertySource[],
  givenUp: Promise<unknown>,
  { sharing, ...hooks }: Options = {},
): Promise<RunningNode> {
  let writer: AddressWriter | undefined
  const onLocked: OnLocked = async (locked) => {
    const opened = (writer = new AddressWriter(io, locked, sharing))
    await opened.write(null, sharing?.ports ?? {})
    return () => opened.close()
  }
  const onChecked: StartHooks['onChecked'] = ({ disk, telemetry }, config) => {
    // First its refusals, which have better advice, as for the directory of `start --nodes`.
    storedIdentity(disk, config)
    for (const warning of checkDataPlace(disk, allDirectories(config), sources))
      telemetry.log('warn', 'node.data.misplaced', warning)
  }
  const starting = startNode(io, sources, givenUp, { ...hooks, onChecked, onLocked })
  const node = await starting.catch((error: unknown) => {
    throw withOwner(error)
  })
  await writer?.write(addressesOf(node), portsOf(node))
  return node
}

/** A node serves without the file too, so a failure is only a warning. */
class AddressWriter {
  readonly #io: Io
  readonly #dir: string
  readonly #node: LockedNode
  readonly #sharing: Sharing | undefined
  #written: AddressFile | null = null
  #unlock: (() => void) | null = null

  constructor(io: Io, node: LockedNode, sharing: Sharing | undefined) {
    this.#io = io
    this.#dir = node.config.logDirs[0] as string
    this.#node = node
    this.#sharing = sharing
  }

  async write(at: Addresses | null, ports: Ports): Promise<void> {
    const { disk } = this.#io
    const path = `${this.#dir}/${ADDRESS_FILE}`
    try {
      const file: AddressFile = {
        owner: thisProcess(),
        version: manifest.version,
        ...this.#node.identity,
        directory: fileIdOf(this.#dir),
        at,
        ports,
        settings: this.#sharing?.settings ?? null,
      }
      // On a full disk the bytes come from the log dir's reserve. Its one inode is for the node's start.
      if (this.#sharing) createPrivateFile(`${path}.part`)
      else disk.writeFile(`${path}.part`, Buffer.alloc(0))
      const content = Buffer.from(`${JSON.stringify(file)}\n`)
      await writeWholeFile(this.#node.logs.diskOf(this.#dir), `${path}.part`, content)
      await disk.renameAsync(`${path}.part`, path, 'file')
      this.#written = file
      this.#unlock ??= await this.#lock()
    } catch (error) {
      this.#warn(error)
      await this.close()
    }
  }

  /** A shared node leaves its ports in the file for the next one, but no hash of a setting. */
  async close(): Promise<void> {
    const isOurs = await this.#node.logs.holdsLockOf(this.#dir)
    this.#unlock?.()
    this.#unlock = null
    if (!isOurs) return
    const names = [ADDRESS_LOCK, `${ADDRESS_FILE}.part`, ...(this.#sharing ? [] : [ADDRESS_FILE])]
    try {
      for (const name of names) this.#io.disk.removeFile(`${this.#dir}/${name}`)
      if (!this.#sharing || this.#written === null) return
      // In place, which keeps the mode. Readers pass over a file that is not whole.
      const left: AddressFile = { ...this.#written, at: null, settings: { salt: '', byName: {} } }
      this.#io.disk.writeFile(
        `${this.#dir}/${ADDRESS_FILE}`,
        Buffer.from(`${JSON.stringify(left)}\n`),
      )
    } catch (error) {
      this.#warn(error)
    }
  }

  /** Only a reader can be in the way. If it is frozen, it keeps the old file, and we lock a new one. */
  async #lock(): Promise<() => void> {
    const { disk, clock } = this.#io
    const path = `${this.#dir}/${ADDRESS_LOCK}`
    for (;;) {
      try {
        return disk.lock(path)
      } catch (error) {
        if (!(error instanceof DiskError) || error.code !== 'LOCKED') throw error
      }
      disk.removeFile(path)
      await sleep(clock, RETRY_MS)
    }
  }

  #warn(error: unknown): void {
    if (!(error instanceof DiskError)) throw error
    const message = `Others cannot find this node by its directory: ${error.message}`
    this.#io.telemetry.log('warn', 'node.address.failed', message)
  }
}

/** Adds to an error LOCKED who has the directory: in words, and as the field `isThisProcess`. */
function withOwner(error: unknown): unknown {
  const isLocked = error instanceof LogError && error.code === 'LOCKED'
  if (!isLocked || !(error.cause instanceof DiskError)) return error
  const dir = dirname(error.cause.path)
  const running = readRunningNode(dir)
  if (running === null) return error
  const self = thisProcess()
  const isThisProcess = running.owner.pid === self.pid && running.owner.hostname === self.hostname
  const who = isThisProcess
    ? 'this process already does. Close that node first, or start both with shared: true'
    : `another process does (${describeOwner(running)})`
  const locked = new LogError('LOCKED', `Cannot use log dir ${dir}: ${who}`, error.cause)
  return Object.defineProperty(locked, 'isThisProcess', { value: isThisProcess })
}

/** A client must reach the advertised address anyway, and a certificate names that host. */
export function addressesOf(node: RunningNode): Addresses {
  const { nodeId, kafka, metadata, httpUrl, schemaRegistryUrl } = node
  const broker = metadata.image.cluster.broker(nodeId)
  const addresses = kafka
    .flatMap(({ name }) => (broker && endpointOf(broker, name)) ?? [])
    .slice(0, 1)
    .map(({ host, port }) => `${host.includes(':') ? `[${host}]` : host}:${port}`)
  return { addresses, httpUrl, schemaRegistryUrl }
}

export function portsOf({ kafka, http, schemaRegistryUrl }: RunningNode): Ports {
  const registryPort = schemaRegistryUrl?.split(':').at(-1)
  return {
    ...Object.fromEntries(kafka.map(({ name, port }) => [name, port])),
    ...(http && { 'http.listener': http.port }),
    ...(registryPort && { 'schema.registry.listener': Number(registryPort) }),
  }
}
