import { expect, it } from 'vitest'
import { onWindows } from './windows-command.ts'

const env = { Path: 'C:\\tools;"C:\\Program Files\\nodejs"', PATHEXT: '.EXE;.CMD' }
const NPM = 'C:\\Program Files\\nodejs\\npm.cmd'
const FILES = [NPM, 'C:\\Program Files\\nodejs\\npm', 'C:\\tools\\go.exe', 'C:\\tools\\go.cmd']

const isFile = (path: string) => FILES.some((file) => file.toLowerCase() === path.toLowerCase())
const invoke = (file: string, ...args: string[]) => onWindows({ file, args, env }, isFile)

it.each(['npm', 'npm.cmd', 'C:/Program Files/nodejs/npm'])('%s is run by cmd.exe', (command) => {
  const { file, args, windowsVerbatimArguments } = invoke(command, 'test')
  expect([file, windowsVerbatimArguments]).toEqual(['cmd.exe', true])
  expect(args.join(' ').toLowerCase()).toBe(`/d /v:off /s /c ""${NPM}" test"`.toLowerCase())
})

it.each(['go', 'missing'])('%s is left to spawn', (file) => {
  expect(invoke(file, '%a%')).toEqual({ file, args: ['%a%'], env })
})

it.each([
  ['', '""'],
  ['a b', '"a b"'],
  ['a|b', '"a|b"'],
  ['--workers=50%', '"--workers=50%"'],
  ['say "a & b"', '"say ""a & b"""'],
  ['C:\\a b\\', '"C:\\a b\\\\"'],
  ['a\\"b', '"a\\\\""b"'],
])('the argument %j stays between quotes', (arg, quoted) => {
  expect(invoke('npm.cmd', arg).args.at(-1)).toBe(`""${NPM}" ${quoted}"`)
})

it.each([[['a\nb']], [['%PATH%']], [['%A', 'B%']]])('%j is refused', (args) => {
  expect(() => invoke('npm', ...args)).toThrow('Windows would change')
})
