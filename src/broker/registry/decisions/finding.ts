/** Finds subjects and versions, or refuses with the code that says what is missing. Pure. */
import { RegistryRefusal } from '../errors.ts'
import type { Version } from '../store/records.ts'
import { LATEST } from '../store/schema.ts'
import type { RegistryState } from '../store/state.ts'

export function isLive({ isDeleted }: Version): boolean {
  return !isDeleted
}

export function noSubject(subject: string): RegistryRefusal {
  return new RegistryRefusal('noSubject', `Subject '${subject}' not found.`)
}

export function noVersion(version: number): RegistryRefusal {
  return new RegistryRefusal('noVersion', `Version ${version} not found.`)
}

/** Oldest first, and at least one. */
export function findVersions(
  state: RegistryState,
  subject: string,
  withDeleted: boolean,
): readonly Version[] {
  const all = state.versionsOf(subject)
  const versions = withDeleted ? all : all.filter(isLive)
  if (versions.length === 0) throw noSubject(subject)
  return versions
}

export function findVersion(
  state: RegistryState,
  subject: string,
  version: number,
  withDeleted: boolean,
): Version {
  const found =
    version === LATEST
      ? state.versionsOf(subject).findLast(isLive)
      : state.version(subject, version)
  if (found !== undefined && (withDeleted || isLive(found))) return found
  findVersions(state, subject, withDeleted)
  throw noVersion(version)
}

/** The versions that refer to this one. */
export function referrersOf(state: RegistryState, target: Version): Version[] {
  return state
    .referringTo(target.subject)
    .filter(({ schema }) =>
      schema.references.some(
        (it) => it.subject === target.subject && it.version === target.version,
      ),
    )
}
