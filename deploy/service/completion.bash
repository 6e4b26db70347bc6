# Completion for cartwheel and cartwheelctl in bash. It takes all words from the program's --help.

_cartwheel_options() { "$@" --help 2> /dev/null | sed -n 's/^  \(-[-a-z]*\).*/\1/p'; }

# The help lists an argument's words as "CHANGE   a (a remark), b or c".
_cartwheel_choices() {
  "$@" --help 2> /dev/null | sed -nE '/^  (ACTION|CHANGE|LAYOUT|MODE) /{s/^  [A-Z]+|REQUIRED|\([^)]*\)|,| or / /g;p}'
}

_cartwheel() {
  local program=$1 current=$2 words='' word command=''
  if [[ ${program##*/} == cartwheelctl ]]; then
    words=$("$program" --help 2> /dev/null | sed -n '/^Subcommands:/,$s/^  \([a-z]*\) .*/\1/p')
    for word in "${COMP_WORDS[@]:1:COMP_CWORD-1}"; do
      [[ -z $command && $'\n'$words$'\n' == *$'\n'"$word"$'\n'* ]] && command=$word
    done
    [[ -z $command && $3 != @(--cacert|--cert|--key) ]] || words=''
    [[ $3 != @(config|plan|sites) ]] || words=$(_cartwheel_choices "$program" "$3")
    [[ $3 != --until ]] || words=before-flush
    [[ $3 != --format ]] || words='redis valkey'
    if [[ $command == config && $3 == @(get|set) ]]; then
      words=$(_cartwheel_options "${program%ctl}" | sed -E '/^--(check-config|help|version)$/d;s/^--//')
    fi
    if [[ $command == @(layout|strict) && ${COMP_WORDS[COMP_CWORD-2]} == "$command" ]]; then
      words=$(_cartwheel_choices "$program" "$command")
    fi
  fi
  if [[ $current == -* ]]; then
    words=$(_cartwheel_options "$program"; [[ -z $command ]] || _cartwheel_options "$program" "$command")
  fi
  mapfile -t COMPREPLY < <(compgen -W "$words" -- "$current" | sort -u)
}

complete -o default -F _cartwheel cartwheel cartwheelctl
