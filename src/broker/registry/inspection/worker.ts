/** The entry of the thread that parses and compares schemas. */
import { joinParent } from '#foundation/io/node/worker-threads'
import { newInspector } from './inspector.ts'

joinParent(() => newInspector())
