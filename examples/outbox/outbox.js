/**
 * A transactional outbox: one change stores an order and queues the message about it, so that after a crash both are there or neither. A relay
 * delivers the queued messages, in order.
 *
 * The state machine applies a change only when it survives a power cut. So a message that was sent cannot be about an order that a power cut has taken.
 * The relay runs outside `apply`, because a replay must not send anything.
 *
 * Delivery is at least once: a crash may fall between a delivery and the note of it. Each message has an id that never changes (its offset), ascending,
 * by which the receiver knows what it has seen.
 *
 * With `brokers`, the log is on a cluster, and any number of processes share the outbox. Each relays what is pending when it starts or places an order,
 * so two may send the same message.
 */
import { openStateMachine } from 'highwater/log'

/**
 * @typedef {{ id: number, customer: string }} Order
 * @typedef {{ id: number, order: Order }} Message
 * @typedef {(message: Message) => Promise<void>} Deliver rejects, or never settles, when the receiver did not take it
 * @typedef {{ deliver: Deliver, brokers?: string[] | undefined, io?: import('highwater/log').LogIo, snapshotBytes?: number }} OutboxOptions
 * @typedef {{ orders: Map<number, Order>, pending: Map<number, Order> }} State the orders by their id, and the undelivered messages by theirs
 * @typedef {Order | number} Change a new order, or the id below which all messages were delivered
 */

/**
 * @param {string} path a directory, or with `brokers` the name of a log
 * @param {OutboxOptions} options
 */
export async function openOutbox(path, { deliver, brokers, io, snapshotBytes = 1024 * 1024 }) {
  /** @type {import('highwater/log').StateMachineOptions<State, Change, void>} */
  const definition = {
    version: 1,
    initial: () => stateOf({ orders: [], pending: [] }),
    apply,
    stateFormat: {
      encode: ({ orders, pending }) =>
        JSON.stringify({ orders: [...orders.values()], pending: [...pending] }),
      decode: (bytes) => stateOf(JSON.parse(bytes.toString())),
    },
    snapshotBytes,
  }
  if (brokers !== undefined) {
    const replicated = await import('highwater/log/replicated')
    return new Outbox(await replicated.openStateMachine(path, { ...definition, brokers }), deliver)
  }
  const files = { segmentBytes: Math.max(snapshotBytes, 4096), ...(io && { io }) }
  return new Outbox(await openStateMachine(path, { ...definition, ...files }), deliver)
}

/**
 * @param {{ orders: Order[], pending: [number, Order][] }} lists
 * @returns {State}
 */
function stateOf({ orders, pending }) {
  return { orders: new Map(orders.map((order) => [order.id, order])), pending: new Map(pending) }
}

/**
 * @param {State} state
 * @param {Change} change
 * @param {number} offset
 */
function apply({ orders, pending }, change, offset) {
  if (typeof change === 'number') {
    for (const id of pending.keys()) if (id < change) pending.delete(id)
  } else if (!orders.has(change.id)) {
    orders.set(change.id, change)
    pending.set(offset, change)
  }
}

export class Outbox {
  #machine
  #deliver
  #isClosing = false
  #isRelaying = false
  #relay = Promise.resolve()

  /**
   * @param {Pick<import('highwater/log').StateMachine<State, Change>, 'state' | 'commit' | 'close'>} machine
   * @param {Deliver} deliver
   */
  constructor(machine, deliver) {
    this.#machine = machine
    this.#deliver = deliver
    this.#wakeRelay()
  }

  get orders() {
    return [...this.#machine.state.orders.values()]
  }

  /**
   * Resolves when the order is safe, and its message will be delivered. An id counts once, so a caller who got no answer may try again.
   *
   * @param {Order} order
   */
  async place(order) {
    await this.#machine.commit(order)
    this.#wakeRelay()
  }

  async close() {
    this.#isClosing = true
    await this.#relay
    await this.#machine.close()
  }

  #wakeRelay() {
    if (!this.#isRelaying) this.#relay = this.#run()
  }

  async #run() {
    this.#isRelaying = true
    try {
      while (!this.#isClosing && this.#machine.state.pending.size > 0) await this.#deliverPending()
    } catch {
      // The messages stay pending, and the next order or start tries again. If the log has failed, whoever places an order is told.
    }
    this.#isRelaying = false
  }

  /** One note covers many deliveries, so that the relay keeps up with the writers. */
  async #deliverPending() {
    let deliveredEnd = 0
    const messages = [...this.#machine.state.pending]
    for (const [id, order] of messages) {
      if (this.#isClosing) break
      await this.#deliver({ id, order })
      deliveredEnd = id + 1
    }
    await this.#machine.commit(deliveredEnd)
  }
}
