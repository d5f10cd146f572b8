# Sourced behind common.sh by the tests that run the examples of documents.
# shellcheck shell=sh disable=SC2154  # $script is of common.sh

# port_map: prints a sed script that replaces the documented ports with free ones, so that an
# example never reaches a real broker. They are below the range used for outgoing connections.
port_map() {
	python3 - <<'END'
import random, socket

def is_free(port):
    try:
        for node in (1, 2, 3):
            with socket.socket() as s:
                s.bind((f"127.0.0.{node}", port))
    except OSError:
        return False
    return True

free = filter(is_free, random.sample(range(10000, 19000), 1000))
for port in (9092, 19092, 19093):
    print(f"s/:{port}/:{next(free)}/g")
END
}

# example_processes_gone GROUP: no process of this process group is still running.
example_processes_gone() {
	for member in $(pgrep -g "$1"); do
		gone "$member" || return 1
	done
}

# run_examples FILE: runs the examples of a document one after the other, in a fresh
# directory, each in a shell of its own. What each prints, messages included, must be what stands
# behind it to the byte, and its status 0. Their number is added to $examples.
# Examples that use the network come last in a document, and must stop the brokers they start.
run_examples() {
	need python3 pgrep
	port_map >"$T/ports.sed"
	rm -rf "${D:?}" "${T:?}/home" "${T:?}/examples" "${T:?}/work"
	mkdir "$D" "${T:?}/home" "$T/examples" "$T/work"
	# What a broker left, for the examples that show it.
	cp -R "$SPOOL_GOLDEN_DIR/data" "$T/work/kafka-logs"
	awk -v dir="$T/examples" -f "$(dirname "$script")/examples.awk" "$1" ||
		fail "the examples of $1 do not read"
	for command in "$T"/examples/*.sh; do
		[ -e "$command" ] || break
		base=${command%.sh}
		if grep -q ':1\?909[23]' "$command"; then
			(need_librdkafka) || break
			sed -i -f "$T/ports.sed" "$command" "$base.want"
		fi
		# timeout starts a process group, which lets cleanup kill background brokers too.
		(cd "$T/work" && exec timeout 60 sh "$command") </dev/null >"$base.got" 2>&1 &
		group=$!
		pids="$pids -$group"
		example_status=0
		wait "$group" || example_status=$?
		if example_processes_gone "$group"; then
			pids=${pids% *}
		fi
		if grep -q -e '-s KILL' -e 'kill -9' "$T"/examples/*.sh; then
			allow_torn_batches "$base.got"
		fi
		# A stream's first run ends after two seconds, which a busy machine may need to start it.
		sed -i '/^spool: --stream: the command is started again at /,+1d' "$base.got"
		if ! cmp -s "$base.want" "$base.got"; then
			cat "$command"
			diff -a "$base.want" "$base.got" || true
			fail "$(cat "$base.at"): prints something else than is shown (<)"
		fi
		if [ "$example_status" -ne 0 ]; then
			cat "$command"
			fail "$(cat "$base.at"): status $example_status"
		fi
		examples=$((examples + 1))
	done
	for group in $pids; do
		eventually 60 example_processes_gone "${group#-}"
	done
	pids=
}
