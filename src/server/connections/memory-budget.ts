/**
 * Bounds the bytes that all connections together hold: frames that are arriving, requests that are
 * not answered, responses that are not read. While it is used up nothing new is read or started, so
 * the kernel's buffers push back on the clients.
 *
 * A connection may need more memory before it can release any: for the rest of a frame, or for a
 * response. To avoid a deadlock, one connection at a time has the right of way and may exceed the
 * budget by what it needs.
 */
export class MemoryBudget {
  readonly sizeBytesMax: number
  #usedBytes = 0
  #expectedBytes = 0
  #waiting: Array<() => void> = []
  #rightOfWay: MemoryShare | null = null
  #isPassingOn = false

  constructor(sizeBytesMax: number) {
    this.sizeBytesMax = sizeBytesMax
  }

  get usedBytes(): number {
    return this.#usedBytes
  }

  get isExhausted(): boolean {
    return this.#usedBytes >= this.sizeBytesMax
  }

  /**
   * Like `isExhausted`, but also counts disk reads in progress. It makes responses smaller and
   * blocks nothing, so a stalled disk delays only the requests that read from it.
   */
  get isShort(): boolean {
    return this.#usedBytes + this.#expectedBytes >= this.sizeBytesMax
  }

  /** Announces bytes that are being read from disk. Pass the negative amount when the read ends. */
  expect(sizeBytes: number): void {
    this.#expectedBytes += sizeBytes
  }

  /** Creates the share of one connection, which must release it when it closes. */
  share(): MemoryShare {
    return new MemoryShare(this)
  }

  /** Counts bytes of a share, or takes them off again when negative. */
  add(sizeBytes: number): void {
    this.#usedBytes += sizeBytes
    if (sizeBytes >= 0 || this.isExhausted || this.#waiting.length === 0) return
    this.#rightOfWay = null
    const waiting = this.#waiting
    this.#waiting = []
    for (const resume of waiting) resume()
  }

  /** Whether `share` may grow. When memory is used up, the first to ask gets the right of way. */
  admits(share: MemoryShare): boolean {
    if (!this.isExhausted) return true
    this.#rightOfWay ??= share
    return this.#rightOfWay === share
  }

  /** Calls `resume` when the result of {@link admits} may have changed. */
  wait(resume: () => void): void {
    this.#waiting.push(resume)
  }

  /** If `share` has the right of way, passes it to a waiting connection. */
  passOn(share: MemoryShare): void {
    if (this.#rightOfWay !== share) return
    this.#rightOfWay = null
    if (this.#isPassingOn) return
    this.#isPassingOn = true
    // A woken connection may no longer need it, so continue until one takes it.
    while (this.isExhausted && this.#rightOfWay === null && this.#waiting.length > 0) {
      this.#waiting.shift()?.()
    }
    this.#isPassingOn = false
  }
}

/** What one connection holds of a {@link MemoryBudget}. */
export class MemoryShare {
  readonly #budget: MemoryBudget
  #requestBytes = 0
  #arrivingBytes = 0
  #unreadBytes = 0
  #isOver = false

  constructor(budget: MemoryBudget) {
    this.#budget = budget
  }

  /** See {@link MemoryBudget.isShort}. */
  get isShort(): boolean {
    return this.#budget.isShort
  }

  get heldBytes(): number {
    return this.#requestBytes + this.#arrivingBytes + this.#unreadBytes
  }

  /** Response bytes that the client has not read yet. */
  get unreadBytes(): number {
    return this.#unreadBytes
  }

  /** See {@link MemoryBudget.expect}. */
  expect(sizeBytes: number): void {
    this.#budget.expect(sizeBytes)
  }

  /** Counts a request's frame, decoded form or response buffers. A negative size releases them. */
  addRequest(sizeBytes: number): void {
    if (this.#isOver) return
    this.#requestBytes += sizeBytes
    this.#budget.add(sizeBytes)
  }

  /** Sets the size of the incomplete frame; 0 if there is none. */
  setArriving(sizeBytes: number): void {
    const grown = sizeBytes - this.#arrivingBytes
    this.#arrivingBytes = sizeBytes
    if (grown !== 0) this.#budget.add(grown)
  }

  setUnread(sizeBytes: number): void {
    const grown = sizeBytes - this.#unreadBytes
    this.#unreadBytes = sizeBytes
    if (grown !== 0) this.#budget.add(grown)
  }

  /** Whether the share may grow now. If not, `resume` is called when it is time to ask again. */
  mayGrow(resume: () => void): boolean {
    if (this.#budget.admits(this)) return true
    this.#budget.wait(resume)
    return false
  }

  /** Gives up the right of way, because the connection needs no more memory for now. */
  rest(): void {
    this.#budget.passOn(this)
  }

  /** Releases the memory of all requests for good. Unread responses still count. */
  endRequests(): void {
    const held = this.#requestBytes + this.#arrivingBytes
    this.#isOver = true
    this.#requestBytes = this.#arrivingBytes = 0
    if (held > 0) this.#budget.add(-held)
    this.rest()
  }

  /** The connection has closed. */
  release(): void {
    this.endRequests()
    this.setUnread(0)
  }
}
