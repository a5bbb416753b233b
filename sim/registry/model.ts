/** What one subject of a registry on a single machine would answer. It shares no code with the module. */

/** An Avro record, as the names of its fields: `a b?` has a required `a`, and a `b` with a default. */
export type Shape = string

export const LEVELS = ['NONE', 'BACKWARD', 'FORWARD', 'FULL', 'FULL_TRANSITIVE'] as const
type Level = (typeof LEVELS)[number]

export type Request =
  | { readonly kind: 'register' | 'lookUp'; readonly shape: Shape }
  | { readonly kind: 'list' | 'getLevel' }
  | { readonly kind: 'setLevel'; readonly level: Level }
  /** Without a version, the whole subject. */
  | { readonly kind: 'delete'; readonly version?: number; readonly isPermanent: boolean }

export function isChange({ kind }: Request): boolean {
  return kind === 'register' || kind === 'setLevel' || kind === 'delete'
}

export interface Version {
  readonly version: number
  readonly shape: Shape
  readonly isDeleted: boolean
}

export interface Subject {
  readonly versions: readonly Version[]
  readonly level: Level | null
}

export const NEW_SUBJECT: Subject = { versions: [], level: null }

/** An answer is an error code, or the part of a response that the model knows. */
type Step = readonly [answer: string, next?: Subject]

export function step(subject: Subject, request: Request): Step {
  switch (request.kind) {
    case 'register':
      return register(subject, request.shape)
    case 'lookUp': {
      const found = liveOf(subject).findLast(({ shape }) => shape === request.shape)
      return [found ? `v${found.version}` : liveOf(subject).length > 0 ? '40403' : '40401']
    }
    case 'list':
      return [listText(subject.versions)]
    case 'getLevel':
      return [subject.level ?? '40408']
    case 'setLevel':
      return [request.level, { ...subject, level: request.level }]
    case 'delete':
      return remove(subject, request.version, request.isPermanent)
  }
}

export function listText(versions: readonly Version[]): string {
  return `[${versions.map((it) => `${it.isDeleted ? '-' : ''}v${it.version} ${it.shape}`).join(', ')}]`
}

function liveOf({ versions }: Subject): Version[] {
  return versions.filter(({ isDeleted }) => !isDeleted)
}

function register(subject: Subject, shape: Shape): Step {
  const live = liveOf(subject)
  const known = live.findLast((it) => it.shape === shape)
  if (known !== undefined) return [`v${known.version}`]
  const level = subject.level ?? 'BACKWARD'
  const agrees = ({ shape: old }: Version): boolean =>
    (level === 'FORWARD' || reads(shape, old)) && (level === 'BACKWARD' || reads(old, shape))
  const peers = level === 'NONE' ? [] : level === 'FULL_TRANSITIVE' ? live : live.slice(-1)
  if (!peers.every(agrees)) return ['40901']
  const version = 1 + (subject.versions.at(-1)?.version ?? 0)
  // A schema that comes back takes the place of its deleted version.
  const others = subject.versions.filter((it) => it.shape !== shape)
  const versions = [...others, { version, shape, isDeleted: false }]
  return [`v${version}`, { ...subject, versions }]
}

function reads(reader: Shape, writer: Shape): boolean {
  const written = writer.replaceAll('?', '').split(' ')
  return reader.split(' ').every((field) => field.endsWith('?') || written.includes(field))
}

function remove(subject: Subject, version: number | undefined, isPermanent: boolean): Step {
  const named = subject.versions.filter((it) => it.version === (version ?? it.version))
  if (named.length === 0) return [subject.versions.length === 0 ? '40401' : '40402']
  const live = named.filter(({ isDeleted }) => !isDeleted)
  const numbersOf = (versions: readonly Version[]) => `v${versions.map((it) => it.version).join()}`
  if (isPermanent) {
    if (live.length > 0) return [version === undefined ? '40405' : '40407']
    const versions = subject.versions.filter((it) => !named.includes(it))
    return [numbersOf(named), versions.length === 0 ? NEW_SUBJECT : { ...subject, versions }]
  }
  if (live.length === 0) return [version === undefined ? '40404' : '40406']
  const versions = subject.versions.map((it) =>
    live.includes(it) ? { ...it, isDeleted: true } : it,
  )
  return [numbersOf(live), { ...subject, versions }]
}
