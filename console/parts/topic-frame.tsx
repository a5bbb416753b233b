/** What the panels of one topic share. */
import type { ComponentType } from 'preact'
import { useLive } from '../state/live.ts'
import { href, useListQuery, usePage, useParam } from '../state/route.ts'
import { Search } from './controls.tsx'
import { More, Table } from './table.tsx'
import { Lead, Loaded } from './text.tsx'

export interface OfTopic {
  topic: string
}

const TABS = ['Replicas', 'Messages', 'Produce', 'Groups', 'Segments', 'Settings']

export function TopicLink({ topic, page = 'replicas' }: OfTopic & { page?: string }) {
  return <a href={href(page, { topic })}>{topic}</a>
}

export function TopicTabs({ topic }: OfTopic) {
  const page = usePage()
  return (
    <nav aria-label="Topic">
      <strong>{topic}</strong>
      {TABS.map((tab) => (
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

/** Wraps a panel that needs a topic. If the address names none, the user chooses one first. */
export function withTopic(Panel: ComponentType<OfTopic>): ComponentType {
  return function TopicFrame() {
    const topic = useParam('topic')
    return topic === '' ? (
      <TopicChooser />
    ) : (
      <>
        <TopicTabs topic={topic} />
        <Panel topic={topic} />
      </>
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
              keyOf={String}
              columns={[['Topic', (topic) => <TopicLink topic={topic} page={page} />]]}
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
