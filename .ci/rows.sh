# shellcheck shell=bash
# Runs tests as the rows of a table, for .ci/long and .ci/release-check. LOGS is the directory for their output.

mkdir -p "${LOGS:?run this script through make}"
table=$LOGS/table.txt
: >"$table"
trap interrupt INT TERM

# add_line NAME RESULT PASSED SECONDS [FAILED]
add_line() { printf '%-38s %-8s %5s %3d:%02d  %s\n' "$1" "$2" "$3" $(($4 / 60)) $(($4 % 60)) "${5-}" >>"$table"; }

# run_row NAME COMMAND... runs a "go test -v" command. The row also fails if no test ran, or if one skipped.
run_row() {
	local name=$1 log=$LOGS/${1//[ \/]/-}.log start=$SECONDS result=ok
	shift
	echo "== $name: $log"
	if ! "$@" >"$log" 2>&1 </dev/null; then
		result=FAILED
	elif grep -qE '^ *--- SKIP' "$log"; then
		result=SKIPPED
	elif ! grep -q '^--- PASS' "$log" || grep -q '^ok.*no tests to run' "$log"; then
		result=EMPTY
	fi
	add_line "$name" $result "$(grep -ac '^--- PASS' "$log")" $((SECONDS - start)) \
		"$(awk '/^--- FAIL/ { print $3 }' "$log" | paste -sd '|')"
	if [ $result != ok ]; then
		echo "== $name: $result"
		grep -aE '^ *--- (FAIL|SKIP)|^panic:' "$log" || tail -n 20 "$log"
	fi
}

rows=0

# start_row LIMIT NAME COMMAND... starts run_row as soon as fewer than LIMIT rows are running.
start_row() {
	while [ "$(jobs -pr | wc -l)" -ge "$1" ]; do
		sleep 1
	done
	set -m # the row gets its own process group, and does not ignore SIGINT
	run_row "${@:2}" &
	set +m
	rows=$((rows + 1))
}

interrupt() {
	local row
	for row in $(jobs -pr); do
		kill -TERM -- "-$row"
	done
	print_table
}

# print_table waits for the rows, and ends the script.
print_table() {
	local result=ok
	[ "$rows" -gt 0 ] || { echo "no test is selected" >&2; exit 1; }
	wait
	# The table decides, because Bash loses a row's exit status when its process ID is used again.
	[ "$(grep -cE ' ok +[0-9]+ +[0-9]+:' "$table")" -eq "$rows" ] || result=FAILED
	add_line total $result '' $SECONDS
	printf '\n%-38s %-7s %6s %6s  %s\n' '' result passed time failed
	cat "$table"
	[ $result = ok ] || exit 1
	exit 0
}
