/**
 * One client of an overload. It costs as little as the pump, but behaves as client libraries do: it
 * sends no more than is due, keeps few requests in flight, and connects again after a failure.
 */
import { connect } from 'node:net'
import type { Socket } from 'node:net'
import { errorCodes } from '#kafka/protocol'
import { ResponseSampler } from './responses.ts'

/** A connection is given up when it has owed a response for so long. */
const TIMEOUT_MS = 10_000
/** The default of `retry.backoff.ms`. */
const BACKOFF_MS = 100
/** All connections share it, because each is done with its bytes when its callback returns. */
const RECEIVE_BUFFER = Buffer.allocUnsafeSlow(1024 * 1024)

/** What a client asks for. *Work* is what the load counts: megabytes, or connections. */
export interface Habit {
  /** Sent on each new connection, one after the other, before anything else. */
  readonly greetings: readonly Buffer[]
  readonly inFlightMax: number
  /** The client closes its connection after each acknowledgement. */
  readonly isShortLived: boolean
  /** What a request asks for. */
  readonly workOfRequest: number
  next(): Buffer
  errorCodeOf(sample: Buffer): number
  /** Takes a response without an error, and returns the work that it has done. */
  take(sample: Buffer, sizeBytes: number): number
}

/** What the clients of a load count together. */
export interface Tally {
  work: number
  timeouts: number
  /** Responses with an error code. */
  errors: number
  /** Connections that a node refused or closed. */
  cuts: number
}

/** A client's work falls due steadily from `startMs` on. With 0 ms for each unit, all is due at once. */
export interface Pace {
  readonly startMs: number
  readonly msPerWork: number
}

export class HonestClient {
  readonly #habit: Habit
  readonly #pace: Pace
  readonly #tally: Tally
  readonly #ports: readonly number[]
  #portIndex = 0
  #socket: Socket | null = null
  /** How many greetings this connection has had answered. */
  #greeted = 0
  #inFlight = 0
  /** Since when the connection has owed its next response. */
  #waitsSinceMs = 0
  #connectAtMs = 0
  #work = 0

  /** @param ports of all nodes on loopback, the leader's first */
  constructor(habit: Habit, pace: Pace, tally: Tally, ports: readonly number[]) {
    this.#habit = habit
    this.#pace = pace
    this.#tally = tally
    this.#ports = ports
  }

  /** Does what the time demands. The caller repeats this every few milliseconds. */
  step(nowMs: number): void {
    if (this.#socket === null) {
      if (nowMs >= this.#connectAtMs && this.#isDue(nowMs)) this.#connect(nowMs)
    } else if (this.#inFlight > 0 && nowMs - this.#waitsSinceMs > TIMEOUT_MS) {
      this.#fail('timeouts')
    } else if (this.#greeted === this.#habit.greetings.length) {
      while (this.#inFlight < this.#habit.inFlightMax && this.#isDue(nowMs))
        this.#send(this.#habit.next(), nowMs)
    }
  }

  /** Resets the connection, so that the kernel does not deliver what is left of this load during the next. */
  end(): void {
    if (this.#socket?.connecting === false) this.#socket.resetAndDestroy()
    this.#close()
  }

  /** Only what is acknowledged counts as done, so whatever was lost with a connection is due again. */
  #isDue(nowMs: number): boolean {
    const { startMs, msPerWork } = this.#pace
    return nowMs >= startMs + (this.#work + this.#inFlight * this.#habit.workOfRequest) * msPerWork
  }

  #connect(nowMs: number): void {
    const responses = new ResponseSampler((sample, sizeBytes) => {
      if (this.#socket === socket) this.#onResponse(sample, sizeBytes)
    })
    const callback = (sizeBytes: number): boolean => {
      responses.push(RECEIVE_BUFFER.subarray(0, sizeBytes))
      return true
    }
    const socket: Socket = connect({
      host: '127.0.0.1',
      port: this.#ports[this.#portIndex] as number,
      noDelay: true,
      onread: { buffer: RECEIVE_BUFFER, callback },
    })
    const onLost = (): void => {
      if (this.#socket === socket) this.#fail('cuts')
    }
    this.#socket = socket.on('error', onLost).on('end', onLost)
    this.#greeted = 0
    this.#greet(nowMs)
  }

  #greet(nowMs: number): void {
    const greeting = this.#habit.greetings[this.#greeted]
    if (greeting !== undefined) this.#send(greeting, nowMs)
  }

  #send(frame: Buffer, nowMs: number): void {
    if (this.#inFlight === 0) this.#waitsSinceMs = nowMs
    this.#inFlight += 1
    this.#socket?.write(frame)
  }

  #onResponse(sample: Buffer, sizeBytes: number): void {
    const nowMs = performance.now()
    this.#inFlight -= 1
    this.#waitsSinceMs = nowMs
    if (this.#greeted < this.#habit.greetings.length) {
      this.#greeted += 1
      this.#greet(nowMs)
    } else {
      this.#onAnswer(sample, sizeBytes)
    }
    this.step(nowMs)
  }

  #onAnswer(sample: Buffer, sizeBytes: number): void {
    const errorCode = this.#habit.errorCodeOf(sample)
    if (errorCode === errorCodes.NONE) {
      const work = this.#habit.take(sample, sizeBytes)
      this.#work += work
      this.#tally.work += work
      if (this.#habit.isShortLived) this.#close()
      return
    }
    // The client decodes no metadata. Among three nodes, it soon finds the new leader by trying.
    if (errorCode === errorCodes.NOT_LEADER_OR_FOLLOWER)
      this.#portIndex = (this.#portIndex + 1) % this.#ports.length
    this.#fail('errors')
  }

  #fail(cause: Exclude<keyof Tally, 'work'>): void {
    this.#tally[cause] += 1
    this.#connectAtMs = performance.now() + BACKOFF_MS
    this.#close()
  }

  #close(): void {
    this.#socket?.destroy()
    this.#socket = null
    this.#inFlight = 0
  }
}
