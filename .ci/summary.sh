# shellcheck shell=bash
# The summary that .ci/run prints from the logs of its jobs: times, failures, and the sum of all tests.

# Prints the lines of the logs that start with this prefix.
lines_of() {
  grep -ah "^$1: " "$CI_LOGS"/*.log
}

# Prints what the summary needs from the log of a job that has passed.
summary_lines() {
  grep -aE '^(ci-time|retry): |^[0-9]+ passed, [0-9]+ failed$' "$1"
}

# Adds up one column of the reporter's lines in the logs. Each run of vitest prints one such line.
sum() {
  grep -ahoE '^[0-9]+ passed, [0-9]+ failed$' "$CI_LOGS"/*.log | awk -v field="$1" '{ total += $field } END { print total + 0 }'
}

# The CPU time of all processes that this script has started and that have ended. See proc_pid_stat(5).
cpu_seconds() {
  awk '{ print int(($16 + $17) / 100) }' "/proc/$$/stat"
}

print_times() {
  printf '\n=== Steps, in seconds. On a node, the CPU time includes its pods.\n%6s %6s\n' wall CPU
  lines_of ci-time | while read -r _ wall user system command; do
    printf '%6s %6s  %s\n' "$wall" "$((user + system))" "$command"
  done
  printf '\n=== The twenty files with the most CPU time, in seconds. %s has all files.\n%6s %6s\n' "$CI_LOGS/times" wall CPU
  find "$CI_LOGS" -maxdepth 1 -name '*.times' -exec cat {} + | sort -rn -k 2 >"$CI_LOGS/times"
  awk 'NR <= 20 { printf "%6s %6s  %s\n", $1, $2, $3 }' "$CI_LOGS/times"
  printf '\n=== Jobs that have passed\n'
  lines_of ci-passed | cut -d ' ' -f 2-
  printf '\n=== All of it took %s min %s s, and %s s of CPU time\n' "$((SECONDS / 60))" "$((SECONDS % 60))" "$(cpu_seconds)"
  if [ "$TEST_SIZE" = usual ] && [ "$SECONDS" -gt $((USUAL_MINUTES * 60)) ]; then
    printf 'warning: that is more than %s minutes. Unless the caches were empty or the machine was busy, take files out of test/sizes.ts.\n' "$USUAL_MINUTES"
  fi
}

print_result() {
  local failed
  failed=$(sum 3)
  # A retry does not fail the run, but it must not go unnoticed.
  lines_of retry | head -n 80
  # Repeat why tests failed: the end of a long log may be all that is kept.
  lines_of failure | head -n 80
  # A step that failed without a failing test (a build, the demo) must not look like success.
  if lines_of ci-failed && [ "$failed" -eq 0 ]; then failed=1; fi
  printf '%s passed, %s failed\n' "$(sum 1)" "$failed"
  [ "$failed" -eq 0 ]
}
