"""Packs the files of a package as a wheel. Usage: wheel.py FOLDER WHEEL SUMMARY TIME

The wheel's name gives its version and tags. The same files and time, in seconds since 1970, give the same bytes.
"""

import base64
import hashlib
import sys
import time
import zipfile
from pathlib import Path

folder, output, summary = Path(sys.argv[1]), Path(sys.argv[2]), sys.argv[3]
# A zip file has no time before 1980.
modified = max(time.gmtime(int(sys.argv[4]))[:6], (1980, 1, 1, 0, 0, 0))
name, version, python, abi, platforms = output.stem.split("-")
scripts, info = f"{name}-{version}.data/scripts", f"{name}-{version}.dist-info"

metadata = f"""\
Metadata-Version: 2.1
Name: {name}
Version: {version}
Summary: {summary}
License: MIT
Requires-Python: >=3.9
"""
tags = "".join(f"Tag: {python}-{abi}-{platform}\n" for platform in platforms.split("."))

files = {f"{scripts}/{path.name}": path.read_bytes() for path in sorted((folder / "bin").iterdir())}
files[f"{name}/__init__.py"] = b""
files[f"{name}/__main__.py"] = Path(__file__).with_name("launcher.py").read_bytes()
for licence in ["LICENSE", "third-party-licences.txt"]:
    files[f"{info}/{licence}"] = (folder / licence).read_bytes()
files[f"{info}/METADATA"] = metadata.encode()
files[f"{info}/WHEEL"] = f"Wheel-Version: 1.0\nGenerator: xtask\nRoot-Is-Purelib: false\n{tags}".encode()

record = ""
for path, content in files.items():
    digest = base64.urlsafe_b64encode(hashlib.sha256(content).digest()).decode().rstrip("=")
    record += f"{path},sha256={digest},{len(content)}\n"
files[f"{info}/RECORD"] = f"{record}{info}/RECORD,,\n".encode()

with zipfile.ZipFile(output, "w") as wheel:
    for path, content in files.items():
        entry = zipfile.ZipInfo(path, modified)
        entry.external_attr = (0o100755 if path.startswith(scripts) else 0o100644) << 16
        wheel.writestr(entry, content, zipfile.ZIP_DEFLATED)
