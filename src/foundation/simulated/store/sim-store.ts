/** An {@link ObjectStore} in memory, with faults that a seed decides or a test chooses. */
import { present, Prng } from '#foundation/base'
import { nextTurn, sleep, StoreCalls, ObjectStoreError } from '#foundation/io'
import type { ByteRange, Clock, ListCursor, ObjectPage, ObjectStore } from '#foundation/io'
import type { StoreCondition, StoreFault, StoreFaults, StoreRequest } from './store-faults.ts'

export interface SimStoreOptions {
  readonly seed?: number
  readonly faults?: StoreFaults
}

type StoreClock = Pick<Clock, 'after' | 'soon'>

const ACTIONS = { put: 'write', get: 'read', list: 'list', delete: 'delete' } as const

/** Without delays it sets no timer, so it also works with a clock that stands still. */
export class SimStore implements ObjectStore {
  readonly url = 'sim://store'
  /** May be replaced at any time, like `condition` and `intercept`. */
  faults: StoreFaults
  condition: StoreCondition = 'up'
  /** Sees each request before its effect. It may choose a fault, and hold the request by a promise. */
  intercept:
    | ((request: StoreRequest) => StoreFault | void | Promise<StoreFault | void>)
    | undefined = undefined
  /** The requests that arrived, and the bytes that were stored and read. */
  readonly counts = { requests: 0, put: 0, get: 0, list: 0, delete: 0, putBytes: 0, getBytes: 0 }
  readonly #clock: StoreClock
  readonly #prng: Prng
  readonly #objects = new Map<string, Buffer>()
  readonly #underMount = new Map<string, Buffer>()
  readonly #own: ObjectStore

  /** @param clock the store's own. In a World, take that of a process that never dies. */
  constructor(clock: StoreClock, options: SimStoreOptions = {}) {
    this.#clock = clock
    this.#prng = new Prng(options.seed ?? 1)
    this.faults = options.faults ?? {}
    this.#own = this.handle()
  }

