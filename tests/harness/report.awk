# Formats the sections of docs/reference/test-report.md.
#
# The first input is docs/reference/support.md. Each line of the second has a suite, a state, a duration in seconds,
# a commit, the number of failed runs and a test, or only the name of a shard that has not run.

function section(title, items) {
  printf "\n## %s\n\n%s", title, items ? items : "None.\n"
}

FILENAME == ARGV[1] {
  if (/^\|.*` \|$/ && !listed[$(NF - 1)]++) matrix[++entries] = $(NF - 1)
  next
}

NF == 1 {
  items["skipped"] = items["skipped"] "- all of the shard `" $1 "`\n"
  next
}

{
  test = $6
  for (i = 7; i <= NF; i++) test = test " " $i
  suite = "./test " $1
  if ($1 == "fast") suite = "./test"
  if ($1 == "soak") suite = suite " " substr(test, 1, index(test, "::") + 1)
  if ($1 == "scripts") suite = test
  # The suffix marks uncommitted changes.
  commit = $2 == "skipped" ? "" : substr($4, 1, 8) substr($4, 41)
  commits["`" test "`"] = commit
  row = "`" suite "` | " commit
  if (!(suite in row_count)) suites[++suite_count] = suite
  if (!(row in seconds)) {
    position = ++row_count[suite]
    rows[suite, position] = row
  }
  seconds[row] += $3
  count[row, $2]++
  state["`" test "`"] = $2
  if ($2 != "passed" || $5) items[$2] = items[$2] "- `" test "`\n"
}

END {
  print "A suite has one row for each commit on which some of its tests last ran."
  print "A duration is the sum for the suite's tests, which can overlap. `./test simulation` includes the mutants.\n"
  print "| suite | commit | passed | failed | not run | minutes |\n|---|---|--:|--:|--:|--:|"
  for (i = 1; i <= suite_count; i++) {
    for (j = 1; j <= row_count[suites[i]]; j++) {
      row = rows[suites[i], j]
      printf "| %s | %d | %d | %d | %.1f |\n", row, count[row, "passed"], count[row, "failed"],
        count[row, "skipped"], seconds[row] / 60
    }
  }
  section("Failed", items["failed"])
  section("Passed after a failed run", items["passed"])
  section("Not run", items["skipped"])
  section("Support matrix", "[support.md](support.md) has the entries of each test, and the cases that have no test.\n")
  print "\n| test | result | commit |\n|---|---|---|"
  for (i = 1; i <= entries; i++) {
    result = state[matrix[i]]
    print "| " matrix[i] " | " (result ~ /passed|failed/ ? result : "not run") " | " commits[matrix[i]] " |"
  }
}
