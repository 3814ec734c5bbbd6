"""A write-ahead log: confirm after the flush, and survive a torn write."""

disk: list[str] = []  # Survives a power cut.
waiting: list[str] = []  # Only in memory.


def checksum(text: str) -> str:
    """Four digits. Real logs use a stronger function, such as CRC-32C."""
    number = 1
    for letter in text:
        number = (number * 31 + ord(letter)) % 9973
    return f"{number:04}"


def flush() -> None:
    """Saves all waiting writes, and only then confirms them."""
    disk.extend(checksum(text) + text for text in waiting)
    # A real store calls fsync here, and waits for it.
    for text in waiting:
        print(f"confirmed: {text}")
    waiting.clear()


def replay(log: list[str]) -> list[str]:
    """Reads the entries up to the first wrong checksum."""
    texts = []
    for entry in log:
        stored, text = entry[:4], entry[4:]
        if stored != checksum(text):
            break
        texts.append(text)
    return texts


waiting.extend(["ada=100", "bob=250"])
flush()
# The power fails two characters before the end of the next entry.
disk.append((checksum("ada=900") + "ada=900")[:-2])
print("on the disk:", *disk)
print("recovered:", *replay(disk))
