import { Command } from 'commander'
import { describe, expect, it } from 'vitest'
import { leavesOf, pathOf } from './commands.fixture.ts'
import { commands } from './index.ts'

function helpOf(command: Command): string {
  let help = ''
  command.configureOutput({ writeOut: (text) => (help += text) })
  command.outputHelp()
  return help
}

describe.each(commands)('$name', (entry) => {
  it('is registered under its name, and each command in it has a description and an example', async () => {
    const program = new Command('highwater').enablePositionalOptions()
    const module = await entry.load()
    module.register(program)
    expect(program.commands.map((command) => command.name())).toEqual([entry.name])
    for (const leaf of program.commands.flatMap(leavesOf)) {
      expect(leaf.description(), pathOf(leaf)).not.toBe('')
      for (const argument of leaf.registeredArguments)
        expect(argument.description, `${pathOf(leaf)} ${argument.name()}`).not.toBe('')
      expect(helpOf(leaf)).toContain(`$ ${pathOf(leaf)}`)
    }
  })
})
