"""`python -m archipel`: runs the program from Python's folder of scripts, which may not be on the path."""

import os
import sys

# Python looks in the current folder first, where a learner's `random.py` would hide the module of that name.
if os.getcwd() in sys.path[:1]:
    del sys.path[0]

import csv
import shlex
import shutil
import signal
import subprocess
from pathlib import Path

IS_WINDOWS = os.name == "nt"
PROGRAM = "archipel.exe" if IS_WINDOWS else "archipel"


def find_program() -> Path:
    """The installer's record says where the program is, except after `pip install --target`."""
    packages = Path(__file__).parent.parent
    paths = [packages / "bin" / PROGRAM]
    for record in packages.glob("archipel-*.dist-info/RECORD"):
        rows = csv.reader(record.read_text(encoding="utf-8").splitlines())
        paths += [packages / row[0] for row in rows if row]
    for path in paths:
        if path.name == PROGRAM and path.is_file():
            return path.resolve()
    raise FileNotFoundError(f"{PROGRAM} is missing. Install the wheel again, with pip's option --force-reinstall.")


def starts_this_python(name: str) -> bool:
    """A launcher such as `py`, or a version manager's wrapper, has to be asked which Python it starts."""
    path = shutil.which(name)
    if path is None or path == sys.executable:
        return path is not None
    command = [path, "-c", "import sys; print(ascii(sys.executable))"]
    try:
        answer = subprocess.run(command, stdin=subprocess.DEVNULL, capture_output=True, timeout=10, check=False)
    except (OSError, subprocess.TimeoutExpired):
        return False
    return answer.stdout.strip() == ascii(sys.executable).encode()


def python_command() -> str:
    """What starts this Python from any folder, in a POSIX shell or in PowerShell."""
    own = Path(sys.executable)
    for name in ["py", own.stem] if IS_WINDOWS else [own.name]:
        if starts_this_python(name):
            return name
    if not IS_WINDOWS:
        return shlex.quote(sys.executable)
    if all(character.isalnum() or character in "\\:._-" for character in sys.executable):
        return sys.executable
    return "& '" + sys.executable.replace("'", "''") + "'"


def main() -> int:
    # The program begins the commands that it prints with these words.
    variables = {**os.environ, "ARCHIPEL_COMMAND": f"{python_command()} -m archipel"}
    try:
        command = [str(find_program()), *sys.argv[1:]]
        if not IS_WINDOWS:
            os.execve(command[0], command, variables)
        # There `execve` would return to the shell at once. The console sends Ctrl-C to the program too.
        signal.signal(signal.SIGINT, lambda *_: None)
        return subprocess.call(command, env=variables)
    except OSError as error:
        print(f"archipel did not start: {error}", file=sys.stderr)
        return 2


if __name__ == "__main__":
    sys.exit(main())
