import { allHold } from '../all-hold.ts'
import { security } from './index.ts'

allHold(security, 1, 10)
