"""Uses parts of the standard library that the shim replaces, and shows what they return."""

import contextvars
import datetime
import json
import os
import pickle
import signal
import sys
import threading

found = {}
now = datetime.datetime.now()
dates = [now, now.date(), datetime.date.today(), datetime.date.min, datetime.datetime.max]
found["pickles_dates"] = pickle.loads(pickle.dumps(dates)) == dates

variable = contextvars.ContextVar("variable", default=False)
context = contextvars.Context()
context.run(variable.set, True)


def look_at_context():
    found["thread_has_context"] = variable.get()


if sys.version_info[:2] >= (3, 14):
    thread = threading.Thread(target=look_at_context, context=context)
else:
    thread = threading.Thread(target=context.run, args=(look_at_context,))
thread.start()
thread.join()


def signal_after_input():
    sys.stdin.readline()
    found["pause_lets_threads_run"] = True
    os.kill(os.getpid(), signal.SIGUSR1)


signal.signal(signal.SIGUSR1, lambda *_: None)
threading.Thread(target=signal_after_input, daemon=True).start()
signal.pause()
print(json.dumps({"src": "n0", "dest": "lab", "body": {"type": "show", "state": found}}), flush=True)
signal.pause()
