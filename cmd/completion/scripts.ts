import type { CommandNode, Completion } from './words.ts';

/**
 * Generators of completion scripts, by shell. A script finds the subcommand from the words typed so
 * far, and offers its subcommands, argument values and options.
 */
export const SCRIPTS = { bash, zsh, fish };

function bash(nodes: readonly CommandNode[]): string {
  const list = (words: readonly Completion[]) => `'${words.map(({ text }) => text).join(' ')}'`;
  const cases = nodes.map(({ path, words, options }) => {
    const valued = list(options.filter(({ takesValue }) => takesValue));
    return `    '${path}') names=${list(words)} flags=${list(options)} valued=${valued} ;;`;
  });
  return `_evenkeel_place() {
  case "$1" in
${cases.join('\n')}
    *) return 1 ;;
  esac
}
_evenkeel() {
  local place=evenkeel typed="\${COMP_WORDS[COMP_CWORD]}" names flags valued i
  _evenkeel_place "$place"
  for ((i = 1; i < COMP_CWORD; i++)); do
    _evenkeel_place "$place \${COMP_WORDS[i]}" && place="$place \${COMP_WORDS[i]}"
  done
  COMPREPLY=()
  [[ " $valued " == *" \${COMP_WORDS[COMP_CWORD-1]} "* ]] && return
  [[ $typed == -* ]] && names=$flags
  COMPREPLY=($(compgen -W "$names" -- "$typed"))
}
complete -o default -F _evenkeel evenkeel`;
}

function zsh(nodes: readonly CommandNode[]): string {
  return `autoload -U +X bashcompinit && bashcompinit\n${bash(nodes)}`;
}

function fish(nodes: readonly CommandNode[]): string {
  const quoted = (text: string) => `'${text.replace(/['\\]/g, '\\$&')}'`;
  const lines = nodes.flatMap(({ path, words, options }) => {
    const offer = (what: string, { description }: Completion) =>
      `complete -c evenkeel -n '__evenkeel_at ${path}' ${what} -d ${quoted(description)}`;
    return [
      ...words.map((word) => offer(`-f -a ${word.text}`, word)),
      ...options.map((one) => offer(`-l ${one.text.slice(2)}${one.takesValue ? ' -r' : ''}`, one)),
    ];
  });
  return `function __evenkeel_at
  set -l place evenkeel
  for word in (commandline -opc)
    contains -- "$place $word" ${nodes.map(({ path }) => quoted(path)).join(' ')}
    and set place "$place $word"
  end
  test "$place" = "$argv"
end
${lines.join('\n')}`;
}
