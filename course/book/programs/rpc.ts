// A shop calls a function of a bank, over a network that loses messages.

type Call = { method: "charge"; params: [string, number] };
class TimeoutError extends Error {}

const LOST_MESSAGES: number[] = [5, 7];
let messageNumber = 0;
const balances: Record<string, number> = { Ada: 100 };

function bankCharge(name: string, euros: number): boolean {
  if (balances[name] < euros) return false;
  balances[name] -= euros;
  return true;
}

/** The server: decodes a request, and calls the function that it names. */
function serve(request: string): string {
  const call: Call = JSON.parse(request);
  const method = { charge: bankCharge }[call.method];
  return JSON.stringify({ result: method(...call.params) });
}

/** The network: if it loses a message, the caller's timeout expires. */
function transmit(message: string): string {
  messageNumber += 1;
  if (LOST_MESSAGES.includes(messageNumber)) {
    console.log(`  message ${messageNumber} is lost`);
    throw new TimeoutError();
  }
  return message;
}

/** The stub: it looks like the bank's function, but sends a request. */
function charge(name: string, euros: number): boolean {
  const request = JSON.stringify({ method: "charge", params: [name, euros] });
  const response = transmit(serve(transmit(request)));
  return JSON.parse(response).result;
}

function pay(euros: number): string {
  try {
    return charge("Ada", euros) ? "done" : "refused";
  } catch (error) {
    if (error instanceof TimeoutError) return "unknown";
    throw error;
  }
}

for (const price of [20, 500, 20, 20]) {
  console.log(`Charge ${price} euros`);
  console.log(`  outcome: ${pay(price)}; balance at the bank: ${balances.Ada}`);
}
