"""A server grants a printer to Ada, then to Ben. They must never overlap."""

RESERVED_MS = 100  # After a grant, the server refuses others for this long.
JOB_MS = 60


def run(name: str, arrivals_ms: list[int], restart_ms: int = -1) -> None:
    # The server sends Ada's grant at 0. She prints whenever one arrives.
    reserved_until_ms, ada_ends_ms = RESERVED_MS, 0
    for arrival_ms in arrivals_ms:
        ada_ends_ms = max(ada_ends_ms, arrival_ms) + JOB_MS
    # Ben keeps asking until the server considers the printer free.
    now_ms = 0
    while now_ms < reserved_until_ms:
        now_ms += 1
        if now_ms == restart_ms:
            reserved_until_ms = 0  # It was only in memory.
    overlap = now_ms < ada_ends_ms and arrivals_ms[0] < now_ms + JOB_MS
    ada = f"Ada {arrivals_ms[0]}-{ada_ends_ms}"
    ben = f"Ben {now_ms}-{now_ms + JOB_MS}"
    print(f"{name}: {ada}, {ben}, {'OVERLAP' if overlap else 'fine'}")


run("As assumed", [10])
run("The grant arrives twice", [10, 20])
run("The server restarts", [10], restart_ms=30)
run("The grant is late", [80])
