// Three workers take jobs from a bounded channel, and send their results back
// over another channel. The program ends only after all workers have finished,
// so that no result is lost.

function countDivisors(number: number): number {
  let count = 0;
  for (let divisor = 1; divisor <= number; divisor += 1) {
    count += number % divisor === 0 ? 1 : 0;
  }
  return count;
}

async function work(): Promise<void> {
  while (true) {
    const { done, value: number } = await jobReceiver.read();
    if (done) {
      return;
    }
    await resultSender.write([number, countDivisors(number)]);
  }
}

function openChannel<Item>(capacity: number): TransformStream<Item, Item> {
  return new TransformStream({}, undefined, { highWaterMark: capacity });
}

// When two jobs wait in this channel, the sender waits as well. That is
// backpressure.
const jobs = openChannel<number>(2);
const results = openChannel<[number, number]>(Infinity);
const [jobSender, jobReceiver] = [
  jobs.writable.getWriter(),
  jobs.readable.getReader(),
];
const resultSender = results.writable.getWriter();
// In Node, they take turns in one thread.
const workers = [work(), work(), work()];
for (let number = 91; number <= 100; number += 1) {
  await jobSender.write(number);
}
await jobSender.close(); // The workers finish.
await Promise.all(workers);
await resultSender.close();
// The workers finish their jobs in any order.
const sorted = (await Array.fromAsync(results.readable)).sort(
  ([one], [other]) => one - other,
);
for (const [number, divisors] of sorted) {
  console.log(`${number} has ${divisors} divisors`);
}
