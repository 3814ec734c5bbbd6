#en: A worker: it takes a task, does the work, and reports that the task is done.
#fr: Un worker : il prend une tâche, fait le travail, puis annonce qu'elle est terminée.

import os
import time

from client import ask

NAME = os.environ.get("NAME", "worker")
#en: A lease lasts 5 seconds. What happens if the work takes 8?
#fr: Un bail dure 5 secondes. Que se passe-t-il si le travail en prend 8 ?
WORK_S = 3

while True:
    #en: Your queue ignores the name. Only the page shows it.
    #fr: Votre file ignore le nom. Seule la page l'affiche.
    delivery = ask("take", {"worker": NAME})
    if delivery.get("task") is None:
        time.sleep(0.5)
        continue
    #en: The pizza is in the oven. A worker that is killed now never sends `complete`.
    #fr: La pizza est au four. Un worker tué à ce moment n'envoie jamais `complete`.
    time.sleep(WORK_S)
    ask("complete", {"task": delivery["task"], "token": delivery["token"]})
