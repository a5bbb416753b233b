/** The settings of a topic or of all brokers, compared with the defaults, with each other, and with a file. */
import { useState } from 'preact/hooks'
import { getProperties } from 'properties-file'
import { Field, Search, Tick } from '../parts/controls.tsx'
import { exact, SettingValue } from '../parts/setting-value.tsx'
import { Table } from '../parts/table.tsx'
import type { Column } from '../parts/table.tsx'
import { Lead, Loaded, Mark, Problem, Unknown } from '../parts/text.tsx'
import { TopicFrame } from '../parts/topic-frame.tsx'
import { useTask } from '../state/calls.ts'
import type { Settings } from '../state/contract.ts'
import { textOf } from '../state/files.ts'
import { count, size } from '../state/format.ts'
import { useLive } from '../state/live.ts'
import { setParams, useParam } from '../state/route.ts'
import { SettingDialog } from './setting-dialog.tsx'

type Row = Settings['rows'][number]
type Properties = ReadonlyMap<string, string>

const FILE_BYTES_MAX = 1024 * 1024
/** These decide when records are deleted, so they are listed also with their defaults. */
const RETENTION = /^(log\.)?(retention\.(ms|hours|bytes)|cleanup\.policy)$/

export function SettingsPanel() {
  const topic = useParam('topic')
  const panel = <SettingsOf topic={topic} />
  return topic ? <TopicFrame topic={topic}>{panel}</TopicFrame> : panel
}

/** @param topic empty: the brokers */
function SettingsOf({ topic }: { topic: string }) {
  const live = useLive('settings', { topic })
  const showsAll = useParam('all') !== ''
  const file = useTask<Properties>()
  const compare = (files: FileList | null | undefined): void => {
    const first = files?.[0]
    if (first) file.run(() => readProperties(first))
  }
  const drop = (event: DragEvent): void => {
    event.preventDefault()
    compare(event.dataTransfer?.files)
  }
  return (
    <div onDragOver={(event) => event.preventDefault()} onDrop={drop}>
      <Lead title={live.value ? sentenceOf(live.value) : 'Settings'} />
      <div class="controls">
        <Search label="Search settings" />
        <Tick
          label="Show defaults too"
          value={showsAll}
          onChange={(isOn) => setParams({ all: isOn ? 1 : null })}
        />
        <Field label="Compare with a properties file, or drop one here. It stays in your browser.">
          <input type="file" onChange={(event) => compare(event.currentTarget.files)} />
        </Field>
      </div>
      <Problem text={file.error} />
      <Loaded live={live}>
        {(settings) => (
          <SettingTable {...settings} topic={topic} showsAll={showsAll} file={file.result} />
        )}
      </Loaded>
    </div>
  )
}

async function readProperties(file: File): Promise<Properties> {
  if (file.size > FILE_BYTES_MAX)
    throw new Error(`Cannot compare with ${file.name}: it is larger than ${size(FILE_BYTES_MAX)}`)
  return new Map(
    Object.entries(getProperties(await textOf(file))).map(([key, value]) => [key, value.trim()]),
  )
}

function isSet({ values }: Row): boolean {
  return values.some(({ source }) => source !== 'default')
}

function isIdle(row: Row): boolean {
  return isSet(row) && row.withoutEffect !== null
}

function differs({ values }: Row): boolean {
  return new Set(values.map(({ value }) => value)).size > 1
}

function differsFromFile({ key, values, isSecret }: Row, file: Properties | undefined): boolean {
  const text = file?.get(key)
  return !isSecret && text !== undefined && values.some(({ value }) => value !== exact(key, text))
}

function setBy({ values }: Row): string {
  const sources = values.map(({ source }) =>
    source === 'file' ? 'start-up configuration' : source,
  )
  return [...new Set(sources)].join(', ')
}

function sentenceOf({ rows, owners }: Settings): string {
  const set = `${count(rows.filter(isSet).length, 'setting is', 'settings are')} set; the others have their defaults.`
  const idle = rows.filter(isIdle).length
  return [
    set,
    idle > 0 && `${count(idle, 'is', 'are')} set without effect.`,
    owners.length > 1 &&
      `${count(rows.filter(differs).length, 'differs', 'differ')} between nodes.`,
  ]
    .filter(Boolean)
    .join(' ')
}

function SettingTable({
  rows,
  owners,
  unknown,
  topic,
  showsAll,
  file,
}: Settings & { topic: string; showsAll: boolean; file: Properties | undefined }) {
  const search = useParam('q').toLowerCase()
  const [openKey, setOpenKey] = useState<string | null>(null)
  const open = rows.find(({ key }) => key === openKey)
  const rank = (row: Row): number =>
    4 * Number(differsFromFile(row, file)) + 2 * Number(isIdle(row)) + Number(differs(row))
  const shown = rows
    .filter((row) =>
      search
        ? row.key.includes(search)
        : showsAll || isSet(row) || RETENTION.test(row.key) || file?.has(row.key),
    )
    .sort((a, b) => rank(b) - rank(a))
  const foreign = [...(file?.keys() ?? [])].filter((key) => !rows.some((row) => row.key === key))
  const values = (row: Row) => {
    const texts = row.values.map(({ value }) =>
      row.isSecret ? '(secret)' : <SettingValue name={row.key} value={value} />,
    )
    return differs(row)
      ? texts.map((text, index) => (
          <div>
            <span class="soft">{owners[index]}:</span> {text}
          </div>
        ))
      : texts[0]
  }
  const inFile = (row: Row) => {
    if (!file?.has(row.key)) return '–'
    if (row.isSecret) return 'not compared'
    return differsFromFile(row, file) ? (
      <Mark tone="warn">differs: {file.get(row.key)}</Mark>
    ) : (
      'same'
    )
  }
  const columns: Array<Column<Row> | false> = [
    [
      'Setting',
      (row) => (
        <button class="link mono" onClick={() => setOpenKey(row.key)}>
          {row.key}
        </button>
      ),
      'code',
      (row) => row.key,
    ],
    [
      'Value',
      (row) => (
        <>
          {values(row)}
          {row.withoutEffect && (
            <div>
              <Mark tone={isSet(row) ? 'warn' : 'calm'}>no effect: {row.withoutEffect}</Mark>
            </div>
          )}
        </>
      ),
      'code',
    ],
    ['Set by', setBy, 'word', setBy],
    ['Default', (row) => <SettingValue name={row.key} value={row.byDefault} />, 'code'],
    file !== undefined && ['In your file', inFile, 'code'],
  ]
  return (
    <>
      {foreign.length > 0 && (
        <p>
          <Mark tone="warn">
            In your file, but not known here: <code>{foreign.join(', ')}</code>
          </Mark>
        </p>
      )}
      <Table
        label="Settings"
        rows={shown}
        keyOf={(row) => row.key}
        columns={columns}
        empty="No setting found. Search for one, or show the defaults too."
      />
      <Unknown reasons={unknown} />
      {open && <SettingDialog row={open} topic={topic} onClose={() => setOpenKey(null)} />}
    </>
  )
}
