/** The frame around every panel. */
import { useLayoutEffect, useRef } from 'preact/hooks'
import { Lead, Mark, Time } from '../parts/text.tsx'
import { count, downText } from '../state/format.ts'
import { outage, session, useLive } from '../state/live.ts'
import { href, usePage, useParam } from '../state/route.ts'
import { Store, useRemembered, useStore } from '../state/store.ts'
import { visible } from '../state/visible-text.ts'
import { Glossary } from './glossary.tsx'
import { PageLinks, SectionLinks } from './navigation.tsx'
import { pageNamed } from './pages.ts'
import { Shortcuts } from './shortcuts.tsx'

const darkQuery = matchMedia('(prefers-color-scheme: dark)')
const systemIsDark = new Store(darkQuery.matches)
darkQuery.addEventListener('change', ({ matches }) => systemIsDark.set(matches))

export function App() {
  const page = pageNamed(usePage())
  const subject = ['topic', 'group', 'queue', 'log', 'subject'].map(useParam).join('')
  const main = useRef<HTMLElement>(null)
  useLayoutEffect(() => {
    document.title = [visible(subject), page?.title, 'Highwater'].filter(Boolean).join(' · ')
    main.current?.focus({ preventScroll: true })
    scrollTo(0, 0)
  }, [page, subject])
  return (
    <>
      <header>
        <strong>Highwater</strong>
        <SectionLinks page={page} />
        <span role="status">
          <Trouble />
        </span>
      </header>
      <PageLinks page={page} />
      <main ref={main} tabIndex={-1} aria-label={page?.title}>
        <Outage />
        {page ? <page.Panel key={subject} /> : <Lead title="There is no such page." />}
      </main>
      <footer>
        <ServedBy />
        <Glossary />
        <SchemeSwitch />
        <Shortcuts page={page} />
      </footer>
    </>
  )
}

/** Empty while all is well. */
function Trouble() {
  const { findings = [] } = useLive('findings', {}).value ?? {}
  const { downNodes = [] } = useLive('outage', {}).value ?? {}
  const serious = findings.filter(({ severity }) => severity !== 'note')
  if (serious.length + downNodes.length === 0) return null
  return (
    <Mark tone={downNodes.length > 0 || serious[0]?.severity === 'critical' ? 'bad' : 'warn'}>
      <a href={href('overview')}>
        {downNodes.length > 0 ? downText(downNodes) : count(serious.length, 'problem')}
      </a>
    </Mark>
  )
}

function Outage() {
  const broken = useStore(outage)
  return (
    broken && (
      <div class="lead bad" role="alert">
        <Mark tone="bad">
          <strong>
            No new figures since <Time ms={broken.sinceMs} />.
          </strong>{' '}
          {broken.reason}. This page keeps trying.
        </Mark>
      </div>
    )
  )
}

function ServedBy() {
  const { value } = useLive('session', {})
  useLayoutEffect(() => session.set(value), [value])
  return (
    <span>
      {value && `Served by node ${value.nodeId}.`}{' '}
      {value?.principal && `You are ${value.principal}. `}
      {value?.principal === 'User:ANONYMOUS' && <a href="console/login">Log in</a>}{' '}
      {value?.noChanges && `Read only: ${value.noChanges}.`}
    </span>
  )
}

function SchemeSwitch() {
  const [scheme, remember] = useRemembered('scheme')
  useLayoutEffect(() => {
    document.documentElement.style.colorScheme = scheme
  }, [scheme])
  const prefersDark = useStore(systemIsDark)
  const isDark = scheme ? scheme === 'dark' : prefersDark
  return (
    <button class="link" onClick={() => remember(isDark ? 'light' : 'dark')}>
      {isDark ? 'Light' : 'Dark'} colours
    </button>
  )
}
