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
#                       with the status of each stage, and the statement.
#   spool_is_filter     It is 1 for --pipe, which may end with a search that finds nothing.
#   spool_reads_status  It is 1 if the command has $? anywhere.
#   spool_searches      The names of the searches: programs such as grep and diff, whose status 1
#                       ("no match") is a result and not a failure.
#   spool_wrapped       The command's words that name a search, or a program that may start one.
#   spool_excused       The last stages of the pipelines that `|| true` follows, as in `|sort>t|`.
#
# A failure is pending if the command goes on after it, because its next command may read $?, or
# its own ERR trap must run. The line then names the step, as in `3 0@71.4/:gzip > t`. A later line
# `@71.4/` pardons the failures of that step and of its subshells, whose steps have longer names.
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
# The user's simple commands are counted as steps, and the last eight are kept for the report.
spool_step=0
spool_steps=('')
# In a subshell: the names of the steps that have forked it and its parents, and the text of
# the last one.
spool_origin=
spool_forked_by=
# These are the stage statuses of a pending failure, its own status, and the name of its step.
spool_pending=()
spool_pending_status=
spool_pending_step=
# It is 1 after `set +e`.
spool_is_lenient=
# It is 1 while the command has an ERR trap of its own.
spool_has_trap=
# It is 1 while that trap runs in bash 4.4, which shows a trap's commands like any others.
spool_in_trap=

# Usage: spool_report SUFFIX STATUS...
spool_report() {
	local IFS=' ' statement=${spool_steps[spool_step % 8]} longer back
	[[ $spool_last == '( '* ]] && statement=$spool_last
	# A stage such as a loop is no step, so only the command's text shows which steps were stages.
	for ((back = 1; back < $# - 1 && back < spool_step; back++)); do
		longer="${spool_steps[(spool_step - back) % 8]-} | $statement"
		[[ ${BASH_EXECUTION_STRING//[[:space:]]/} == *"${longer//[[:space:]]/}"* ]] || break
		statement=$longer
	done
	printf '%s%s:%.200s\n' "${*:2}" "$1" "${statement%%$'\n'*}" >&"$spool_report_fd"
}

# Pardons the pending failure if the next command reads $? or PIPESTATUS, outside single quotes and
# not after a backslash. Otherwise it ends the shell.
spool_settle() {
	local rest=$BASH_COMMAND in_quotes=0
	while ((spool_reads_status)) && [[ $rest ]]; do
		case $in_quotes$rest in
		?\$\?* | ?\$\{\?* | ?PIPESTATUS*)
			printf '@%s\n' "$spool_pending_step" >&"$spool_report_fd"
			spool_pending_status=
			return
			;;
		?\\*) rest=${rest:1} ;;
		?\"*) in_quotes=$((!in_quotes)) ;;
		0\'*\'*) rest=\'${rest#\'*\'} ;;
		esac
		rest=${rest:1}
	done
	spool_report '' "${spool_pending[@]}"
	trap - DEBUG
	exit "$spool_pending_status"
}

# Usage: spool_set_trap ARGUMENT...
# Runs a `trap` of the command, and keeps the check in front of the ERR trap.
spool_set_trap() {
	local words
	unset -f trap
	# shellcheck disable=SC2064  # these are the words of the command
	trap "$@" || return
	[[ ${*^^} == *ERR* ]] || return 0
	eval "words=($(trap -p ERR))"
	[[ ${words[2]-} == "$spool_check"* ]] && return 0
	spool_has_trap=${words[2]:+1}
	# shellcheck disable=SC2064  # both variables hold code
	trap "$spool_check${words[2]:+; ${words[2]}$'\n'spool_in_trap=}" ERR
}

# Usage: spool_before_command STATUS... LAST_ARGUMENT
# Checks the previous pipeline, whose statuses it gets, and notes the next command. The last
# argument is $_, which the call thereby preserves. This runs very often, so it calls no function
# unless something has failed.
spool_before_command() {
	# A new subshell has lost the traps for EXIT and URG.
	if ((spool_shell != BASHPID)); then
		spool_origin+=$spool_shell.$spool_step/ spool_forked_by=$spool_last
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
			spool_report '' "${@:1:$#-1}"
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

	case ${FUNCNAME[1]-}:$BASH_COMMAND in
	# These branches skip the commands of traps, which only bash 4.4 shows, and spool_set_trap.
	"${FUNCNAME[1]-}:$spool_last") ;;
	spool_on_failure:* | spool_report:* | *\$spool_* | spool_set_trap:* | trap:*) ;;
	# The prelude's searches are no steps. Nor is a subshell, which bash shows once it has ended.
	spool_run_search:* | *:"spool_run_search "* | "${FUNCNAME[1]-}:( "* | *:"$spool_forked_by")
		spool_last=$BASH_COMMAND spool_no_match=
		;;
	*)
		[[ $spool_pending_status && ! $spool_in_trap ]] && spool_settle
		spool_last=$BASH_COMMAND spool_no_match='' spool_steps[++spool_step % 8]=$BASH_COMMAND
		case $BASH_COMMAND in
		'set +e'* | 'set +o errexit'*) spool_is_lenient=1 ;;
		# A function would set off a RETURN trap, and POSIX mode allows none of this name.
		'trap '*) [[ $BASH_COMMAND == *RETURN* || -o posix ]] || eval 'trap() { spool_set_trap "$@"; }' ;;
		esac
		;;
	esac
}

# Usage: spool_on_failure STATUS STAGE_STATUS...
# Ends the shell after a failed statement, or makes the failure pending. A search without a match
# goes on, unless the command has `set -e`. So does SIGPIPE in a subshell, since a later stage has
# then read all that it wants. It returns STATUS, for the command's own ERR trap.
spool_on_failure() {
	if [[ $spool_is_lenient ]]; then
		:
	elif [[ $1 == 1 && $spool_no_match && ! -o errexit ]]; then
		spool_pardoned=$spool_last
	elif (($1 != 141 || BASHPID == $$)); then
		# The statuses of the stages are stale if no pipeline has run, as after `{ a; } >missing/f`.
		if [[ ${!#} == "$1" || -o pipefail ]]; then spool_pending=("${@:2}"); else spool_pending=("$1"); fi
		if ((!spool_reads_status)) && [[ ! $spool_has_trap ]]; then
			spool_report '' "${spool_pending[@]}"
			exit "$1"
		fi
		((BASH_VERSINFO[0] < 5)) && spool_in_trap=$spool_has_trap
		spool_pending_status=$1 spool_pending_step=$spool_origin$spool_shell.$spool_step/
		spool_report "@$spool_pending_step" "${spool_pending[@]}"
	fi
	return "$1"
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

# ERR runs after a failed statement that no if, while, !, && or || tests. The && keeps `set -e` from
# ending the shell before the command's own trap.
# shellcheck disable=SC2016  # the trap expands them
spool_check='spool_on_failure $? "${PIPESTATUS[@]}" && :'
# shellcheck disable=SC2064  # the variable holds code
trap "$spool_check" ERR

# DEBUG runs before each simple command and each trap. The redirection hides it from `set -x`.
trap '{ spool_before_command "${PIPESTATUS[@]}" "$_"; } 2>/dev/null' DEBUG
