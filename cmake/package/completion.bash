# Completion of crema's command line. It asks `crema __complete`, and so knows what the installed binary knows.

_crema() {
  local words=() word last=
  # Bash splits HOST:PORT and --option=VALUE into three words each.
  for word in "${COMP_WORDS[@]:1:COMP_CWORD}"; do
    if ((${#words[@]} > 0)) && [[ $word =~ ^[:=]+$ || $last =~ ^[:=]+$ ]]; then
      words[-1]+=$word
    else
      words+=("$word")
    fi
    last=$word
  done
  mapfile -t COMPREPLY < <("${COMP_WORDS[0]}" __complete "${words[@]}" 2>/dev/null)
  if [[ ${COMPREPLY[0]-} == '<files>' ]]; then
    COMPREPLY=()
    compopt -o default
  fi
}

complete -F _crema crema
