import { storage } from '../storage/index.ts'
import { allHold } from './all-hold.ts'

allHold(storage, 501, 500)
