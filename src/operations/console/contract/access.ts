/**
 * The types for users, ACLs, quotas and transactions. A change carries the raw text fields of its
 * form, and the back end parses them.
 */
import type { ListQuery, Listed } from './lists.ts'

export interface AccessViews {
  users: { query: ListQuery; value: Noted<UserRow> & { hasAuthorizer: boolean } }
  /** `search` is a resource's name or a part of it. */
  acls: {
    query: ListQuery & { principal: string }
    value: Noted<AclForm> & { hasAuthorizer: boolean }
  }
  quotas: { query: ListQuery; value: Noted<QuotaRow> }
  transactions: { query: ListQuery; value: Noted<TransactionRow> & { open: number } }
  /** Without `everywhere`, it opens no log. */
  hanging: { query: ListQuery & { everywhere: boolean }; value: Noted<HangingRow> }
}

/** The form of each change. */
export interface AccessForms {
  /** An empty password means a random one. */
  createUser: PermissionsForm & { password: string }
  grant: PermissionsForm
  setPassword: { name: string; password: string }
  deleteUser: { name: string }
  addAcls: AclForm
  removeAcls: AclForm
  setQuota: QuotaForm
  removeQuota: QuotaForm
  /** `sinceMs` tells the transaction that was shown from a later one of the same id. */
  abortTransaction: { id: string; sinceMs: number }
  abortHanging: { topic: string; partition: number; startOffset: number }
}

export interface AccessDone {
  /** Is logged, so it never holds a password. */
  done: string
  /** Pairs of a heading and a text. They hold the password, and only this answer has them. */
  secrets?: Array<[title: string, text: string]>
}

export type AccessChanges = {
  [Name in keyof AccessForms]: { query: AccessForms[Name]; value: AccessDone }
}

export interface AccessQuestions {
  /** What a change would do. The page sends the form without its password. */
  planAccess: {
    query: { change: keyof AccessForms; form: unknown }
    value: { lines: readonly string[]; warnings: readonly string[] }
  }
}

/** `notes` are sentences without a full stop. */
export interface Noted<Row> extends Listed<Row> {
  notes: readonly string[]
}

export interface UserRow {
  name: string
  mechanisms: string
  /** The number of ACLs that name it. */
  acls: number
  isSuperUser: boolean
}

/** All but `name` are lists, separated by commas. A name that ends in `*` is a prefix. */
export type PermissionsForm = Record<
  'name' | 'produce' | 'consume' | 'groups' | 'transactionalIds',
  string
>

/** With Kafka's words. `operation` lists operations or roles, separated by commas. */
export type AclForm = Record<
  'principal' | 'permission' | 'operation' | 'type' | 'resource' | 'pattern' | 'host',
  string
>

/** An empty name leaves that type out, and `<default>` names its default. */
export type QuotaForm = Record<'user' | 'clientId' | 'ip' | 'key' | 'value', string>

export interface QuotaRow extends QuotaForm {
  entity: string
}

export interface TransactionRow {
  id: string
  /** Kafka's name, such as `Ongoing`. */
  state: string
  producerId: number
  /** Null unless a transaction is open. */
  open: { sinceMs: number; timeoutMs: number; partitions: string } | null
}

export interface HangingRow {
  topic: string
  partition: number
  startOffset: number
  producerId: number
  /** Null: no coordinator knows the producer. */
  transactionalId: string | null
  lastTimestampMs: number
}
