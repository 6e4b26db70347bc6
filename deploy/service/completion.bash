# Completion for cartwheel and cartwheelctl in bash. It takes all words from the program's --help.

_cartwheel_options() { "$@" --help 2> /dev/null | sed -n 's/^  \(-[-a-z]*\).*/\1/p'; }

# The help lists them as "CHANGE   a (a remark), b or c".
_cartwheel_changes() {
  "$@" --help 2> /dev/null | sed -nE '/^  CHANGE /{s/CHANGE|\([^)]*\)|,| or / /g;p}'
}

_cartwheel() {
  local program=$1 current=$2 words='' word command=''
  if [[ ${program##*/} == cartwheelctl ]]; then
    words=$("$program" --help 2> /dev/null | sed -n '/^Subcommands:/,$s/^  \([a-z]*\) .*/\1/p')
    for word in "${COMP_WORDS[@]:1:COMP_CWORD-1}"; do
      [[ -z $command && $'\n'$words$'\n' == *$'\n'"$word"$'\n'* ]] && command=$word
    done
    [[ -z $command && $3 != @(--cacert|--cert|--key) ]] || words=''
    [[ $3 != @(plan|sites) ]] || words=$(_cartwheel_changes "$program" "$3")
  fi
  if [[ $current == -* ]]; then
    words=$(_cartwheel_options "$program"; [[ -z $command ]] || _cartwheel_options "$program" "$command")
  fi
  mapfile -t COMPREPLY < <(compgen -W "$words" -- "$current" | sort -u)
}

complete -o default -F _cartwheel cartwheel cartwheelctl
