/**
 * Each script passes the words of the line to `mpreg completion candidates`, so it stays valid when mpreg is updated. That command
 * prints a word, a tab and a description on each line, or only `FILES`.
 */
export const FILES = ":files";

// COMP_WORDS is not used, because bash splits it at the colons of a URL and at the = of a flag.
const bash = `_mpreg() {
  local word description words line=\${COMP_LINE:0:COMP_POINT}
  read -a words <<<"$line"
  [[ $line == *[^\\\\][[:space:]] ]] && words+=("")
  COMPREPLY=()
  while IFS=$'\\t' read -r word description; do
    if [[ $word == ${FILES} ]]; then compopt -o default 2>/dev/null; else COMPREPLY+=("\${word#--*=}"); fi
  done < <("$1" completion candidates -- "\${words[@]:1}" 2>/dev/null)
}
complete -F _mpreg mpreg`;

const zsh = `#compdef mpreg
_mpreg() {
  local -a lines
  lines=(\${(f)"$("\${words[1]}" completion candidates -- "\${(@Q)words[2,CURRENT]}" 2>/dev/null)"})
  if [[ $lines == ${FILES} ]]; then
    compset -P '--*='
    _files
  else
    lines=(\${\${\${lines//:/\\\\:}%$'\\t'}/$'\\t'/:})
    _describe mpreg lines
  fi
}
if [[ $funcstack[1] == _mpreg ]]; then _mpreg; else compdef _mpreg mpreg; fi`;

const fish = `function __mpreg_complete
    set -l words (commandline -opc)
    set -l current (commandline -ct)
    set -l lines ($words[1] completion candidates -- $words[2..] "$current" 2>/dev/null)
    if test "$lines" = ${FILES}
        __fish_complete_path "$current"
    else
        string join -- \\n $lines
    end
end
complete -c mpreg -f -a '(__mpreg_complete)'`;

export const SCRIPTS: Readonly<Record<string, string>> = { bash, zsh, fish };
