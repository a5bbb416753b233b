import { cluster } from '../cluster/index.ts'
import { allHold } from './all-hold.ts'

allHold(cluster, 1, 250)
