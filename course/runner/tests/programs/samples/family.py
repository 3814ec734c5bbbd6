"""Starts one child in its process group and one outside, and prints their ids and its working folder."""

import os
import subprocess
import time

inside = subprocess.Popen(["sleep", "300"], env={"PATH": os.environ["PATH"]})
outside = subprocess.Popen(["sleep", "300"], start_new_session=True)
print("family", os.getpid(), inside.pid, outside.pid, os.getcwd(), flush=True)
time.sleep(300)
