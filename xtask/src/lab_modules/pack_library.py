"""Compiles the part of Python's standard library that the page has. Usage: pack_library.py LIB OUTPUT

Run it with the minor version of Python that the page runs. The output is the length of an index, the index as JSON, and
the code of the modules in that order.
"""

import json
import marshal
import struct
import sys
from pathlib import Path

# Modules, and packages with all their modules. The interpreter itself contains `os`, `io`, `abc` and a few more.
NAMES = """
    __future__ _compat_pickle _pydecimal _strptime _weakrefset ast asyncio/__init__ asyncio/base_events
    asyncio/base_futures asyncio/base_tasks asyncio/constants asyncio/coroutines asyncio/events asyncio/exceptions
    asyncio/format_helpers asyncio/futures asyncio/locks asyncio/log asyncio/mixins asyncio/protocols asyncio/queues
    asyncio/runners asyncio/sslproto asyncio/staggered asyncio/streams asyncio/subprocess asyncio/taskgroups
    asyncio/tasks asyncio/threads asyncio/timeouts asyncio/transports asyncio/trsock base64 bisect calendar
    collections concurrent/__init__ concurrent/futures/__init__ concurrent/futures/_base contextlib contextvars copy
    copyreg dataclasses datetime decimal dis encodings/__init__ encodings/aliases encodings/ascii encodings/latin_1
    encodings/unicode_escape encodings/utf_8 enum fnmatch fractions functools graphlib hashlib heapq hmac
    importlib/__init__ importlib/_abc inspect json keyword linecache locale logging/__init__ numbers opcode operator
    pickle platform pprint queue random re reprlib secrets statistics string struct textwrap threading token tokenize
    traceback types typing uuid warnings weakref
"""

library, output = Path(sys.argv[1]), Path(sys.argv[2])
index: list[tuple[str, int, bool]] = []
codes: list[bytes] = []
for name in NAMES.split():
    for file in sorted((library / name).glob("[!.]*.py")) or [library / f"{name}.py"]:
        path = file.relative_to(library).as_posix()
        codes.append(marshal.dumps(compile(file.read_bytes(), path, "exec", optimize=2)))
        module = path.removesuffix(".py").removesuffix("/__init__").replace("/", ".")
        index.append((module, len(codes[-1]), file.stem == "__init__"))
head = json.dumps(index).encode()
output.write_bytes(struct.pack("<I", len(head)) + head + b"".join(codes))
