/**
 * Compares two schema registries, and plans the steps that copy the source's subjects to the
 * target. Planning writes nothing.
 */
import { isDeepStrictEqual } from 'node:util'
import { askAboutAll, keyOf, readSubject, readSubjects } from './listing.ts'
import { nameOf } from './registry.ts'
import type { ListedVersion, SchemaRegistry } from './registry.ts'
import { orAbsent } from './requests.ts'
import type { Config, Content, Version } from './shapes.ts'

export interface CopyPlan {
  /** Each comes after those that it refers to. */
  readonly imports: readonly Version[]
  /** To soft-delete after all imports. Each comes before those that it refers to. */
  readonly deletions: readonly Version[]
  /** A subject of null is the whole registry. */
  readonly configs: ReadonlyArray<{ readonly subject: string | null; readonly config: Config }>
  /** How many versions the target has as they should be. */
  readonly presentCount: number
  /** What of the target's own would change, as sentences that begin with "Would". */
  readonly losses: readonly string[]
  /** Why the plan must not run. */
  readonly conflicts: readonly string[]
  /** Subjects in other contexts than the default one. Those have ids of their own. */
  readonly leftOut: readonly string[]
}

type Subjects = ReadonlyMap<string, readonly ListedVersion[]>

/** @param named empty for all subjects, and the registry's own level. Subjects that they refer to come along. */
export async function planCopy(
  source: SchemaRegistry,
  target: SchemaRegistry,
  named: readonly string[],
): Promise<CopyPlan> {
  const [all, existing] = await Promise.all([
    named.length === 0
      ? readSubjects(source, { deleted: true })
      : readWithReferences(source, named),
    readSubjects(target, { deleted: true }),
  ])
  const subjects = new Map([...all].filter(([subject]) => !isInContext(subject)))
  const wanted = referencesFirst(subjects)
  const present = [...existing.values()].flat().filter(({ subject }) => !isInContext(subject))
  const twins = new Map(present.map((it) => [keyOf(it), it]))
  const isDeletedThere = (it: Version) => twins.get(keyOf(it))?.deleted
  const changes = wanted.filter((it) => isDeletedThere(it) !== it.deleted)
  const settings = await planConfigs(source, target, subjects, existing, named.length === 0)
  const overruled = changes
    .filter((it) => twins.has(keyOf(it)))
    .map(
      (it) =>
        `Would ${it.deleted ? 'delete' : 'bring back'} ${nameOf(it.subject, it.version)}, as in the source`,
    )
  return {
    imports: changes.filter((it) => isDeletedThere(it) !== false),
    deletions: changes.filter(({ deleted }) => deleted).toReversed(),
    configs: settings.configs,
    presentCount: wanted.length - changes.length,
    losses: [...overruled, ...settings.losses],
    conflicts: await findConflicts(target, wanted, twins),
    leftOut: [...all.keys()].filter(isInContext),
  }
}

function isInContext(subject: string): boolean {
  return /^:\..*:/.test(subject)
}

async function readWithReferences(
  source: SchemaRegistry,
  named: readonly string[],
): Promise<Subjects> {
  const subjects = new Map<string, Version[]>()
  // The loop also visits what it adds.
  const names = new Set(named)
  for (const name of names) {
    const versions = await readSubject(source, name, true)
    subjects.set(name, versions)
    for (const { subject } of versions.flatMap(({ references }) => references)) names.add(subject)
  }
  return subjects
}

/** Keeps a subject's versions in order and together, as far as the references allow. */
function referencesFirst(subjects: Subjects): Version[] {
  const ordered: Version[] = []
  const seen = new Set<Version>()
  const addUpTo = (subject: string, last: number): void => {
    for (const it of subjects.get(subject) ?? []) {
      if (it.version > last || seen.has(it)) continue
      seen.add(it)
      // Version -1 is the latest.
      for (const to of it.references) addUpTo(to.subject, to.version < 0 ? Infinity : to.version)
      ordered.push(it)
    }
  }
  for (const subject of subjects.keys()) addUpTo(subject, Infinity)
  return ordered
}

async function findConflicts(
  target: SchemaRegistry,
  wanted: readonly Version[],
  twins: ReadonlyMap<string, Version>,
): Promise<string[]> {
  const holders = new Map(Array.from(twins.values(), (it) => [it.id, it]))
  const conflicts = await askAboutAll(wanted, async (it) => {
    const [twin, holder] = [twins.get(keyOf(it)), holders.get(it.id)]
    const name = nameOf(it.subject, it.version)
    if (twin !== undefined && twin.id !== it.id)
      return `${name} has id ${it.id} in the source, and ${twin.id} in the target`
    if (holder === undefined || (await isSame(target, it, holder))) return []
    return `id ${it.id} is ${name} in the source, and another schema in the target: ${nameOf(holder.subject, holder.version)}`
  })
  return conflicts.flat()
}

/** The target may have printed the schema in its own way, so it judges texts that differ. */
async function isSame(target: SchemaRegistry, wanted: Version, holder: Version): Promise<boolean> {
  if (wanted.schemaType !== holder.schemaType) return false
  if (wanted.schema === holder.schema) {
    const haveOtherGuids = Boolean(wanted.guid && holder.guid) && wanted.guid !== holder.guid
    if (!haveOtherGuids && isDeepStrictEqual(wanted.references, holder.references)) return true
  }
  const looking = target.lookUp(holder.subject, contentOf(wanted), { deleted: true })
  return (await orAbsent(looking, [404, 422]))?.schema === holder.schema
}

export function contentOf({
  guid,
  schemaType,
  references,
  metadata,
  ruleSet,
  schema,
}: Version): Content {
  return { guid, schemaType, references, metadata, ruleSet, schema }
}

/** Afterwards, each subject is judged in the target as in the source. */
async function planConfigs(
  source: SchemaRegistry,
  target: SchemaRegistry,
  subjects: Subjects,
  existing: Subjects,
  isWhole: boolean,
): Promise<Pick<CopyPlan, 'configs' | 'losses'>> {
  const [general, generalThere] = [
    given(await source.config(null)),
    given(await target.config(null)),
  ]
  const inherited = isWhole ? general : generalThere
  const live = [...subjects].filter(([, versions]) => versions.some(({ deleted }) => !deleted))
  const changes = await askAboutAll(live, async ([subject, [first]]) => {
    const [firstThere] = existing.get(subject) ?? []
    const own = given(first?.config ?? (await source.config(subject)))
    const ownThere = firstThere ? given(firstThere.config ?? (await target.config(subject))) : {}
    const config = { ...general, ...own }
    if (covers(ownThere, own) && covers({ ...inherited, ...ownThere }, config)) return []
    return { subject, config, isLoss: existing.has(subject) }
  })
  const isGeneralChanged = isWhole && !covers(generalThere, general)
  const all = [
    ...(isGeneralChanged ? [{ subject: null, config: general, isLoss: existing.size > 0 }] : []),
    ...changes.flat(),
  ]
  return {
    configs: all.map(({ subject, config }) => ({ subject, config })),
    losses: all
      .filter(({ isLoss }) => isLoss)
      .map(
        ({ subject, config }) =>
          `Would give ${nameOf(subject)} the source's settings, with the level ${config.compatibilityLevel}`,
      ),
  }
}

function given(config: Config): Config {
  return Object.fromEntries(Object.entries(config).filter(([, value]) => value !== null))
}

function covers(config: Config, wanted: Config): boolean {
  return isDeepStrictEqual({ ...config, ...wanted }, config)
}
