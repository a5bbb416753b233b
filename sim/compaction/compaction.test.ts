import { allHold } from '../seeds/all-hold.ts'
import { compaction } from './index.ts'

allHold(compaction, 1, 30)
