/** The tables and outboxes of the simulated programs. */
import type { Outbox } from '#libraries/embedded-log'

export type Value = { readonly parts: readonly string[] }
/** A message's value. It names the run that has sent it, and its place among that run's messages. */
export type Note = { readonly run: number; readonly index: number }
export type Tables = { rows: Value; meta: number; mails: Outbox<Note>; payouts: Outbox<Note> }
