// @ts-nocheck: generated from the TypeScript by course/labs/tests/course/javascript.rs
// The lab `echo`. course/labs/README.md explains the marks.

function handle(request) {
  const body = request.body;
  if (body.type === "init") {
    const reply = { type: "init_ok", in_reply_to: body.msg_id };
    console.log(JSON.stringify({ src: request.dest, dest: request.src, body: reply }));
  } else if (body.type === "echo") {
    // <echo>
    //en: Answer with `echo_ok`, and return the field `echo` of the request.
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
