// The lab `echo`. course/labs/README.md explains the marks.

// This is all that the program uses of Node, so it needs no package with types.
declare const process: {
  stdin: { setEncoding(encoding: string): void; on(event: "data", listener: (text: string) => void): void };
};

export type Message = { src: string; dest: string; body: { type: string; [field: string]: unknown } };

function handle(request: Message): void {
  const body = request.body;
  if (body.type === "init") {
    const reply = { type: "init_ok", in_reply_to: body.msg_id };
    console.log(JSON.stringify({ src: request.dest, dest: request.src, body: reply }));
  } else if (body.type === "echo") {
    // <echo>
    //en: Print a reply of the type `echo_ok`, with the field `echo` of the request.
    //fr: Répondez par `echo_ok`, en renvoyant le champ `echo` de la requête.
    //: console.error("received", JSON.stringify(body));
    const reply = { type: "echo_ok", in_reply_to: body.msg_id, echo: body.echo };
    const message = { src: request.dest, dest: request.src, body: reply };
    console.log(JSON.stringify(message));
    // </echo>
  }
}

// The input arrives in pieces, and a piece may end in the middle of a line.
let unfinished = "";
process.stdin.setEncoding("utf8");
process.stdin.on("data", (text) => {
  const lines = (unfinished + text).split("\n");
  unfinished = lines.pop() ?? "";
  for (const line of lines) handle(JSON.parse(line));
});
