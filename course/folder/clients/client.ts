//en: How the producer and the workers talk to your queue: over HTTP, as curl does.
//fr: Comment le producteur et les workers parlent à votre file : en HTTP, comme curl.

declare const process: { env: Record<string, string | undefined> };

type Fields = Record<string, unknown>;

const QUEUE = process.env.QUEUE ?? "localhost:3001";

export function sleep(seconds: number): Promise<void> {
  return new Promise((resolve) => setTimeout(resolve, seconds * 1000));
}

//en: Sends a request, and returns the reply. While the queue is down, it tries again every second.
//fr: Envoie une requête, et renvoie la réponse. Tant que la file est en panne, réessaie chaque seconde.
export async function ask(kind: string, fields: Fields): Promise<Fields> {
  const body = JSON.stringify(fields);
  while (true) {
    try {
      const response = await fetch(`http://${QUEUE}/${kind}`, {
        method: "POST",
        body,
        signal: AbortSignal.timeout(10_000),
      });
      const reply = (await response.json()) as Fields;
      console.log(kind, body, "->", JSON.stringify(reply));
      if (response.status < 500) return reply;
    } catch (error) {
      console.log(kind, body, "->", String(error));
    }
    await sleep(1);
  }
}
