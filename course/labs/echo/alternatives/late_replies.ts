// No library, async/await: each echo is answered after 0.85 s, in two writes. Numbers keep their exact digits.
declare const process: {
  stdin: AsyncIterable<string> & { setEncoding(encoding: string): void };
  stdout: { write(text: string): void };
};

type Request = { src: string; dest: string; body: { type: string; msg_id: unknown; echo?: unknown } };
const { rawJSON } = JSON as unknown as { rawJSON?: (text: string) => unknown };

function keepDigits(_key: string, value: unknown, context?: { source?: string }): unknown {
  return typeof value === "number" && rawJSON && context?.source ? rawJSON(context.source) : value;
}

async function answer({ src, dest, body }: Request): Promise<void> {
  if (body.type === "echo") await new Promise((resolve) => setTimeout(resolve, 850));
  const reply = { echo: body.echo, in_reply_to: body.msg_id, type: `${body.type}_ok` };
  process.stdout.write(JSON.stringify({ dest: src, body: reply, src: dest }));
  process.stdout.write("\n");
}

let rest = "";
process.stdin.setEncoding("utf8");
for await (const chunk of process.stdin) {
  const lines = `${rest}${chunk}`.split("\n");
  rest = lines.pop() ?? "";
  for (const line of lines) void answer(JSON.parse(line, keepDigits));
}
