"""Three workers take jobs from a bounded channel, and send their results back
over another channel. The program ends only after all workers have finished, so
that no result is lost."""

from queue import Queue
from threading import Thread


def count_divisors(number):
    return sum(number % divisor == 0 for divisor in range(1, number + 1))


def work():
    while (number := jobs.get()) is not None:
        results.put((number, count_divisors(number)))


# When two jobs wait in this channel, the sender waits as well. That is
# backpressure.
jobs = Queue(maxsize=2)
results = Queue()
workers = [Thread(target=work) for _ in range(3)]
for worker in workers:
    worker.start()
for number in range(91, 101):
    jobs.put(number)
for _ in workers:
    jobs.put(None)  # One worker receives this, and finishes.
for worker in workers:
    worker.join()
# The workers finish their jobs in any order.
for number, divisors in sorted(results.get() for _ in range(results.qsize())):
    print(f"{number} has {divisors} divisors")
