#!/bin/bash
# Makes a failure within the command of --exec or --pipe fail the run, unless the command tests it.
# `set -e -o pipefail` would also fail healthy commands, such as `grep x | sort` or `yes | head -1`.
#
# spool embeds this file without its comments and indentation, and starts bash 4.4 or later as
#
#   bash --norc -c 'eval "$1"; shift; COMMAND' bash "SETTINGS; THIS FILE"
#
# The settings, which shell_command.cc derives from the command, are these variables:
#
#   spool_report_fd     Each failure appends a line such as `3 0:gzip > t` to this descriptor,
#                       with the status of each stage, and the last simple command.
#   spool_is_filter     It is 1 for --pipe, which may end with a search that finds nothing.
#   spool_reads_status  It is 1 if the command reads $?.
#   spool_searches      The names of the searches: programs such as grep and diff, whose status 1
#                       ("no match") is a result and not a failure.
#   spool_wrapped       The command's words that name a search, or a program that may start one.
#   spool_excused       The last stages of the pipelines that `|| true` follows, as in `|sort>t|`.
#
# The command shares this shell, so every global name begins with spool_.
# shellcheck disable=SC2154  # spool assigns the settings

spool_shell=$$
# In a subshell: the shell that has forked it, and the function in which it began.
spool_parent=
spool_first_function=
# This is the text of the last simple command.
spool_last=
# It is 1 if that command was a search without a match.
spool_no_match=
# This is the text of the last search whose status 1 was passed over.
spool_pardoned=
# It is 1 while pipefail is on only for an excused pipeline.
spool_in_excused=

# Usage: spool_report STATUS...
spool_report() {
	local IFS=' '
	printf '%s:%.200s\n' "$*" "${spool_last%%$'\n'*}" >&"$spool_report_fd"
}

# Usage: spool_before_command STATUS... LAST_ARGUMENT
# Checks the previous pipeline, whose statuses it gets, and notes the next command. The last
# argument is $_, which the call thereby preserves. This runs very often, so it calls no function
# unless something has failed.
spool_before_command() {
	# A new subshell has lost the traps for EXIT and URG.
	if ((spool_shell != BASHPID)); then
		spool_parent=$spool_shell spool_shell=$BASHPID spool_first_function=${FUNCNAME[1]-}
		trap : EXIT
		trap spool_no_match=1 URG
	fi

	# The last stage is left to the ERR trap, and with pipefail all stages are.
	if (($# > 2)) && [[ ! -o pipefail ]]; then
		local spool_status
		for spool_status in "${@:1:$#-2}"; do
			# 141 is SIGPIPE, or a search without a match.
			((spool_status == 0 || spool_status == 141)) && continue
			spool_report "${@:1:$#-1}"
			# In a trap, BASH_COMMAND is still the last command. The user's EXIT trap must run.
			[[ $BASH_COMMAND == "$spool_last" && $BASHPID == "$$" && ! ${FUNCNAME[1]-} ]] && break
			trap - DEBUG
			exit "$spool_status"
		done
	fi

	# pipefail makes bash run the `true` of `a | b || true` if a fails, which clears the statuses.
	if [[ $spool_excused ]]; then
		[[ $spool_in_excused ]] && set +o pipefail
		spool_in_excused=
		if [[ ! -o pipefail && $spool_excused == *"|${BASH_COMMAND//[[:space:]]/}|"* ]]; then
			set -o pipefail
			spool_in_excused=1
		fi
	fi

	# Without an EXIT trap, the command's last pipeline would go unchecked.
	case $spool_last in
	"trap - "*EXIT* | "trap '' "*EXIT*) trap : EXIT ;;
	esac

	# The first two branches skip the commands of traps, which only bash 4.4 shows.
	case ${FUNCNAME[1]-}:$BASH_COMMAND in
	"${FUNCNAME[1]-}:$spool_last") ;;
	spool_on_failure:* | spool_report:* | *\$spool_*) ;;
	"${FUNCNAME[1]-}:set +e"* | "${FUNCNAME[1]-}:set +o errexit"*) trap '' ERR ;;
	*) spool_last=$BASH_COMMAND spool_no_match= ;;
	esac
}

# Usage: spool_on_failure STATUS STAGE_STATUS...
# Ends the shell after a failed statement. A search without a match goes on, unless the command has
# `set -e`. So does SIGPIPE in a subshell, since a later stage has then read all that it wants.
spool_on_failure() {
	if [[ $1 == 1 && $spool_no_match && ! -o errexit ]]; then
		spool_pardoned=$spool_last
	elif (($1 != 141 || BASHPID == $$)); then
		# The statuses of the stages are stale if no pipeline has run, as after `{ a; } >missing/f`.
		if [[ ${!#} == "$1" || -o pipefail ]]; then spool_report "${@:2}"; else spool_report "$1"; fi
		exit "$1"
	fi
}

# Usage: spool_run_search PROGRAM ARGUMENT...
# Runs a search, and notes if it has found no match. `grep x <missing` has status 1 too, but bash
# then fails before it calls this function.
spool_run_search() {
	command "$@" && return
	local status=$? word parent_fds=/proc/$spool_parent/fd
	[[ $status == 1 && ! -o pipefail ]] || return "$status"

	# Only options, numbers and capitals may precede the search, as in `timeout -s KILL 5 grep x`.
	for word; do
		[[ " $spool_searches " == *" ${word##*/} "* ]] && break
		[[ " $spool_wrapped " == *" $word "* ]] && continue
		[[ $word == [-0-9]* || $word == *=* || $word != *[![:upper:]_]* ]] || return 1
	done

	# If a subshell began with this search, a pipe that its parent lacks shows that it is a stage.
	if [[ $spool_first_function == "$1" ]]; then
		# A stage that another one follows exits as after SIGPIPE, which is no failure.
		[[ -p /dev/fd/1 && ! /dev/fd/1 -ef $parent_fds/1 && ! /dev/fd/1 -ef $parent_fds/2 ]] &&
			return 141
		# The last stage keeps its status, which the command may test, and signals its shell.
		[[ -p /dev/fd/0 && ! /dev/fd/0 -ef $parent_fds/0 ]] && kill -URG "$spool_parent"
	fi
	return $((spool_no_match = 1))
}

# Functions take the place of the searches that are installed. POSIX mode allows no / in a name.
for spool_name in $spool_wrapped; do
	[[ -o posix && $spool_name == */* ]] && continue
	hash "$spool_name" 2>&- && eval "$spool_name() { spool_run_search $spool_name \"\$@\"; }"
done

# Functions and subshells inherit the traps for ERR, DEBUG and RETURN.
set -o errtrace -o functrace

# URG says that the last stage of a pipeline has found no match. Other processes ignore that signal.
trap spool_no_match=1 URG

# RETURN does nothing, but the DEBUG trap before it checks a function's last pipeline.
trap : RETURN

# EXIT does the same for the command's last pipeline. It also lets a filter succeed if its last
# statement was a search without a match.
trap '[[ $?.$spool_is_filter.$spool_no_match.$spool_pardoned != 1.1.1."$spool_last" ]] || exit 0' EXIT

# ERR runs after a failed statement that no if, while, !, && or || tests. A command that reads $?
# judges its own statements.
if ((spool_reads_status)); then
	trap '' ERR
else
	trap 'spool_on_failure $? "${PIPESTATUS[@]}"' ERR
fi

# DEBUG runs before each simple command and each trap. The redirection hides it from `set -x`.
trap '{ spool_before_command "${PIPESTATUS[@]}" "$_"; } 2>/dev/null' DEBUG
