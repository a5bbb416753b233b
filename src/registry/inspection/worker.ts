/** The entry of the thread that parses and compares schemas. */
import { joinParent } from '../../io/node/worker-threads/index.ts'
import { newInspector } from './inspector.ts'

joinParent(() => newInspector())