  /**
   * Another way to the same objects, which is closed by itself. With the clock of a process, it
   * dies and freezes with that process, while requests that were sent still have their effect.
   */
  handle(clock?: StoreClock, sender = ''): ObjectStore {
    const calls = new StoreCalls(this.url)
    const call = <T>(operation: StoreRequest['operation'], key: string, effect: () => T) =>
      calls.run(ACTIONS[operation], key, async () => {
        if (clock !== undefined) await nextTurn(clock)
        try {
          return await this.#serve({ operation, key, sender }, effect)
        } finally {
          if (clock !== undefined) await nextTurn(clock)
        }
      })
    return {
      url: this.url,
      put: (key, parts) => {
        const bytes = Buffer.concat(parts)
        return call('put', key, () => this.#put(key, bytes))
      },
      get: (key, range) => call('get', key, () => this.#get(key, range)),
      list: (folder, cursor) => call('list', folder, () => this.#list(folder, cursor)),
      folders: () => call('list', '', () => this.#folders()),
      delete: (key) => call('delete', key, () => void this.#visible.delete(key)),
      close: () => calls.close(),
    }
  }

  put(key: string, parts: readonly Uint8Array[]): Promise<void> {
    return this.#own.put(key, parts)
  }

  get(key: string, range?: ByteRange): Promise<Buffer | null> {
    return this.#own.get(key, range)
  }

  list(folder: string, cursor?: ListCursor): Promise<ObjectPage> {
    return this.#own.list(folder, cursor)
  }

  folders(): Promise<string[]> {
    return this.#own.folders()
  }

  delete(key: string): Promise<void> {
    return this.#own.delete(key)
  }

  /** Other handles stay open. */
  close(): void {
    this.#own.close()
  }

  /** The keys that hold `text`, sorted. This and the following make no request, and meet no fault. */
  keys(text = ''): string[] {
    return [...this.#objects.keys()].filter((key) => key.includes(text)).sort()
  }

  /** A copy of the object, which must exist. */
  peek(key: string): Buffer {
    return Buffer.from(present(this.#objects.get(key), `the object ${key}`))
  }

  plant(key: string, bytes: Uint8Array): void {
    this.#objects.set(key, Buffer.from(bytes))
  }

  /** Flips one bit. A second call fixes it. */
  flip(key: string, position: number): void {
    const bytes = this.peek(key)
    bytes.writeUInt8(bytes.readUInt8(position) ^ 1, position)
    this.#objects.set(key, bytes)
  }

  drop(key: string): void {
    this.#objects.delete(key)
  }

  /** A new store with the objects of this moment. Cheap: the two share the bytes. */
  copy(clock = this.#clock, options: SimStoreOptions = {}): SimStore {
    const copy = new SimStore(clock, options)
    for (const [key, bytes] of this.#objects) copy.#objects.set(key, bytes)
    return copy
  }

  get #visible(): Map<string, Buffer> {
    return this.condition === 'unmounted' ? this.#underMount : this.#objects
  }

  async #serve<T>(request: StoreRequest, effect: () => T): Promise<T> {
    const { delayMsMax = 0, stallChance = 0, stallMsMax = 30_000 } = this.faults
    this.counts.requests += 1
    this.counts[request.operation] += 1
    await this.#delay(this.#prng.chance(stallChance) ? stallMsMax : delayMsMax)
    try {
      const fault = (await this.intercept?.(request)) ?? this.#drawFault()
      this.#admit(request)
      if (fault === undefined) return effect()
      if (fault === 'lost-answer') effect()
      if (fault === 'late-effect') {
        this.#clock.after(this.#prng.float() * stallMsMax, () => {
          if (this.condition === 'up') effect()
        })
      }
      throw new ObjectStoreError('UNAVAILABLE', `the store did not answer (${fault})`)
    } finally {
      await this.#delay(delayMsMax)
    }
  }

  async #delay(delayMsMax: number): Promise<void> {
    if (delayMsMax > 0) await sleep(this.#clock, this.#prng.float() * delayMsMax)
  }

  #drawFault(): StoreFault | undefined {
    const { failChance = 0, lostAnswerChance = 0, lateEffectChance = 0 } = this.faults
    if (this.#prng.chance(failChance)) return 'fail'
    if (this.#prng.chance(lostAnswerChance)) return 'lost-answer'
    return this.#prng.chance(lateEffectChance) ? 'late-effect' : undefined
  }

  #admit({ operation, key }: StoreRequest): void {
    const { condition } = this
    const isChange = operation === 'put' || operation === 'delete'
    if (condition === 'down') throw new ObjectStoreError('UNAVAILABLE', 'the store is down')
    if (condition === 'missing') throw new ObjectStoreError('NO_STORE', 'there is no such bucket')
    if (condition === 'denied' || (condition === 'read-only' && isChange)) {
      throw new ObjectStoreError('DENIED', 'access is denied')
    }
    if (condition === 'unmounted' && operation === 'put') {
      const [top = '', ...rest] = key.split('/')
      if (rest.length > 1 && !this.#folders().includes(top)) {
        throw new ObjectStoreError('NO_STORE', `there is no folder ${top}`)
      }
    }
  }

  #put(key: string, bytes: Buffer): void {
    this.counts.putBytes += bytes.length
    this.#visible.set(key, bytes)
  }

  #get(key: string, range: ByteRange | undefined): Buffer | null {
    const { position = 0, sizeBytes = Infinity } = range ?? {}
    const bytes = this.#visible.get(key)?.subarray(position, position + sizeBytes)
    this.counts.getBytes += bytes?.length ?? 0
    return bytes === undefined ? null : Buffer.from(bytes)
  }

  #list(folder: string, cursor: ListCursor | undefined): ObjectPage {
    const { pageSizeMax = 1000, shortPageChance = 0 } = this.faults
    const after = cursor === undefined ? '' : 'after' in cursor ? cursor.after : cursor.token
    const rest = [...this.#visible]
      .filter(([key]) => key > after && key.startsWith(folder) && !key.includes('/', folder.length))
      .sort(([a], [b]) => (a < b ? -1 : 1))
    const isShort = this.#prng.chance(shortPageChance)
    const size = isShort ? this.#prng.int(0, Math.min(rest.length, pageSizeMax - 1)) : pageSizeMax
    const objects = rest.slice(0, size).map(([key, bytes]) => ({ key, sizeBytes: bytes.length }))
    const isLast = objects.length === rest.length && !isShort
    return { objects, next: isLast ? null : { token: objects.at(-1)?.key ?? after } }
  }

  #folders(): string[] {
    const inFolders = [...this.#visible.keys()].filter((key) => key.includes('/'))
    return [...new Set(inFolders.map((key) => key.slice(0, key.indexOf('/'))))].sort()
  }
}
