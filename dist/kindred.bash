# Completion for bash, and for zsh after `autoload bashcompinit && bashcompinit`. The program lists the candidates.
# shellcheck shell=bash
_kindred() {
	local current=${COMP_WORDS[COMP_CWORD]} command=${COMP_WORDS[1]} words
	if [ "$COMP_CWORD" = 1 ]; then
		words=$(kindred --help | awk '/^  [a-z]/ { print $1 }')
	elif [ "$COMP_CWORD" = 2 ] && [ "$command" = repair ]; then
		words="status start pause resume"
	elif [[ $current == -* ]]; then
		[ "$command" != repair ] || command="repair ${COMP_WORDS[2]}"
		# shellcheck disable=SC2086 # of two words, as repair start
		words=$(kindred $command --help | grep -oE -- '^ +(-[a-z], )?--[a-z-]+' | grep -oE -- '--[a-z-]+')
	fi
	mapfile -t COMPREPLY < <(compgen -W "$words" -- "$current")
}
complete -o default -F _kindred kindred
