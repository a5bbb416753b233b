/**
 * A real S3 server: SeaweedFS on loopback, with one bucket. Clients reach it through a gate, which
 * counts their requests and can make the store vanish in an instant.
 */
import { randomBytes } from 'node:crypto'
import { once } from 'node:events'
import { readdirSync, rmSync, writeFileSync } from 'node:fs'
import { createServer, request as forward } from 'node:http'
import { join } from 'node:path'
import { AwsClient } from 'aws4fetch'

import type { ObjectStore, S3Settings, StoreSettings } from '#foundation/io'
import { openObjectStore } from '../../src/foundation/io/node/store/open-store.ts'
import { eventually } from './eventually.ts'
import { installFromCondaForge, required } from './install.ts'
import { Child, freePorts, onEnd, temporaryFolder } from './processes.ts'

/** `writer` has the permissions that archiving needs, and `reader` those of a restore. */
export type KeyName = 'writer' | 'reader' | 'admin'

const ACTIONS: Record<KeyName, string[]> = {
  writer: ['Read', 'Write', 'List'],
  reader: ['Read', 'List'],
  admin: ['Admin', 'Read', 'Write', 'List'],
}
const BUCKET = 'backups'
const HOST = '127.0.0.1'
const PORT_FLAGS = ['s3', 'master', 'volume', 'filer'].flatMap((part) => [
  `-${part}.port`,
  `-${part}.port.grpc`,
])

export const installS3 = () => installFromCondaForge('weed', ['seaweedfs=4.18'])

/** Installs the server if it is missing, and starts one. The caller stops it. */
export async function startS3(): Promise<S3Server> {
  const [program = ''] = await required(installS3())
  return S3Server.start(program)
}

export class S3Server {
  readonly endpoint: string
  /** Of all keys. It is random, so that a test can search for it. */
  readonly secret = randomBytes(12).toString('hex')
  /** Since the start, such as `PUT /backups/a/b`. */
  readonly requests: string[] = []
  /**
   * Whether the writer's key is revoked. SeaweedFS never forgets a key of its file, so the gate
   * replaces it with one that the server does not know.
   */
  isRevoked = false
  readonly #folder = temporaryFolder('s3')
  readonly #ports: readonly number[]
  readonly #gatePort: number
  readonly #child: Child
  readonly #gate = createServer((request, response) => {
    const { method, url: path, headers } = request
    this.requests.push(`${method} ${path}`)
    if (this.isRevoked) {
      headers.authorization = headers.authorization?.replace('key-of-writer', 'unknown')
    }
    const onward = forward(
      { host: HOST, port: this.#ports[0], method, path, headers },
      (answer) => {
        answer.on('error', () => response.destroy())
        answer.pipe(response.writeHead(answer.statusCode ?? 502, answer.headers))
      },
    )
    onward.on('error', () => response.destroy())
    response.on('close', () => response.writableFinished || onward.destroy())
    request.pipe(onward)
  })

  private constructor(program: string, [gatePort = 0, ...ports]: readonly number[]) {
    this.endpoint = `http://${HOST}:${gatePort}`
    this.#gatePort = gatePort
    this.#ports = ports
    this.#writeKeys()
    const args = [
      ['server', '-dir=.', `-ip=${HOST}`, `-ip.bind=${HOST}`, '-master.telemetry=false'],
      // Alone, the master need not wait for an election.
      ['-master.peers=none'],
      ['-s3', '-s3.config=keys.json', '-s3.port.iceberg=0'],
      ['-master.volumeSizeLimitMB=1024', '-volume.max=100', '-volume.preStopSeconds=0'],
      PORT_FLAGS.map((flag, index) => `${flag}=${ports[index]}`),
    ].flat()
    const env = {
      AWS_EC2_METADATA_DISABLED: 'true',
      // It would take a key in the environment for an administrator's.
      AWS_ACCESS_KEY_ID: undefined,
    }
    this.#child = new Child(program, args, { cwd: this.#folder, env })
    onEnd(() => this.#removeSockets())
  }

  /** Resolves when the bucket takes objects. */
  static async start(program: string): Promise<S3Server> {
    const server = new S3Server(program, await freePorts(1 + PORT_FLAGS.length))
    await server.comeBack()
    const admin = new AwsClient({ ...server.#keyOf('admin'), service: 's3', retries: 0 })
    const put = (path: string) => admin.fetch(`${server.endpoint}/${path}`, { method: 'PUT' })
    const store = await server.open('ready')
    try {
      await eventually('the bucket', async () => (await put(BUCKET)).ok || undefined, 120_000)
      await eventually(
        'a write',
        () => store.put('a', [randomBytes(300_000)]).then(() => true),
        120_000,
      )
    } catch (cause) {
      throw new Error(`start SeaweedFS: ${server.#child.lastWords()}`, { cause })
    } finally {
      store.close()
    }
    return server
  }

  get pid(): number {
    return this.#child.pid
  }

  /** Passes the gate by, whose work would count in a benchmark. */
  get directEndpoint(): string {
    return `http://${HOST}:${this.#ports[0]}`
  }

  store(prefix: string, key: KeyName = 'writer'): StoreSettings & { readonly s3: S3Settings } {
    return { url: `s3://${BUCKET}/${prefix}`, s3: { endpoint: this.endpoint, ...this.#keyOf(key) } }
  }

  open(prefix: string, key?: KeyName): Promise<ObjectStore> {
    return openObjectStore(this.store(prefix, key))
  }

  /** For a node that archives under `prefix`, or a command that reads from there. */
  settings(prefix: string, key: KeyName = 'writer'): Record<string, string> {
    return {
      'backup.url': this.store(prefix).url,
      'backup.s3.endpoint': this.endpoint,
      'backup.s3.access.key.id': this.#keyOf(key).accessKeyId,
      'backup.s3.secret.access.key': this.secret,
    }
  }

  /** Cuts all connections, also in the middle of a request, and refuses new ones. */
  goAway(): void {
    this.#gate.close().closeAllConnections()
  }

  async comeBack(): Promise<void> {
    if (!this.#gate.listening) await once(this.#gate.listen(this.#gatePort, HOST), 'listening')
  }

  /** For good. SeaweedFS would take many seconds to end by itself. */
  async stop(): Promise<void> {
    this.goAway()
    this.#child.kill('SIGKILL')
    await this.#child.ended
    this.#removeSockets()
  }

  /** A killed server leaves its Unix sockets behind, each named after one of its ports. */
  #removeSockets(): void {
    for (const name of readdirSync('/tmp')) {
      const port = Number(/^seaweedfs-.*-(\d+)\.sock$/.exec(name)?.[1])
      if (this.#ports.includes(port)) rmSync(join('/tmp', name), { force: true })
    }
  }

  #keyOf(key: KeyName): { accessKeyId: string; secretAccessKey: string } {
    return { accessKeyId: `key-of-${key}`, secretAccessKey: this.secret }
  }

  #writeKeys(): void {
    const identities = Object.entries(ACTIONS).map(([name, actions]) => {
      const accessKey = `key-of-${name}`
      return { name, credentials: [{ accessKey, secretKey: this.secret }], actions }
    })
    writeFileSync(join(this.#folder, 'keys.json'), JSON.stringify({ identities }))
  }
}
