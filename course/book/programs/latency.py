"""What it costs to load a page of products over three imaginary networks."""

from math import ceil

PRODUCTS = 200
PRODUCT_KB = 2
PRODUCTS_PER_REQUEST = 1


def load(name: str, round_trip_ms: float, kb_per_ms: int, loss: float) -> None:
    requests = ceil(PRODUCTS / PRODUCTS_PER_REQUEST)
    waiting_ms = requests * round_trip_ms
    transfer_ms = PRODUCTS * PRODUCT_KB / kb_per_ms
    # The page is complete only if every request succeeds.
    broken = 1 - (1 - loss) ** requests
    print(f"{name}: {waiting_ms + transfer_ms:.0f} ms")
    print(f"  {broken * 100:.1f}% of pages are incomplete")


load("Same machine", 0.05, 1000, 0)
load("Same data centre", 0.5, 100, 0.00001)
load("Phone, across an ocean", 150, 2, 0.001)
