/**
 * The interface through which a simulated connection uses the network between two machines.
 * `network.ts` implements it.
 */
import type { Prng } from '#foundation/base'
import type { Host, Timeline } from '../core/timeline.ts'

export interface SimNetworkOptions {
  /** The shortest and longest one-way delay between machines. Within a machine it is a tenth. */
  readonly delayMs?: readonly [number, number]
  /** The chance that bytes are split into small pieces. */
  readonly splitChance?: number
  /** The chance that a piece and all behind it stall, and the range of the stall's duration. */
  readonly stallChance?: number
  readonly stallMs?: readonly [number, number]
  /** The chance that a piece is lost between two machines, each time it is sent. */
  readonly lossChance?: number
  /** The chance that the connection is reset after a piece. */
  readonly cutChance?: number
  /** The TCP window: how many unread bytes one direction holds. */
  readonly windowBytes?: number
  /** A blocked or half-open connection times out after this long, as with TCP keep-alive. */
  readonly deadPeerMs?: number
  /** When a blocked direction opens, the waiting bytes are sent again within this time. */
  readonly resendMsMax?: number
}

export interface Medium {
  readonly world: Timeline
  readonly options: Required<SimNetworkOptions>
  readonly prng: Prng
  isBlocked(from: Host, to: Host, port?: number): boolean
  stalledForMs(from: Host, to: Host): number
  delayMs(from: Host, to: Host): number
  losesPacket(from: Host, to: Host): boolean
  retransmissionMs(from: Host, to: Host): number
}
