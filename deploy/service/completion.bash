# Completion for cartwheel and cartwheelctl in bash. It asks the program's --help, so it is never stale.

_cartwheel_options() { "$@" --help 2> /dev/null | sed -n 's/^  \(-[-a-z]*\).*/\1/p'; }

_cartwheel() {
  local program=$1 current=$2 words='' word command=''
  if [[ ${program##*/} == cartwheelctl ]]; then
    words=$("$program" --help 2> /dev/null | sed -n '/^Subcommands:/,$s/^  \([a-z]*\) .*/\1/p')
    for word in "${COMP_WORDS[@]:1:COMP_CWORD-1}"; do
      [[ -z $command && $'\n'$words$'\n' == *$'\n'"$word"$'\n'* ]] && command=$word
    done
    [[ -z $command && $3 != @(--cacert|--cert|--key) ]] || words=''
    [[ $3 != plan ]] || words='join leave remove'
    [[ $3 != sites ]] || words='rename home away remove'
  fi
  if [[ $current == -* ]]; then
    words=$(_cartwheel_options "$program"; [[ -z $command ]] || _cartwheel_options "$program" "$command")
  fi
  mapfile -t COMPREPLY < <(compgen -W "$words" -- "$current" | sort -u)
}

complete -o default -F _cartwheel cartwheel cartwheelctl
