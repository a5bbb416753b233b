/** The ACLs in the metadata image, with their indexes, and the editor that applies ACL records. */
import type { Uuid } from '#foundation/base'
import { inconsistent } from '../error.ts'
import type { RecordValue } from '../records/record.ts'
import { PersistentMap } from './persistent-map.ts'
import type { PersistentMapEditor } from './persistent-map.ts'

/** One rule of access control, with the int8 codes of the ACL requests. */
export type AclImage = RecordValue<'accessControlEntry'>

/** How an ACL names its resources (KIP-290). ANY and MATCH occur only in filters. */
export const patternTypes = { ANY: 1, MATCH: 2, LITERAL: 3, PREFIXED: 4 } as const

/** Identifies a resource pattern in the indexes of {@link AclsImage}. */
export function patternKey(resourceType: number, patternType: number, name: string): string {
  return `${resourceType}/${patternType}/${name}`
}

/**
 * All ACLs, with indexes for the authorizer. The indexes are persistent too, so neither a decision
 * nor a change has to visit all ACLs.
 */
export interface AclsImage {
  readonly byId: PersistentMap<Uuid, AclImage>
  /** Principal → pattern key → ACLs. */
  readonly byPrincipal: PersistentMap<string, PersistentMap<string, readonly AclImage[]>>
  /** Pattern key → number of ACLs, for any principal. */
  readonly patterns: PersistentMap<string, number>
  /** Length of a prefix → number of PREFIXED ACLs. Only these lengths are worth a lookup. */
  readonly prefixLengths: PersistentMap<number, number>
}

export const noAcls: AclsImage = {
  byId: PersistentMap.empty(),
  byPrincipal: PersistentMap.empty(),
  patterns: PersistentMap.empty(),
  prefixLengths: PersistentMap.empty(),
}

export class AclsEditor {
  readonly #base: AclsImage
  readonly #byId
  readonly #patterns
  readonly #prefixLengths
  /** The principals whose ACLs have changed. */
  readonly #principals = new Map<string, PersistentMapEditor<string, readonly AclImage[]>>()

  constructor(base: AclsImage) {
    this.#base = base
    this.#byId = base.byId.edit()
    this.#patterns = base.patterns.edit()
    this.#prefixLengths = base.prefixLengths.edit()
  }

  add(acl: RecordValue<'accessControlEntry'>): void {
    if (this.#byId.get(acl.id) !== undefined) this.remove(acl)
    this.#byId.set(acl.id, acl)
    this.#index(acl, 1)
  }

  remove({ id }: RecordValue<'removeAccessControlEntry'>): void {
    const acl = this.#byId.get(id)
    if (acl === undefined) throw inconsistent(`remove the ACL ${id}`, 'no such ACL')
    this.#byId.delete(id)
    this.#index(acl, -1)
  }

  finish(): AclsImage {
    if (this.#principals.size === 0) return this.#base
    const byPrincipal = this.#base.byPrincipal.edit()
    for (const [principal, editor] of this.#principals) {
      const byPattern = editor.finish()
      if (byPattern.size === 0) byPrincipal.delete(principal)
      else byPrincipal.set(principal, byPattern)
    }
    return {
      byId: this.#byId.finish(),
      byPrincipal: byPrincipal.finish(),
      patterns: this.#patterns.finish(),
      prefixLengths: this.#prefixLengths.finish(),
    }
  }

  /** Adds the ACL to the indexes (1) or removes it from them (-1). */
  #index(acl: AclImage, change: 1 | -1): void {
    const { resourceType, patternType, resourceName, principal } = acl
    const key = patternKey(resourceType, patternType, resourceName)
    count(this.#patterns, key, change)
    if (patternType === patternTypes.PREFIXED) {
      count(this.#prefixLengths, resourceName.length, change)
    }
    const byPattern =
      this.#principals.get(principal) ?? (this.#base.byPrincipal.get(principal) ?? NONE).edit()
    this.#principals.set(principal, byPattern)
    const before = byPattern.get(key) ?? []
    const after = change === 1 ? before.concat(acl) : before.filter((other) => other !== acl)
    if (after.length === 0) byPattern.delete(key)
    else byPattern.set(key, after)
  }
}

const NONE = PersistentMap.empty<string, readonly AclImage[]>()

function count<K extends string | number>(
  counts: PersistentMapEditor<K, number>,
  key: K,
  change: number,
): void {
  const total = (counts.get(key) ?? 0) + change
  if (total === 0) counts.delete(key)
  else counts.set(key, total)
}
