/** `metalraft completion`: the scripts with which shells complete commands and flags. Each asks this command for the candidates. */

import { Argument, Command } from "#included/commander";
import { say } from "./process/output.js";

const SCRIPTS = {
  bash: `_metalraft() {
  COMPREPLY=($(metalraft completion bash --complete -- "\${COMP_WORDS[@]:1:COMP_CWORD}" 2>/dev/null))
}
complete -o default -F _metalraft metalraft`,
  zsh: `_metalraft() {
  local -a candidates
  candidates=(\${(f)"$(metalraft completion zsh --complete -- "\${(@)words[2,CURRENT]}" 2>/dev/null)"})
  if (( $#candidates )); then compadd -a candidates; else _files; fi
}
compdef _metalraft metalraft`,
  fish: `function __metalraft
  set -l current (commandline -ct)
  metalraft completion fish --complete -- (commandline -opc)[2..-1] "$current" 2>/dev/null
end
complete -c metalraft -a '(__metalraft)'`,
};

const EXAMPLES = `
Put the line for your shell into its start-up file:
  source <(metalraft completion bash)      ~/.bashrc
  source <(metalraft completion zsh)       ~/.zshrc, after compinit
  metalraft completion fish | source       ~/.config/fish/config.fish`;

/**
 * The command `metalraft completion`.
 * @param programFor loads the program with the flags of the command that the words call
 */
export function completionCommand(programFor: (words: readonly string[]) => Promise<Command>): Command {
  return new Command("completion")
    .addArgument(new Argument("<shell>", "the shell").choices(Object.keys(SCRIPTS)))
    .argument("[words...]", "with --complete: the command line so far")
    .option("--complete", "print the candidates for the last of the words")
    .addHelpText("after", EXAMPLES)
    .action(async (shell: keyof typeof SCRIPTS, words: string[], { complete }: { complete?: true }) => {
      if (complete === undefined) return say(SCRIPTS[shell]);
      const before = words.slice(0, -1);
      for (const word of candidates(await programFor(before), before, words.at(-1) ?? "")) say(word);
    });
}

/** The words that begin with `start` and may follow `before`. With an empty list, the shell completes a file's name. */
function candidates(program: Command, before: readonly string[], start: string): string[] {
  let command = program;
  const options = [];
  for (const word of before) {
    const below = command.commands.find((one) => one.name() === word);
    if (below === undefined) continue;
    command = below;
    options.push(...below.options.filter(({ hidden }) => !hidden));
  }
  const awaited = options.find(({ long, required }) => required && long === before.at(-1));
  const flags = [...options.flatMap(({ long }) => long ?? []), "--help"];
  const names = command.commands.map((one) => one.name());
  const words = awaited === undefined ? (start.startsWith("-") ? flags : names) : (awaited.argChoices ?? []);
  return words.filter((word) => word.startsWith(start));
}
