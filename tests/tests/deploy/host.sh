# Replaces what a simulated host lacks: its own host name, root, a user for the service, and systemd.

hostname() { echo "$HOST"; }

sudo() {
    if [ "$1" = -u ]; then shift 2; fi
    "$@"
}

chown() { [ "$1" = archipel ]; }

service_start() {
    # shellcheck disable=SC2086
    $EXEC_START >>"$HOST_FOLDER/log" 2>&1 </dev/null &
    echo $! >"$HOST_FOLDER/pid"
}

service_end() {
    local pid
    # As with systemd, stopping a service that is stopped already succeeds.
    [ -e "$HOST_FOLDER/pid" ] || return 0
    pid=$(cat "$HOST_FOLDER/pid")
    rm "$HOST_FOLDER/pid"
    kill "$1" "$pid"
    # A process that has ended stays in the process table until its parent reads its status.
    while grep -qs '^State:.[^ZX]' "/proc/$pid/status"; do sleep 0.1; done
}

service_kill() { service_end -9; }

systemctl() {
    case "$1 $2" in
        "start archipel" | "enable --now") service_start ;;
        "stop archipel" | "disable --now") service_end -TERM ;;
        "restart archipel") service_end -TERM; service_start ;;
        *) echo "this systemctl command is not simulated: systemctl $*" >&2; return 1 ;;
    esac
}
