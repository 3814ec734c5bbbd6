//en: The producer: it puts pizzas to bake into your queue.
//fr: Le producteur : il dépose dans votre file des pizzas à cuire.

import { ask, sleep } from "./client.ts";

const PIZZAS = ["margherita", "regina", "calzone", "napoli", "funghi", "diavola", "marinara"];

async function putPizza(): Promise<void> {
  const pizza = PIZZAS[Math.floor(Math.random() * PIZZAS.length)];
  await ask("put", { task: `${pizza}-${10000 + Math.floor(Math.random() * 90000)}` });
}

//en: A rush at first, and then slightly more than three workers can bake. So none of them is ever idle.
//fr: D'abord un coup de feu, puis un peu plus que ce que trois workers peuvent cuire. Aucun ne reste donc inactif.
for (let count = 0; count < 7; count++) await putPizza();
while (true) {
  await sleep(0.95);
  await putPizza();
}
