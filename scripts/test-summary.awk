# Summarises the output of go test: each failed test, panic, data race and build error
# with its first and last lines. status is the exit code of go test, seconds its duration.
# all is set for a run that is meant to skip nothing.
BEGIN { head = 10; tail = 6; most = 10 }

# flush moves the lines of the current failure to the report of its package.
function flush(    i) {
    if (n > 0 && ++failures <= most) {
        for (i = 1; i <= n; i++) {
            if (i <= head || (!stack && i > n - tail)) report = report "  " lines[i] "\n"
            else if (i == head + 1) report = report "      ... see " FILENAME ":" start "\n"
        }
    }
    n = stack = 0
}

function show(title) {
    flush()
    printf "\n=== %s\n%s", title, report
    if (failures > most) print "  and " failures - most " more failures"
    report = ""; failures = 0
}

# note_skip files a line "--- SKIP: package test: reason" under its reason.
function note_skip(    reason, test) {
    reason = $0
    sub(/^--- SKIP: [^ ]+ [^ ]+ ?/, "", reason)
    test = $3 " " $4
    sub(/^github.com\/ringcache\/ringcache\//, "", test)
    sub(/:$/, "", test)

    if (!(reason in skipped)) reasons[++kinds] = reason
    if (++skipped[reason] <= most) names[reason] = names[reason] "      " test "\n"
}

function show_skips(    i, reason) {
    print "\n=== Skipped on this machine, which make ci does not allow"
    for (i = 1; i <= kinds; i++) {
        reason = reasons[i]
        printf "  %s\n%s", substr(reason, 1, 240), names[reason]
        if (skipped[reason] > most) print "      and " skipped[reason] - most " more"
    }
}

/^--- SKIP \(listed\)/ { listed++; next }
/^--- SKIP/ { unlisted++; note_skip(); next }

# Build errors can arrive at any time, so a package that passes must not discard them.
/^# /     { building = 1 }
/^(ok  |FAIL|\?   )\t/ || /^(--- FAIL|panic:|=== RUN)/ { if (building) show("Build failed"); building = 0 }
/^ok  \t/ { passed++; report = ""; n = failures = 0; next }
/^FAIL\t/ { failed++; show("Failed: " substr($0, 6)); next }

# Logs of nodes would hide the messages of the test.
/level=(DEBUG|INFO|WARN) / || /^(FAIL|PASS|=*|\?   \t.*|=== .*|go: downloading .*)$/ || /^ *--- PASS/ { next }

/^ *--- FAIL/ { flush() }
/^(panic:|fatal error:|WARNING: DATA RACE)/ { flush(); stack = 1 }
# In a stack trace, only the files outside the runtime tell where it happened.
stack && n > 0 && (/\/src\/(runtime|testing)\// || /^ *[^ \t]+\(.*\)$/) { next }
{
    if (n == 0) start = NR
    lines[++n] = substr($0, 1, 240)
}

END {
    if (status && (n > 0 || !failed)) show("go test failed")
    if (unlisted && all) show_skips()
    if (listed && all) printf "\n%d skips have their reasons in scripts/skips.txt; to see all: grep SKIP %s\n", listed, FILENAME
    printf "\npackages: %d passed, %d failed; tests skipped: %d\n", passed, failed, listed + unlisted
    printf "%s after %d s; the full output is in %s\n", status ? "FAILED" : "Passed", seconds, FILENAME
}
