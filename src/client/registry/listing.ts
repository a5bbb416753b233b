/**
 * Lists a schema registry's subjects and their versions with few requests. It also works with a
 * registry that returns only one version at a time.
 */
import { slices } from '#foundation/base'
import type { ListedVersion, SchemaRegistry } from './registry.ts'
import { orAbsent } from './requests.ts'
import type { Version } from './shapes.ts'

const REQUESTS_AT_ONCE = 16

/** The route is unknown, or its answer would be too large. */
const NO_LIST = [400, 404, 405, 501]

export interface Selection {
  readonly subjectPrefix?: string | undefined
  /** Includes what is soft-deleted. */
  readonly deleted?: boolean | undefined
}

export interface SubjectSummary {
  readonly subject: string
  readonly versions: readonly number[]
  readonly deletedVersions: readonly number[]
  /** These two are of the latest version, or of the last deleted one. */
  readonly schemaType: Version['schemaType']
  readonly id: number
  readonly level: string | null
}

export async function listSubjects(
  registry: SchemaRegistry,
  selection: Selection,
): Promise<SubjectSummary[]> {
  const [subjects, general] = await Promise.all([
    readSubjects(registry, selection),
    registry.config(null),
  ])
  const summaries = await askAboutAll([...subjects], async ([subject, all]) => {
    const live = all.filter(({ deleted }) => !deleted)
    const latest = live.at(-1) ?? all.at(-1)
    if (latest === undefined) return []
    const { compatibilityLevel: level } = latest.config ?? (await registry.config(subject))
    return {
      subject,
      versions: live.map(({ version }) => version),
      deletedVersions: all.filter(({ deleted }) => deleted).map(({ version }) => version),
      schemaType: latest.schemaType,
      id: latest.id,
      level: level ?? general.compatibilityLevel ?? null,
    }
  })
  return summaries.flat()
}

/** The versions of each subject, oldest first, each with `deleted`. The subjects are sorted. */
export async function readSubjects(
  registry: SchemaRegistry,
  selection: Selection,
): Promise<Map<string, ListedVersion[]>> {
  const { subjectPrefix = '', deleted } = selection
  // Some registries ignore the prefix.
  const subjects = (await registry.subjects(selection)).filter((it) => it.startsWith(subjectPrefix))
  const listed = Map.groupBy(await readList(registry, selection), ({ subject }) => subject)
  const entries = await askAboutAll(subjects.sort(), async (subject) => {
    const versions =
      listed.get(subject) ?? (await orAbsent(readSubject(registry, subject, deleted))) ?? []
    return [subject, versions.sort((a, b) => a.version - b.version)] as const
  })
  return new Map(entries)
}

/** Oldest first, each with `deleted`. Rejects if the subject is unknown. */
export async function readSubject(
  registry: SchemaRegistry,
  subject: string,
  deleted = false,
): Promise<Version[]> {
  const all = await registry.versionNumbers(subject, { deleted })
  const live = new Set(deleted ? await orAbsent(registry.versionNumbers(subject)) : all)
  return askAboutAll(
    all.sort((a, b) => a - b),
    async (number) => ({
      ...(await registry.version(subject, number, { deleted })),
      deleted: !live.has(number),
    }),
  )
}

/** Empty if the registry gives no such list. */
async function readList(registry: SchemaRegistry, selection: Selection): Promise<ListedVersion[]> {
  const all = await orAbsent(readPages(registry, selection), NO_LIST)
  if (all === null) return []
  const needsNoLook =
    !selection.deleted || [...all.values()].every(({ deleted }) => typeof deleted === 'boolean')
  if (needsNoLook)
    return Array.from(all.values(), (it) => ({ ...it, deleted: it.deleted === true }))
  // Older registries do not mark deleted versions. Asking second keeps a new one from looking deleted.
  const live = await readPages(registry, { ...selection, deleted: false })
  return Array.from(all, ([key, it]) => ({ ...it, deleted: !live.has(key) }))
}

/** Ends at a page without news, because a registry may shorten pages, or ignore the offset. */
async function readPages(
  registry: SchemaRegistry,
  selection: Selection,
): Promise<Map<string, ListedVersion>> {
  const found = new Map<string, ListedVersion>()
  for (let offset = 0; ;) {
    const countBefore = found.size
    const page = await registry.versionsFrom(offset, selection)
    for (const it of page) found.set(keyOf(it), it)
    if (found.size === countBefore) return found
    offset += page.length
  }
}

export function keyOf({ subject, version }: Pick<Version, 'subject' | 'version'>): string {
  return `${version} ${subject}`
}

/** Like `map`, with a few requests at a time. */
export async function askAboutAll<T, R>(
  items: readonly T[],
  ask: (item: T) => Promise<R>,
): Promise<R[]> {
  const answers: R[] = []
  for (const some of slices(items, REQUESTS_AT_ONCE))
    answers.push(...(await Promise.all(some.map(ask))))
  return answers
}
