/** What the panels of one topic share. */
import type { ComponentType } from 'preact'
import { useRef } from 'preact/hooks'
import type { TopicOwner } from '../state/contract.ts'
import { session, useLive } from '../state/live.ts'
import { href, useListQuery, usePage, useParam } from '../state/route.ts'
import { useStore } from '../state/store.ts'
import { Search } from './controls.tsx'
import { ServiceMark, ServiceNote } from './service.tsx'
import { More, Table } from './table.tsx'
import { Lead, Loaded } from './text.tsx'
import type { Parent } from './text.tsx'

export interface OfTopic {
  topic: string
}

const TABS = ['Replicas', 'Messages', 'Produce', 'Groups', 'Segments', 'Settings', 'Manage']

export function TopicLink({ topic, page = 'replicas' }: OfTopic & { page?: string }) {
  return <a href={href(page, { topic })}>{topic}</a>
}

export function OwnerLink({ kind, name, isStore }: TopicOwner) {
  return (
    <a href={href(kind, { [kind]: name })}>
      {isStore ? 'store' : kind === 'log' ? 'replicated log' : 'job queue'} {name}
    </a>
  )
}

/** For the panels that change a topic. */
export function OwnerNote({ owner }: { owner: TopicOwner | null | undefined }) {
  return owner ? (
    <p>
      This topic is a part of <OwnerLink {...owner} />. A change that would break the {owner.kind}{' '}
      is refused.
    </p>
  ) : null
}

function TopicTabs({ topic }: OfTopic) {
  const page = usePage()
  const tabs = useStore(session)?.hasRegistry ? [...TABS, 'Schemas'] : TABS
  return (
    <nav aria-label="Topic">
      <strong>{topic}</strong>
      {tabs.map((tab) => (
        <a
          href={href(tab.toLowerCase(), { topic })}
          aria-current={page === tab.toLowerCase() ? 'page' : undefined}
        >
          {tab}
        </a>
      ))}
    </nav>
  )
}

/**
 * The tabs of a topic, and a panel. For a topic that does not exist it offers the nearest name
 * instead. A topic that goes while it is shown keeps its panel, with what the user was doing there.
 */
export function TopicFrame({ topic, children }: OfTopic & Parent) {
  const page = usePage()
  const missing = useLive('missingTopic', { topic }).value
  const wasSeen = useRef(false)
  wasSeen.current ||= missing === null
  if (!missing || wasSeen.current) {
    return (
      <>
        <TopicTabs topic={topic} />
        {page !== 'replicas' && <ServiceNote topics={[topic]} />}
        {children}
      </>
    )
  }
  return (
    <Lead title={`There is no topic ${topic}${missing.isDenied ? ' that you may see' : ''}.`}>
      <p>
        {missing.nearest && (
          <>
            Did you mean <TopicLink topic={missing.nearest} page={page} />?{' '}
          </>
        )}
        See <a href={href('topics')}>all topics</a>.
      </p>
    </Lead>
  )
}

/** Wraps a panel that needs a topic. If the address names none, the user chooses one first. */
export function withTopic(Panel: ComponentType<OfTopic>): ComponentType {
  return function TopicPage() {
    const topic = useParam('topic')
    return topic === '' ? (
      <TopicChooser />
    ) : (
      <TopicFrame topic={topic}>
        <Panel topic={topic} />
      </TopicFrame>
    )
  }
}

function TopicChooser() {
  const page = usePage()
  const live = useLive('topicNames', useListQuery())
  return (
    <>
      <Lead title="Choose a topic." />
      <div class="controls">
        <Search label="Search topics" />
      </div>
      <Loaded live={live}>
        {({ rows, total }) => (
          <>
            <Table
              label="Topics"
              rows={rows}
              keyOf={(it) => it.topic}
              columns={[
                [
                  'Topic',
                  ({ topic }) => <TopicLink topic={topic} page={page} />,
                  undefined,
                  'topic',
                ],
                ['State', (it) => <ServiceMark {...it} />],
              ]}
              empty={
                <>
                  No topic found. Create one under <a href={href('topics')}>Topics</a>.
                </>
              }
            />
            <More total={total} />
          </>
        )}
      </Loaded>
    </>
  )
}
