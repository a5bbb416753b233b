/** The `highwater` command as a process. */
import { runProgram } from './program.ts'
import { endWithReader } from './stdout.ts'
import { ignoreStraySignals } from './stop-signal.ts'

ignoreStraySignals()
endWithReader()
process.exitCode = await runProgram(process.argv.slice(2))
