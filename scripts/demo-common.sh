# Functions of scripts/demo and scripts/demo-cloud. The caller sets $cluster.
fournines=.venv/bin/fournines
start=$(date +%s)

step() { echo "==> [$(($(date +%s) - start)) s] $*"; }

# The arguments are commands to try.
still_up() {
    step "done; the lab is still up. Try:"
    printf '    fournines %s\n' "$@" "lab down"
}

stop_without_a_lab() {
    "$fournines" lab check && return
    step "this host cannot run a lab; showing the commands that need none"
    "$fournines" check "$cluster"
    "$fournines" render "$cluster" --explain
    exit 0
}

# On a busy host a probe or a gate can time out. The second attempt resumes where the first stopped.
lab_up() {
    status=0
    "$fournines" lab up "$cluster" || status=$?
    [ "$status" = 1 ] || return "$status"
    step "trying once more"
    "$fournines" lab up "$cluster"
}

# Sets $result. An unknown result (exit code 2) is no failure of the demo, provided that the cluster recovers: on a small
# host, the node's boot often leaves the return unknown. A broken fault or return is a failure.
drill() {
    name=$1 result=0
    shift
    "$fournines" drill run "$name" "$cluster" "$@" || result=$?
    [ "$result" = 2 ] || return 0
    result=0
    if report=$("$fournines" verify "$cluster" --wait 10m); then
        step "no check failed, and the cluster is healthy"
    else
        echo "$report"
        result=1
    fi
}
