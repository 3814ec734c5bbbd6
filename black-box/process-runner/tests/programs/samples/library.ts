// Answers after a quarter of a second, with the library of the examples.

import { type Message, Node } from "../../../../../course/library/node.ts";

const node = new Node();
node.id = "n0";
node.on("echo", (message: Message) => {
  node.after(0.1, () => node.log("cancelled")).cancel();
  node.after(0.25, () => {
    node.log("answering");
    node.reply(message, message.body);
  });
});
node.run();
