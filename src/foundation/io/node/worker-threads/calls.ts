/** Remote procedure calls over a message port: each side calls the functions of the other. */
import type { MessagePort } from 'node:worker_threads'

/** The other side's functions. Arguments and results are cloned, and a `MessagePort` is transferred. */
export interface Remote<Theirs> {
  /** Each call waits for the result. It rejects with the message of an error, or once the thread has ended. */
  readonly peer: Theirs
  /** Each call returns at once, and gets no response. An error is uncaught on the other side. */
  readonly notify: Theirs
}

/** As in JSON-RPC, a request without an id is a notification. */
type Request = { readonly id: number | null; readonly name: string; readonly args: unknown[] }
type Response =
  | { readonly id: number; readonly value: unknown }
  | { readonly id: number; readonly error: string }

type Functions = Record<string, (...args: unknown[]) => unknown>

export class Calls<Theirs> implements Remote<Theirs> {
  readonly peer = proxyFor((name, args) => this.#call(name, args)) as Theirs
  readonly notify = proxyFor((name, args) => this.#request({ id: null, name, args })) as Theirs
  readonly #port: MessagePort
  readonly #ours: () => object
  readonly #waiting = new Map<number, PromiseWithResolvers<unknown>>()
  #nextId = 0
  #failure: Error | null = null

  constructor(port: MessagePort, ours: () => object) {
    this.#port = port
    this.#ours = ours
    port.on('message', (message: Request | Response) => this.#receive(message))
  }

  /** Handles what the other side sent before it ended, and then rejects all open and later calls. */
  close(reason: Error): void {
    const { receiveMessageOnPort } = process.getBuiltinModule('node:worker_threads')
    try {
      for (let last; (last = receiveMessageOnPort(this.#port)) !== undefined;) {
        this.#receive(last.message as Request | Response)
      }
    } finally {
      this.#port.close()
      this.#failure = new Error(`The worker thread did not answer: ${reason.message}`)
      for (const waiting of this.#waiting.values()) waiting.reject(this.#failure)
      this.#waiting.clear()
    }
  }

  async #call(name: string, args: unknown[]): Promise<unknown> {
    if (this.#failure !== null) throw this.#failure
    const id = this.#nextId++
    this.#request({ id, name, args })
    const result = Promise.withResolvers<unknown>()
    this.#waiting.set(id, result)
    return result.promise
  }

  #request(request: Request): void {
    const { MessagePort } = process.getBuiltinModule('node:worker_threads')
    const ports = request.args.filter((it) => it instanceof MessagePort)
    this.#port.postMessage(request, ports)
  }

  #receive(message: Request | Response): void {
    if ('name' in message) {
      const run = (): unknown => (this.#ours() as Functions)[message.name]?.(...message.args)
      if (message.id === null) run()
      else void this.#respond(message.id, run)
      return
    }
    const waiting = this.#waiting.get(message.id)
    this.#waiting.delete(message.id)
    if ('error' in message) waiting?.reject(new Error(message.error))
    else waiting?.resolve(message.value)
  }

  async #respond(id: number, run: () => unknown): Promise<void> {
    try {
      this.#port.postMessage({ id, value: await run() } satisfies Response, [])
    } catch (caught) {
      const error = caught instanceof Error ? caught.message : String(caught)
      this.#port.postMessage({ id, error } satisfies Response, [])
    }
  }
}

function proxyFor(call: (name: string, args: unknown[]) => unknown): unknown {
  const get =
    (_: object, name: string) =>
    (...args: unknown[]) =>
      call(name, args)
  return new Proxy({}, { get })
}
