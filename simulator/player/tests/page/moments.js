// Builds moments as the cluster sends them (page/moment.js), with only the fields that a test cares about.

export const node = (id, fields = {}) => ({ id, state: "up", role: "follower", applied: 0, log: [], ...fields });

export const moment = (fields = {}) => ({
  nodes: [node(1), node(2), node(3)], clients: [], flights: [], links: [], told: [], lane: { kind: "world" }, ...fields,
});

/** The link between two nodes, cut in both directions. */
export const cut = (one, other) => [{ from: one, to: other, fault: "cut" }, { from: other, to: one, fault: "cut" }];
