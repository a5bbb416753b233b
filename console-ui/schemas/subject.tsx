/** One version of a subject, and how it differs from another. */
import { useMemo } from 'preact/hooks'
import { SCHEMA_NAMES } from '../decode/bytes.ts'
import { Select } from '../parts/controls.tsx'
import { Table } from '../parts/table.tsx'
import { Lead, Loaded } from '../parts/text.tsx'
import type { Subject, SubjectVersion, VersionName } from '../state/contract.ts'
import { download } from '../state/download.ts'
import { count, number } from '../state/format.ts'
import { setParams, useNumberParam, useParam } from '../state/route.ts'
import { Difference } from './difference.tsx'
import { IfRegistry, useRead, VersionLink } from './parts.tsx'
import { readable } from './readable.ts'
import { Subjects } from './subjects.tsx'

/** A browser needs seconds to lay out megabytes. */
const SHOWN_CHARS_MAX = 200_000
const ENDINGS = { AVRO: 'avsc', PROTOBUF: 'proto', JSON: 'json' }
const PROMISES = new Map([
  ['BACKWARD', 'read what was written with'],
  ['FORWARD', 'write what can be read with'],
  ['FULL', 'be compatible in both directions with'],
])

export function SubjectPanel() {
  const subject = useParam('subject')
  if (subject === '') return <Subjects />
  return (
    <IfRegistry>
      <LoadedSubject subject={subject} />
    </IfRegistry>
  )
}

function LoadedSubject({ subject }: { subject: string }) {
  return (
    <Loaded live={useRead('subject', { subject })} title={subject}>
      {(value) => <Versions subject={subject} {...value} />}
    </Loaded>
  )
}

/** Without parameters: the latest version, compared with the one before it. */
function Versions({ subject, versions, level }: Subject & { subject: string }) {
  const live = versions.filter(({ isDeleted }) => !isDeleted)
  const version = useNumberParam('version') ?? (live.at(-1) ?? versions.at(-1))?.version ?? 1
  const previous = live.findLast((it) => it.version < version)?.version ?? null
  const chosen = useNumberParam('from')
  const from = useParam('from') === '' ? previous : chosen
  const options = versions
    .map((it) => [`${it.version}`, `${it.version}${it.isDeleted ? ', deleted' : ''}`] as const)
    .toReversed()
  const deleted = versions.length - live.length
  const rest = deleted > 0 ? `, and ${number(deleted)} deleted` : ''
  return (
    <>
      <Lead title={`${subject} has ${count(live.length, 'version')}${rest}.`}>
        <p class="soft">
          Its compatibility level is {level ?? 'unknown'}
          {meaningOf(level ?? '')}.
        </p>
      </Lead>
      <div class="controls">
        <Select
          label="Version"
          value={`${version}`}
          options={options}
          onChange={(it) => setParams({ version: it })}
        />
        <Select
          label="Compare with"
          value={`${from ?? 'none'}`}
          options={[['none', 'none'], ...options]}
          onChange={(it) => setParams({ version, from: it })}
        />
      </div>
      <Version subject={subject} version={version} from={from} />
    </>
  )
}

function meaningOf(level: string): string {
  if (level === 'NONE') return ': a new version is not compared with earlier ones'
  const [kind = '', transitive] = level.split('_')
  const promise = PROMISES.get(kind)
  return promise
    ? `: a new version must ${promise} ${transitive ? 'all earlier ones' : 'the latest'}`
    : ''
}

function Version({ from, ...name }: VersionName & { from: number | null }) {
  return (
    <Loaded live={useRead('subjectVersion', name)}>
      {(shown) => (
        <>
          {from !== null && <Compared from={from} to={shown} />}
          <Text {...shown} />
          <References {...shown} />
        </>
      )}
    </Loaded>
  )
}

function Compared({ from, to }: { from: number; to: SubjectVersion }) {
  return (
    <Loaded live={useRead('subjectVersion', { subject: to.subject, version: from })}>
      {(other) => <Difference key={`${other.version} ${to.version}`} from={other} to={to} />}
    </Loaded>
  )
}

function Text(shown: SubjectVersion) {
  const { subject, version, id, type } = shown
  const text = useMemo(() => readable(shown), [version])
  return (
    <section>
      <h2>Version {version}</h2>
      <p>
        {SCHEMA_NAMES[type]}, id {id}.{' '}
        {text.length > SHOWN_CHARS_MAX &&
          `The first ${number(SHOWN_CHARS_MAX)} of ${number(text.length)} characters are shown. `}
        <button
          class="link"
          onClick={() => download([`${text}\n`], `${subject}-${version}.${ENDINGS[type]}`)}
        >
          Download
        </button>
      </p>
      <pre tabIndex={0}>{text.slice(0, SHOWN_CHARS_MAX)}</pre>
    </section>
  )
}

function References({ subject, version, references }: SubjectVersion) {
  const referrers = useRead('referrers', { subject, version })
  return (
    <div class="columns">
      <section>
        <h2>It refers to</h2>
        <Table
          label="References"
          rows={references}
          columns={[
            ['Version', (it) => <VersionLink {...it} />],
            ['Under the name', (it) => it.name, 'code'],
          ]}
          empty="No schema that you can see."
        />
      </section>
      <section>
        <h2>It is referred to by</h2>
        <Loaded live={referrers}>
          {({ rows, leftOut }) => (
            <>
              <Table
                label="Referrers"
                rows={rows}
                columns={[['Version', (it) => <VersionLink {...it} />]]}
                empty={leftOut === 0 && 'No schema that you can see.'}
              />
              {leftOut > 0 && (
                <p class="soft">{count(leftOut, 'schema is', 'schemas are')} not shown.</p>
              )}
            </>
          )}
        </Loaded>
      </section>
    </div>
  )
}
