// Quorum reads during an unfinished write, without and with read repair.

type Copy = [version: number, value: string];

/** The highest version wins, even if only one node has it. */
function read(nodes: Copy[], asked: number[], repair: boolean): string {
  const answers = asked.map((node) => nodes[node]);
  const [version, value] = answers.reduce((a, b) => (b[0] > a[0] ? b : a));
  if (repair) {
    for (const node of asked) {
      if (nodes[node][0] < version) nodes[node] = [version, value];
    }
  }
  return value;
}

for (const repair of [false, true]) {
  // The write has reached only the first node so far.
  const nodes: Copy[] = [[2, "8 pm"], [1, "7 pm"], [1, "7 pm"]];
  const ada = read(nodes, [0, 1], repair);
  const ben = read(nodes, [1, 2], repair);
  const mode = repair ? "with" : "without";
  console.log(`${mode} repair: Ada reads ${ada}, then Ben reads ${ben}`);
}
