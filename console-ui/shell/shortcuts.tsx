/** The keyboard shortcuts of all pages, and the dialog that lists them. */
import { useEffect, useRef, useState } from 'preact/hooks'
import { Dialog, Tick } from '../parts/controls.tsx'
import { Table } from '../parts/table.tsx'
import { shortcutsOn, useKeys } from '../state/keys.ts'
import { href, setParams, useParam } from '../state/route.ts'
import { useRemembered } from '../state/store.ts'
import { PAGES } from './pages.ts'
import type { Page } from './pages.ts'

const HELP = [
  ...PAGES.flatMap(({ key, title }) => (key ? [[`g ${key}`, title]] : [])),
  ['/', 'Search'],
  ['j k', 'Next and previous row; Enter opens it'],
  ['← →', 'Step through the walk'],
  ['Esc', 'Leave a field, close, go up'],
]

export function Shortcuts({ page }: { page: Page | undefined }) {
  const [isOpen, setOpen] = useState(false)
  const [setting, remember] = useRemembered('shortcuts')
  const hasDetail = useParam('open') !== ''
  const lastKey = useRef('')
  useEffect(() => shortcutsOn.set(setting !== 'off'), [setting])
  useKeys((key) => {
    const target = lastKey.current === 'g' ? PAGES.find((it) => it.key === key) : undefined
    lastKey.current = key
    if (target) location.hash = href(target.name)
    else if (key === '?') setOpen(true)
    else if (key === '/') document.querySelector<HTMLElement>('[type=search]')?.focus()
    else if (key === 'j' || key === 'k') focusRow(key === 'j' ? 1 : -1)
    else if (key === 'Escape' && hasDetail) setParams({ open: null })
    else if (key === 'Escape' && page?.parent) location.hash = href(page.parent)
    else return false
    return true
  })
  return (
    <>
      <button class="link" onClick={() => setOpen(true)}>
        Keys (?)
      </button>
      {isOpen && (
        <Dialog title="Keyboard shortcuts" onClose={() => setOpen(false)}>
          <Table
            label="Shortcuts"
            rows={HELP}
            columns={[
              ['Keys', ([keys]) => <kbd>{keys}</kbd>],
              ['Action', ([, action]) => action],
            ]}
          />
          <Tick
            label="Use these shortcuts"
            value={setting !== 'off'}
            onChange={(on) => remember(on ? 'on' : 'off')}
          />
        </Dialog>
      )}
    </>
  )
}

function focusRow(step: number): void {
  const rows = [...document.querySelectorAll<HTMLElement>('main tbody tr')].filter((row) =>
    row.checkVisibility(),
  )
  const row = rows[rows.findIndex((it) => it.contains(document.activeElement)) + step]
  if (row === undefined) return
  row.tabIndex = -1
  const target = row.querySelector<HTMLElement>('a, button') ?? row
  target.focus()
}
