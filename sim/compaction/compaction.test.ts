import { allHold } from '../all-hold.ts'
import { compaction } from './index.ts'

allHold(compaction, 1, 30)
