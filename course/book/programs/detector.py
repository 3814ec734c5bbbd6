"""Three failure detectors watch a node that pauses twice, then crashes."""

# When its heartbeats arrive. The node crashes after the last one.
HEARTBEATS_MS = [0, 50, 100, 350, 400, 450, 700, 750, 800]


def is_trusted(now_ms: int, last_heard_ms: int, timeout_ms: int) -> bool:
    return now_ms - last_heard_ms < timeout_ms


def watch(name: str, timeout_ms: int, growth: int) -> None:
    print(name)
    last_heard_ms, suspects = 0, False
    for now_ms in range(5000):
        if now_ms in HEARTBEATS_MS:
            if suspects:
                print(f"  {now_ms} ms: wrong, it is alive")
                timeout_ms *= growth
            last_heard_ms, suspects = now_ms, False
        if not suspects and not is_trusted(now_ms, last_heard_ms, timeout_ms):
            suspects = True
            print(f"  {now_ms} ms: suspects the node")


watch("Short timeout", 150, 1)
watch("Long timeout", 2000, 1)
watch("Timeout that doubles after each mistake", 150, 2)
