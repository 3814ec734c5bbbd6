"""Answers each line after a quarter of a second, in the style of programming that the argument names."""

import io
import json
import os
import sys
import time

DELAY = 0.25


def encode(line):
    request = json.loads(line)
    return json.dumps({"src": request["dest"], "dest": request["src"], "body": request["body"]}) + "\n"


def answer(line):
    print("answering", end="", file=sys.stderr)
    print(encode(line), end="", flush=True)


def sleep_and_answer(line):
    time.sleep(DELAY)
    answer(line)


def serve(lines):
    for line in lines:
        sleep_and_answer(line)


def plain():
    serve(sys.stdin)


def buffer():
    serve(sys.stdin.buffer)


def rewrapped():
    serve(io.TextIOWrapper(sys.stdin.buffer, encoding="utf-8"))


def reopened():
    serve(os.fdopen(os.dup(0)))


def device():
    with open("/dev/stdin", "rb") as lines:
        serve(lines)


def builtin_input():
    serve(iter(input, ""))


def file_input():
    import fileinput

    with fileinput.input("-") as lines:
        serve(lines)


def threads():
    import threading

    local = threading.local()

    def handle(line):
        assert not hasattr(local, "line"), "a new thread sees the data of an old one"
        local.line = line
        sleeper = threading.Thread(target=time.sleep, args=(3600,), daemon=True)
        sleeper.start()
        sleeper.join(DELAY)
        assert sleeper.is_alive()
        answer(local.line)

    for line in sys.stdin:
        threading.Thread(target=handle, args=(line,)).start()


def main_thread_ends():
    import threading

    def read():
        for line in sys.stdin:
            threading.Timer(DELAY, answer, (line,)).start()

    threading.Thread(target=read).start()


def queues():
    import queue
    import threading

    lines, condition = queue.SimpleQueue(), threading.Condition()

    def work():
        while True:
            line = lines.get()
            try:
                queue.Queue().get(timeout=DELAY / 2)
            except queue.Empty:
                with condition:
                    assert not condition.wait(DELAY / 2)
            answer(line)

    threading.Thread(target=work, daemon=True).start()
    for line in sys.stdin:
        lines.put(line)


def executor():
    from concurrent.futures import ThreadPoolExecutor

    with ThreadPoolExecutor() as pool:
        for line in sys.stdin:
            pool.submit(sleep_and_answer, line).result()


def polling():
    import select

    while True:
        if sys.stdin in select.select([sys.stdin], [], [], 0)[0]:
            sleep_and_answer(sys.stdin.readline())


def watching_the_clock():
    for line in sys.stdin:
        end = time.time() + DELAY
        while time.time() < end:
            pass
        answer(line)


def watching_a_queue():
    import queue
    import threading

    lines = queue.Queue()
    threading.Thread(target=lambda: [lines.put(line) for line in sys.stdin]).start()
    while True:
        if not lines.empty():
            sleep_and_answer(lines.get())


def selector():
    import selectors

    waiting = selectors.DefaultSelector()
    waiting.register(sys.stdin, selectors.EVENT_READ)
    while waiting.select():
        sleep_and_answer(sys.stdin.readline())


def asyncio_executor():
    import asyncio

    async def main():
        loop = asyncio.get_running_loop()
        while True:
            line = await loop.run_in_executor(None, sys.stdin.readline)
            try:
                await asyncio.wait_for(loop.create_future(), DELAY)
            except asyncio.TimeoutError:  # noqa: UP041 (before Python 3.11 this is not the built-in class)
                answer(line)

    asyncio.run(main())


def asyncio_pipes():
    import asyncio

    async def main():
        loop = asyncio.get_running_loop()
        reader = asyncio.StreamReader(limit=1 << 24)
        await loop.connect_read_pipe(lambda: asyncio.StreamReaderProtocol(reader), sys.stdin)
        pipe, protocol = await loop.connect_write_pipe(asyncio.streams.FlowControlMixin, sys.stdout)
        writer = asyncio.StreamWriter(pipe, protocol, reader, loop)
        async for line in reader:
            await asyncio.sleep(DELAY)
            print("answering", file=sys.stderr)
            writer.write(encode(line).encode())
            await writer.drain()

    asyncio.run(main())


def late_flush():
    for line in sys.stdin:
        time.sleep(DELAY - 0.01)
        reply = encode(line)
        sys.stdout.write(reply[:10])
        time.sleep(0.01)
        sys.stdout.write(reply[10:])
        print("answering", file=sys.stderr)
        sys.stdout.flush()


globals()[sys.argv[1]]()
