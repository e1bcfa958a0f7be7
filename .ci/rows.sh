# shellcheck shell=bash
# Runs tests as the rows of a table, for .ci/long and .ci/release-check. Results and logs are stored in a subdirectory of
# LOGS for each state of the source. A row with a result runs again only with AGAIN=failed or AGAIN=all.

[[ ${AGAIN:=} =~ ^(failed|all)?$ ]] || { echo "invalid AGAIN=$AGAIN; use failed or all" >&2; exit 2; }

digest() { sha256sum | cut -c 1-8; }

# name_source prints the commit, with a digest of any uncommitted changes. Without Git, each call has a new name.
name_source() {
	local commit changes
	commit=$(git rev-parse --short=12 HEAD 2>/dev/null) || { date +%s.%N; return; }
	changes=$(git diff --no-ext-diff --binary HEAD; git ls-files -z --others --exclude-standard | xargs -0r sha256sum)
	echo "$commit${changes:++$(digest <<<"$changes")}"
}

results=${LOGS:?run this script through make}/$(name_source)
mkdir -p "$results" || exit
echo '*' >"$results/.gitignore" # results are no change of the source, wherever LOGS is
row_names=() row_paths=() interrupted=''
trap interrupt INT TERM HUP

# run_row NAME PATH COMMAND... runs a "go test -v" command. The row also fails if no test ran, or if one skipped.
# PATH.result gets the result, the number of passed tests, the seconds, and the failed tests.
run_row() {
	local name=$1 path=$2 log=$2.log start=$SECONDS result=ok
	shift 2
	echo "== $name: $log"
	if ! "$@" >"$log" 2>&1 </dev/null; then
		result=FAILED
	elif grep -qE '^ *--- SKIP' "$log"; then
		result=SKIPPED
	elif ! grep -q '^--- PASS' "$log" || grep -q '^ok.*no tests to run' "$log"; then
		result=EMPTY
	fi
	echo $result "$(grep -ac '^--- PASS' "$log")" $((SECONDS - start)) "$(awk '/^--- FAIL/ { print $3 }' "$log" | paste -sd '|')" >"$path.new"
	mv "$path.new" "$path.result"
	if [ $result != ok ]; then
		echo "== $name: $result"
		grep -aE '^ *--- (FAIL|SKIP)|^panic:' "$log" || tail -n 20 "$log"
	fi
}

# reset_row PATH deletes a row's result if AGAIN selects it. A failure and its log stay on record.
reset_row() {
	local result failed log
	[[ $AGAIN && -f $1.result ]] || return 0
	read -r result _ _ failed <"$1.result"
	if [ "$result" != ok ]; then
		log=$1.$(date +%s)-$$.log
		mv "$1.log" "$log"
		echo "earlier: $result $failed $log" >>"$1.earlier"
	fi
	[[ $result = ok && $AGAIN = failed ]] || rm "$1.result"
}

# start_row LIMIT NAME COMMAND... starts run_row as soon as fewer than LIMIT rows are running, unless the row has a result.
# After an interruption it only lists the row.
start_row() {
	local path
	[[ $2 =~ ${ONLY:-.} ]] || return 0
	# Another selection of tests, or another program under test, is another row.
	path=$results/${2//[ \/]/-}.$({ echo "${@:3}"; env | grep -E '^(GOFLAGS=|(CLUSTER_)?TEST_|DRAGOMAN_)' | sort; } | digest)
	row_names+=("$2") row_paths+=("$path")
	reset_row "$path"
	[ ! -f "$path.result" ] || return 0
	while [ "$(jobs -pr | wc -l)" -ge "$1" ]; do
		sleep 1
	done
	[ -z "$interrupted" ] || return 0
	set -m # the row gets its own process group, and does not ignore SIGINT
	run_row "$2" "$path" "${@:3}" &
	set +m
}

interrupt() {
	local row
	interrupted=1
	for row in $(jobs -pr); do
		kill -TERM -- "-$row"
	done
}

# print_line NAME RESULT PASSED SECONDS [FAILED]
print_line() { printf '%-38s %-8s %5s %3d:%02d  %s\n' "$1" "$2" "$3" $(($4 / 60)) $(($4 % 60)) "${5-}"; }

# format_table fails unless all rows have passed. The stored results decide, because Bash loses a row's exit status when
# its process ID is used again.
format_table() {
	local i path result passed seconds failed total=ok sum=0
	[ -z "$interrupted" ] || total=FAILED
	printf '\n%-38s %-7s %6s %6s  %s\n' '' result passed time failed
	for i in "${!row_paths[@]}"; do
		path=${row_paths[i]} result=PENDING passed='' seconds=0 failed=''
		[ ! -f "$path.result" ] || read -r result passed seconds failed <"$path.result"
		print_line "${row_names[i]}" "$result" "$passed" "$seconds" "$failed"
		[ "$result" = PENDING ] || sed -nE 's/^ +\w+\.go:[0-9]+: NOTE /    /p' "$path.log"
		[ ! -f "$path.earlier" ] || sed 's/^/    /' "$path.earlier"
		[ "$result" = ok ] || total=FAILED
		sum=$((sum + seconds))
	done
	print_line total $total '' $sum
	echo "Results and logs are in $results. Another call runs only pending rows; AGAIN=failed or AGAIN=all repeats rows."
	[ $total = ok ]
}

# print_table waits for the rows, and ends the script.
print_table() {
	[ ${#row_paths[@]} -gt 0 ] || { echo "no test is selected" >&2; exit 1; }
	wait
	format_table | tee "$results/table.txt"
	exit "${PIPESTATUS[0]}"
}
