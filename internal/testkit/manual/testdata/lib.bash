# The words of the scripts in this folder. A script runs under `set -e` in an empty directory, on a
# machine of its own that has the addresses 10.0.0.1 to 10.0.0.4. Those named long-* need RINGCACHE_LONG=1.
#
#   page FILE                     the following lines are about this page
#   run 'PIECE' [OLD NEW]...      paste the block that has this piece of text; every command must succeed
#   terminal 'PIECE' [OLD NEW]... the same in another terminal, for a block that does not end
#   send 'PIECE' [OLD NEW]...     type a block of Redis commands into redis-cli
#   save 'PIECE' FILE [OLD NEW]...  write the block into a file
#   not_run 'PIECE' 'REASON'      its commands and flags must exist, and that is all
#   says PATTERN...               the last block has printed these, in this order, or soon does
#   shows                         it has printed the output that the page shows, but for numbers and "..."
#   has_headings                  it has printed the headings of the table that the page shows
#
# OLD and NEW fill in what the page leaves to the reader, such as NODE. Of a block with prompts, the lines
# with $ go to the shell and those with > to redis-cli. The test replaces 'PIECE' by the block's place and text.
set -eEo pipefail
PATH=$ROOT/bin:$PATH:/usr/sbin:/sbin
ln -s "$ROOT/bin" bin
outputs=$PWD/.outputs
mkdir "$outputs"
count=0
patience=${PATIENCE:-90} # seconds; set it lower while you write a script
exec 3>&1
ip -batch - <<<"link set lo up$(printf '\naddress add 10.0.0.%d/32 dev lo' 1 2 3 4)"

fail() {
    echo "$0:${BASH_LINENO[-1]}: after the block at $place: $*"
    tail -qn 6 "${output:-/dev/null}" | cut -c 1-240 # first, since a summary shows only the start and the end
    tail -n 15 "$outputs"/* | cut -c 1-240
    exit 1
} >&3 2>&1
trap '((BASH_SUBSHELL)) || fail "this has failed: $BASH_COMMAND"' ERR

page() { :; }
not_run() { echo "not run: $1: $3" >&3; }
skip() { echo "$1" && exit 77; }
needs() { command -v "$1" >/dev/null || skip "$1 is not installed"; }

# take PLACE TEXT [OLD NEW]... sets $block and its $commands, and names a new file for its output.
take() {
    place=$1 block=$2
    shift 2
    while (($#)); do
        [[ $block == *"$1"* ]] || fail "it has no $1"
        block=${block//"$1"/"$2"}
        shift 2
    done
    printf -v output '%s/%02d-%s' "$outputs" $((++count)) "${place##*/}"
    : >"$output"

    commands=$block
    if [[ $block == [\$\>]\ * ]]; then
        commands=$(sed -n -e 's/^\$ //p' -e 's/^> /redis /p' <<<"$block")
    fi
}

run() {
    take "$@"
    eval "$commands" >>"$output" 2>&1 </dev/null
}

terminal() {
    take "$@"
    eval "$commands" >>"$output" 2>&1 </dev/null &
}

send() {
    take "$@"
    redis --no-raw <<<"$block" >>"$output"
    ! grep -q '^(error)' "$output" || fail "a command was refused"
}

save() {
    take "$1" "$2" "${@:4}"
    echo "$block" >"$3"
}

# eventually COMMAND... repeats a command until it succeeds.
eventually() {
    local deadline=$((SECONDS + patience))
    until "$@" >"$outputs/last-attempt" 2>&1; do
        ((SECONDS < deadline)) || fail "this keeps failing: $*"
        sleep 0.25
    done
}

printed() { [[ $(<"$output") =~ $1 ]]; }
says() {
    local pattern
    printf -v pattern '%s.*' "$@"
    eventually printed "$pattern"
}

# outline removes what differs between runs: words with digits, the widths of columns, and what
# redis-cli adds on a terminal.
outline() { sed -E 's/\(integer\) |["\r]//g; s/[^ ]*[0-9][^ ]*/N/g; s/ +/ /g'; }
printed_as_shown() {
    local line rest
    rest=$(outline <"$output")
    while read -r line; do
        [[ $rest == *"$line"* ]] || { echo "the page shows a line that was not printed: $line" && return 1; }
        rest=${rest#*"$line"}
    done < <(sed -e '/^[$>] /d' -e 's/\.\.\.$//' <<<"$block" | outline)
}
shows() { eventually printed_as_shown; }

has_headings() {
    local headings
    headings=$(grep -m 1 '^[A-Z][A-Z/ ]*$' <<<"$block")
    says "$(sed 's/  */ +/g' <<<"$headings")"
}

# prints PATTERN COMMAND... succeeds if the command does, and prints the pattern.
prints() {
    local text
    text=$("${@:2}" 2>&1) && [[ $text =~ $1 ]] || { echo "want $1 from ${*:2}, got: $text" && return 1; }
}

# redis asks the node at $host:7001, or the key's owner.
host=127.0.0.1
redis() { env ${RINGCACHE_PASSWORD:+"REDISCLI_AUTH=$RINGCACHE_PASSWORD"} redis-cli -e -c -h $host -p 7001 "$@"; }
has_console() { prints '<title>' curl -fsSL -H 'Accept: text/html' "$1"; }
listens() { eventually nc -z "${2:-127.0.0.1}" "$1"; }
healthy() { ringcache cluster wait --healthy --nodes "$1" --timeout ${patience}s "${@:2}" >>"$outputs/waits" 2>&1; }

# background COMMAND... starts what a page takes for granted.
background() { "$@" >>"$outputs/background" 2>&1 & }

dev() {
    background ringcache dev
    eventually grep -q 'nodes ready' "$outputs/background"
}

# stop PORT... shuts nodes down, and waits until their ports are free.
closed() { [ -z "$(ss -Hlntu "sport = :$1")" ]; }
stop() {
    local port
    for port; do
        redis-cli -p "$port" shutdown
        eventually closed "$port"
        eventually closed $((port + 10000))
    done
}

# fill PREFIX COUNT stores so many keys.
fill() { seq -f "set $1%g value" "$2" | redis >/dev/null; }

secrets() { export RINGCACHE_CLUSTER_SECRET=a-secret-of-the-test RINGCACHE_PASSWORD=a-password-of-the-test; }
