/** franz-go. Its checks are in the Go files of this folder. */
import { useBroker } from '../broker.ts'
import { franzGo, programTests } from '../program.ts'

await programTests(franzGo, await useBroker())
