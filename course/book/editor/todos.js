// The TODOs of a program, in the order in which the learner does them.

import { tokenize } from "./syntax.js";

/** @typedef {{ title: string, end: number }} Todo `title` is its first line. */

/**
 * A TODO may begin with its step, as "(2)" or "(Session 9, step 2)". Those of other sessions are left out. Those that
 * the starter lacks come last, since they are left over from an earlier lab.
 * @type {(program: string, starter: string, language: string) => Todo[]}
 */
export function listTodos(program, starter, language) {
  const comments = tokenize(program, language).filter(({ kind }) => kind === "todo");
  const todos = comments.flatMap((comment) => {
    let end = comment.start;
    return comment.text.split(/(?=\n\s*(?:#|\/\/) TODO)/).map((text) => {
      end += text.length;
      const [title] = text.trim().split("\n");
      const [, session = 0, step = 1000] = /TODO: \((?:\D+(\d+), \D+)?(\d+)\)/.exec(title) ?? [];
      const order = { age: starter.includes(title) ? 0 : 1, session: Number(session), step: Number(step) };
      return { title, end, ...order };
    });
  });
  const sessions = Array.from(starter.matchAll(/TODO: \(\D+(\d+), /g), ([, session]) => Number(session));
  return todos.filter(({ session }) => !session || sessions.length === 0 || session === Math.min(...sessions))
    .sort((one, other) => one.age - other.age || one.session - other.session || one.step - other.step);
}
