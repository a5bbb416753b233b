/** The two rows of links: the sections in the header, and below it the pages of the open section. */
import { href, useParam } from '../state/route.ts'
import { pageNamed, SECTIONS } from './pages.ts'
import type { Page } from './pages.ts'

interface Props {
  page: Page | undefined
}

/** The listed page that stands for `page`: itself, or else its parent. */
function listedFor(page: Page | undefined): string {
  if (page === undefined) return ''
  return SECTIONS.some(({ pages }) => pages.includes(page.name)) ? page.name : (page.parent ?? '')
}

export function SectionLinks({ page }: Props) {
  // The groups, settings and schemas of one topic are tabs of that topic.
  const listed = useParam('topic') ? 'topics' : listedFor(page)
  return (
    <nav aria-label="Sections">
      {SECTIONS.map(({ title, pages }) => (
        <a href={href(pages[0])} aria-current={pages.includes(listed) ? 'true' : undefined}>
          {title}
        </a>
      ))}
    </nav>
  )
}

/** Empty for a section with one page, and for one topic, whose own tabs take this place. */
export function PageLinks({ page }: Props) {
  const listed = listedFor(page)
  const section = SECTIONS.find(({ pages }) => pages.includes(listed))
  if (useParam('topic') || section === undefined || section.pages.length === 1) return null
  return (
    <nav aria-label={section.title}>
      {section.pages.map((name) => (
        <a href={href(name)} aria-current={name === listed ? 'page' : undefined}>
          {pageNamed(name)?.title}
        </a>
      ))}
    </nav>
  )
}
