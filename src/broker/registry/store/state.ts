/**
 * The registry's state, built by applying the records of `_schemas` in order. Does no I/O.
 *
 * Any client with permission may write to that topic, and so may another registry. So no record
 * causes an error. As under compaction, the last record of a key wins.
 */
import { ValiError } from 'valibot'
import { countWhile, NO_ITEMS } from '#foundation/base'
import type { DraftRecord } from '#kafka/coordinator-records'
import { ID_MARK_KEY, keyText, readKey, readValue, valueShapes } from './records.ts'
import type { Config, IdMark, Key, Version } from './records.ts'
import { isSameSchema, withGuid } from './schema.ts'

type Stored = { -readonly [Field in keyof Version]: Version[Field] }

/** A RangeError comes from JSON that is nested too deeply. */
const UNREADABLE = [SyntaxError, ValiError, RangeError]

export class RegistryState {
  /** By subject, and under null for the whole registry. */
  readonly configs = new Map<string | null, Config>()
  readonly modes = new Map<string | null, string>()
  mark: IdMark | null = null
  /** Of all ids that this node has seen, deleted ones included. */
  highestId: number
  /** While this stays the same, the lists of {@link versionsOf} only grow at their ends. */
  rewriteCount = 0

  /** Each list is ordered by version. The other lists are in the order of the log. */
  readonly #bySubject = new Map<string, Stored[]>()
  readonly #byId = new Map<number, Stored[]>()
  readonly #byGuid = new Map<string, Stored[]>()
  /** By the subject that they refer to. */
  readonly #referrers = new Map<string, Stored[]>()
  /** The highest version of each subject whose record is unreadable. A new one must not replace it. */
  readonly #unreadable = new Map<string, number>()
  /** For a key as we write it: the other bytes in which it stands in the log, as Latin-1. */
  readonly #spellings = new Map<string, Set<string>>()

  constructor(highestId = 0) {
    this.highestId = highestId
  }

  subjects(): Iterable<string> {
    return this.#bySubject.keys()
  }

  /** Oldest first, soft-deleted ones included. */
  versionsOf(subject: string): readonly Version[] {
    return this.#bySubject.get(subject) ?? NO_ITEMS
  }

  version(subject: string, version: number): Version | undefined {
    return this.#find(subject, version)
  }

  nextVersion(subject: string): number {
    const highest = this.versionsOf(subject).at(-1)?.version ?? 0
    return 1 + Math.max(highest, this.#unreadable.get(subject) ?? 0)
  }

  /** The first one says what the id means. Only another writer can have made the others differ. */
  withId(id: number): readonly Version[] {
    return this.#byId.get(id) ?? NO_ITEMS
  }

  withGuid(guid: string): readonly Version[] {
    return this.#byGuid.get(guid) ?? NO_ITEMS
  }

  /** The versions that refer to any version of the subject. */
  referringTo(subject: string): readonly Version[] {
    return this.#referrers.get(subject) ?? NO_ITEMS
  }

  /** One for each spelling of the key, or compaction would bring the value back. */
  tombstonesOf(key: Key): DraftRecord[] {
    const text = keyText(key)
    const others = Array.from(this.#spellings.get(text) ?? [], (it) => Buffer.from(it, 'latin1'))
    return [...others, Buffer.from(text)].map((bytes) => ({ key: bytes, value: null }))
  }

  /** Returns what an operator should know of the record, or null. It completes "The record … ". */
  apply({ key: keyBytes, value }: DraftRecord): string | null {
    let key: Key | null = null
    try {
      if (keyBytes.equals(ID_MARK_KEY)) return this.#applyMark(value)
      key = readKey(keyBytes)
      if (key === null) return null
      // Each context has a separate sequence of ids.
      if (key.subject?.startsWith(':.')) return 'belongs to a context, and is not served'
      this.#noteSpelling(key, keyBytes, value !== null)
      return this.#applyKnown(key, value)
    } catch (error) {
      if (!UNREADABLE.some((kind) => error instanceof kind)) throw error
      if (key?.keytype === 'SCHEMA') this.#reserve(key.subject, key.version, value)
      return `is skipped, because it is not in Confluent's format: ${(error as Error).message.slice(0, 200)}`
    }
  }

  #applyMark(value: Buffer | null): null {
    if (value === null) return null
    this.mark = readValue(valueShapes.ID_MARK, value)
    this.highestId = Math.max(this.highestId, this.mark.highestId)
    return null
  }

  #applyKnown(key: Key, value: Buffer | null): string | null {
    switch (key.keytype) {
      case 'SCHEMA':
        if (value !== null) return this.#put(versionOf(key.subject, key.version, value))
        this.#remove(this.#find(key.subject, key.version))
        break
      case 'CONFIG':
        if (value === null) this.configs.delete(key.subject)
        else this.configs.set(key.subject, configOf(value))
        break
      case 'MODE':
        if (value === null) this.modes.delete(key.subject)
        else this.modes.set(key.subject, readValue(valueShapes.MODE, value).mode)
        break
      case 'DELETE_SUBJECT':
        if (value !== null) this.#deleteUpTo(key.subject, value)
        break
      case 'CLEAR_SUBJECT':
        if (value !== null) this.#clear(key.subject)
    }
    return null
  }

