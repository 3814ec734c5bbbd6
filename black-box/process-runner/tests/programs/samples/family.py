"""Starts one child in its process group and one outside, and prints their ids and its working folder."""

import os
import subprocess
import sys
import time

inside = subprocess.Popen(["sleep", "300"], env={"PATH": os.environ["PATH"]})
# Only on Linux does the lab find a process that has left its group.
outside = subprocess.Popen(["sleep", "300"], start_new_session=sys.platform == "linux")
print("family", os.getpid(), inside.pid, outside.pid, os.getcwd(), flush=True)
time.sleep(300)
