// A TCP server that counts letters for several clients at once, and refuses
// what is not a text. TCP carries bytes, not messages: a byte before each
// message says how many bytes it has.

import { isUtf8 } from "node:buffer";
import { once } from "node:events";
import { type AddressInfo, connect, createServer, type Socket } from "node:net";

function send(socket: Socket, message: Buffer): void {
  socket.write(Buffer.concat([Buffer.of(message.length), message]));
}

async function* receive(socket: Socket): AsyncGenerator<Buffer> {
  let bytes = Buffer.alloc(0);
  // A chunk can end in the middle of a message, and contain several.
  for await (const chunk of socket) {
    bytes = Buffer.concat([bytes, chunk]);
    while (bytes.length > bytes[0]) {
      const end = 1 + bytes[0];
      yield bytes.subarray(1, end);
      bytes = bytes.subarray(end);
    }
  }
}

/** Answers one client until it closes the connection. */
async function serve(socket: Socket): Promise<void> {
  for await (const message of receive(socket)) {
    const text = isUtf8(message) ? message.toString() : null;
    const answer =
      text === null
        ? "Error: this is not a text"
        : `${[...text].length} letters`;
    send(socket, Buffer.from(answer));
  }
}

// Without this `catch`, a connection that breaks would end the whole server.
const server = createServer((socket) =>
  serve(socket).catch(() => socket.destroy()),
);
server.listen(0, "127.0.0.1"); // Port 0 stands for any free port.
await once(server, "listening");
const { port } = server.address() as AddressInfo;
// All clients are connected before the first message, and the last one to
// connect asks first.
const messages = [
  Buffer.from("Noël"),
  Buffer.of(0xff, 0xff),
  Buffer.from("archipelago"),
];
const clients = messages.map(() => connect(port, "127.0.0.1"));
await Promise.all(clients.map((client) => once(client, "connect")));
for (const number of [2, 1, 0]) {
  send(clients[number], messages[number]);
  const { value: answer } = await receive(clients[number]).next();
  console.log(`client ${number}: ${answer}`);
}
clients.forEach((client) => client.destroy());
server.close();
