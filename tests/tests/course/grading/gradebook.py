"""Writes an export of a learning platform from the folders `solved` and `begun`, and reads the reports on it."""

import csv
import io
import json
import sys
import zipfile
from pathlib import Path
from xml.etree import ElementTree


def pack(files, method=zipfile.ZIP_DEFLATED):
    buffer = io.BytesIO()
    with zipfile.ZipFile(buffer, "w", method) as archive:
        for name, content in files.items():
            archive.writestr(name, content)
    return buffer.getvalue()


def moodle(name, number, files, separator="/"):
    return {f"{name}_{number}_assignsubmission_file{separator}{path}": text for path, text in files.items()}


def submissions():
    """The name in the gradebook, the files, and "passed" or a part of the note or the command."""
    solved, begun = Path("solved/main.py").read_text(), Path("begun/main.py").read_text()
    library, lab = Path("solved/node.py").read_text(), Path("solved/lab.toml").read_text()
    folder = {"echo/main.py": solved, "echo/node.py": library, "echo/lab.toml": lab}
    from_a_mac = {**folder, "__MACOSX/echo/._main.py": b"\0\5", "echo/.DS_Store": b"\0"}
    from_windows = {name.replace("/", "\\"): text.replace("\n", "\r\n") for name, text in folder.items()}
    with_module = "import words\n" + solved
    other_lab = {"pay-once/main.py": "import sys; sys.stdin", "pay-once/lab.toml": 'lab = "pay-once"'}
    yield "Zoé Aït", moodle("Zoé Aït", 1, {"echo.zip": pack(from_a_mac)}), "passed"
    yield "leebo", {"leebo_LATE_2_70_main-1.py": with_module, "leebo_LATE_2_71_words-1.py": ""}, "passed"
    yield "'=1+1", moodle("=1+1", 3, {"main.py": begun}), "archipel lab check --lab echo"
    yield "two", {"two/a.py": solved, "two/b.py": solved + "#"}, "a.py, b.py"
    yield "slip", {"slip.zip": pack({"../../../../../escaped.py": solved})}, "leads out"
    yield "bomb", {"bomb.zip": pack({"main.py": b" " * (65 << 20)})}, "more than 64 MiB"
    yield "cut", {"cut.zip": pack(folder)[:-30]}, "damaged"
    yield "report", {"report.pdf": b"%PDF"}, "only report.pdf"
    yield "plain", {"plain/main.py": solved}, "passed"
    yield "ann", {"ann.py": solved}, "passed"
    yield "deeper", {"deeper/work/week 1/main.py": solved}, "passed"
    yield "renamed", {"renamed/queue.py": solved}, "passed"
    yield "module", {"module/main.py": with_module, "module/words.py": ""}, "passed"
    yield "Flat One", moodle("Flat One", 4, {"main.py": with_module, "words.py": ""}, "_"), "passed"
    yield "Old Moodle", moodle("Old Moodle", 5, {"main.py": solved}, "_/"), "passed"
    yield "Text Only", {"Text Only_6_assignsubmission_onlinetext/onlinetext.html": "<p>"}, "only onlinetext.html"
    yield "leecy", {"leecy_7_72_lab.zip": pack(from_windows)}, "passed"
    yield "anon", {"anon_x7Ab3_73_main.py": solved}, "passed"
    repository = {**folder, **other_lab, ".git/HEAD": "", ".github/check.py": "input()", "README.md": ""}
    yield "echo-octocat", {f"echo-octocat/{name}": text for name, text in repository.items()}, "passed"
    yield "notepad", {"notepad/main.py.txt": "\ufeff" + solved, "notepad/Thumbs.db": ""}, "passed"
    yield "powershell", {"powershell/main.py": solved.encode("utf-16")}, "passed"
    yield "download", {"download/main.py": begun, "download/main (1).py": solved}, "passed"
    yield "venv", {"venv.zip": pack({**folder, **{f"venv/{n}.py": "input()" for n in range(3000)}})}, "passed"
    yield "twice", {"twice.zip": pack({"again.zip": pack(folder, zipfile.ZIP_STORED)})}, "passed"
    yield "video", {"video/main.py": solved, "video/demo.mp4": b"\0" * (70 << 20)}, "passed"
    yield "'007", {"007/main.py": solved}, "passed"
    yield "many", {"many.zip": pack({f"{n}.py": "" for n in range(2001)})}, "more than 2000 files"
    yield "packed", {"packed.rar": b"Rar!"}, "Unpack packed.rar"
    yield "bzip", {"bzip.zip": pack(folder, zipfile.ZIP_BZIP2)}, "unsupported compression"
    yield "loop", {"loop/main.py": "while True: pass"}, "archipel lab check --lab echo"


def export(which):
    chosen = list(submissions())[: 8 if which == "few" else None]
    Path("export.zip").write_bytes(pack({name: text for _, files, _ in chosen for name, text in files.items()}))
    return [{"name": name, "outcome": outcome} for name, _, outcome in chosen]


def read_csv(path):
    with open(path, encoding="utf-8-sig", newline="") as file:
        return list(csv.DictReader(file))


def read_junit(path):
    """The number of failures and errors of each suite."""
    suites = ElementTree.parse(path).getroot()
    return [len(suite.findall("*/failure") + suite.findall("*/error")) for suite in suites]


json.dump({"export": export, "csv": read_csv, "junit": read_junit}[sys.argv[1]](sys.argv[2]), sys.stdout)
