#en: The producer: it puts pizzas to bake into your queue.
#fr: Le producteur : il dépose dans votre file des pizzas à cuire.

import random
import time

from client import ask

PIZZAS = ["margherita", "regina", "calzone", "napoli", "funghi", "diavola", "marinara"]


def put_pizza() -> None:
    ask("put", {"task": f"{random.choice(PIZZAS)}-{random.randrange(10000, 100000)}"})


#en: A rush at first, and then slightly more than three workers can bake. So none of them is ever idle.
#fr: D'abord un coup de feu, puis un peu plus que ce que trois workers peuvent cuire. Aucun ne reste donc inactif.
for _ in range(7):
    put_pizza()
while True:
    time.sleep(0.95)
    put_pizza()