  #put(next: Stored): string | null {
    const { subject, version, id } = next
    this.highestId = Math.max(this.highestId, id)
    const old = this.#find(subject, version)
    if (old?.id === id && isSameSchema(old.schema, next.schema)) {
      old.isDeleted = next.isDeleted
      old.unknownFields = next.unknownFields
      return null
    }
    const [holder] = this.withId(id)
    const isShared = holder !== undefined && isSameSchema(holder.schema, next.schema)
    this.#remove(old)
    this.#insert(isShared ? { ...next, schema: holder.schema } : next)
    if (old !== undefined) {
      return `replaces version ${version} of subject '${subject}', which had id ${old.id}`
    }
    if (holder === undefined || isShared) return null
    return `gives id ${id} to a second schema, in subject '${subject}'. The id goes on meaning version ${holder.version} of subject '${holder.subject}'`
  }

  #insert(stored: Stored): void {
    const { subject, version, id, schema } = stored
    const versions = this.#bySubject.get(subject)
    if (versions === undefined) this.#bySubject.set(subject, [stored])
    else versions.splice(placeOf(versions, version), 0, stored)
    if (this.versionsOf(subject).at(-1) !== stored) this.rewriteCount += 1
    addTo(this.#byId, id, stored)
    addTo(this.#byGuid, schema.guid, stored)
    for (const target of targetsOf(stored)) addTo(this.#referrers, target, stored)
  }

  #remove(stored: Stored | undefined): void {
    if (stored === undefined) return
    this.rewriteCount += 1
    removeFrom(this.#bySubject, stored.subject, stored)
    removeFrom(this.#byId, stored.id, stored)
    removeFrom(this.#byGuid, stored.schema.guid, stored)
    for (const target of targetsOf(stored)) removeFrom(this.#referrers, target, stored)
  }

  #find(subject: string, version: number): Stored | undefined {
    const versions = this.#bySubject.get(subject) ?? NO_ITEMS
    const found = versions[placeOf(versions, version)]
    return found?.version === version ? found : undefined
  }

  #deleteUpTo(subject: string, value: Buffer): void {
    const { version: last } = readValue(valueShapes.DELETE_SUBJECT, value)
    for (const it of this.#bySubject.get(subject) ?? []) it.isDeleted ||= it.version <= last
  }

  /** Confluent's registry writes this when it enters the mode IMPORT. */
  #clear(subject: string | null): void {
    const lists = subject === null ? this.#bySubject.values() : [this.#bySubject.get(subject) ?? []]
    for (const it of [...lists].flat().toReversed()) if (it.isDeleted) this.#remove(it)
  }

  /** A schema of an unknown type still has its version and its id. */
  #reserve(subject: string, version: number, value: Buffer | null): void {
    this.#unreadable.set(subject, Math.max(version, this.#unreadable.get(subject) ?? 0))
    const [, id = 0] = /"id":\s*(\d{1,9})\b/.exec(value?.toString() ?? '') ?? []
    this.highestId = Math.max(this.highestId, Number(id))
  }

  #noteSpelling(key: Key, bytes: Buffer, hasValue: boolean): void {
    const text = keyText(key)
    if (bytes.equals(Buffer.from(text))) return
    const spellings = this.#spellings.get(text) ?? new Set<string>()
    if (hasValue) spellings.add(bytes.toString('latin1'))
    else spellings.delete(bytes.toString('latin1'))
    if (spellings.size > 0) this.#spellings.set(text, spellings)
    else this.#spellings.delete(text)
  }
}

function versionOf(subject: string, version: number, value: Buffer): Stored {
  const fields = readValue(valueShapes.SCHEMA, value)
  const { id, schemaType, schema, references, metadata, ruleSet, deleted, ...rest } = fields
  const { subject: _subject, version: _version, ...unknown } = rest
  return {
    subject,
    version,
    id,
    schema: withGuid({
      type: schemaType,
      text: schema,
      references: references.length > 0 ? references : NO_ITEMS,
      metadata,
      ruleSet: ruleSet ?? null,
    }),
    isDeleted: deleted,
    unknownFields: Object.keys(unknown).length > 0 ? unknown : undefined,
  }
}

function configOf(value: Buffer): Config {
  const fields = Object.entries(readValue(valueShapes.CONFIG, value))
  return Object.fromEntries(fields.filter(([name, it]) => name !== 'subject' && it !== null))
}

function placeOf(versions: readonly Version[], version: number): number {
  return countWhile(versions, (it) => it.version < version)
}

function targetsOf({ schema }: Version): Set<string> {
  return new Set(schema.references.map(({ subject }) => subject))
}

export function addTo<K, V>(index: Map<K, V[]>, key: K, item: V): void {
  const list = index.get(key)
  if (list === undefined) index.set(key, [item])
  else list.push(item)
}

/** Searches from the end, where deletions begin. */
function removeFrom<K>(index: Map<K, Stored[]>, key: K, stored: Stored): void {
  const list = index.get(key) ?? []
  list.splice(list.lastIndexOf(stored), 1)
  if (list.length === 0) index.delete(key)
}
