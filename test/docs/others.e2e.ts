import { testPages } from './follow.ts'
import { PARTS } from './pages.ts'

testPages(PARTS.others)
