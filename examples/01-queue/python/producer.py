"""Orders a pizza every two seconds, and shows how many are waiting."""

import random
import time

from client import ask

MENU = ["margherita", "calzone", "marinara", "regina", "diavola"]

while True:
    pizza = random.choice(MENU)
    reply = ask(f"PUT {pizza}")
    stats = ask("STATS")
    if stats.startswith("waiting="):
        waiting = int(stats.split()[0].removeprefix("waiting="))
        print(f"📝 {pizza:10} {reply:7} {stats} {'🍕' * min(waiting, 20)}")
    else:
        print(stats)
    time.sleep(2)
