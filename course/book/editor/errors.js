// Each JavaScript engine words its errors differently, and the advice in `black-box/node-tester/src/advice` looks for
// Node's words. The text of the function is sent to the worker, so it uses nothing outside itself.

/**
 * Rewrites an error of Acorn, Firefox or WebKit as Node would word it. Other errors stay as they are.
 * @param {string} error Its name and its message.
 * @param {string} line The line of the program that has failed, or nothing.
 */
export function wordLikeNode(error, line) {
  // WebKit words `for (const item of body.items)` as if `body` were undefined, when `items` is.
  const [, evaluated] = /^TypeError: \w+ is not an object \(evaluating '(.*)'\)$/.exec(error) ?? [];
  const [, iterated] = /\bfor \(.*? of (.+?)(?: as [^)]+)?!?\)(?: |;|$)/.exec(line) ?? [];
  if (iterated && (evaluated?.trim() === iterated || error.includes("undefined is not a function (near "))) {
    return `TypeError: ${iterated} is not iterable`;
  }
  /** @type {[RegExp, string][]} The first that fits counts. */
  const wordings = [
    // A call of an imported name, as `module-syntax.js` rewrites it
    [/^TypeError: \(0 ?, (\S+)\)(.*? is not a function[^.]*).*/s, "TypeError: $1$2"],
    // Acorn
    [/Shorthand property assignments are valid only .*/, "Invalid shorthand property initializer"],
    [/Argument name clash/, "Duplicate parameter name not allowed in this context"],
    [/^SyntaxError: Export '.*' is not defined$/, "$& in module"],
    // Firefox
    [/^TypeError: invalid assignment to const .*/, "TypeError: Assignment to constant variable."],
    [/can't access lexical declaration (.*) before/, "Cannot access $1 before"],
    [/can't access property Symbol\.iterator, (.*) is \w+$/, "$1 is not iterable"],
    [/can't access property "?(.*?)"?(?:, .* is| of) (undefined|null)$/, "Cannot read properties of $2 (reading '$1')"],
    [/^TypeError: (\S+) is (undefined|null)$/, "TypeError: Cannot read properties of $2: $1"],
    [/^InternalError: too much recursion/, "RangeError: Maximum call stack size exceeded"],
    // WebKit, which has one error for constants and for properties that can only be read
    [/Attempted to assign to readonly property\./, "Assignment to constant variable, or to a read-only property."],
    [/Cannot access uninitialized variable\./, "Cannot access a variable before initialization"],
    [/Can't find variable: (.*)/, "$1 is not defined"],
    [/(\w+) is not an object \(evaluating '([^=]*=[^=>].*)'\)$/s, "Cannot set properties of $1: $2"],
    [/(\w+) is not an object \(evaluating '.*\.([\w$]+)'\)$/s, "Cannot read properties of $1 (reading '$2')"],
    [/(\w+) is not an object \(evaluating '(.*)'\)$/s, "Cannot read properties of $1: $2"],
    [/Spread syntax requires \.\.\.iterable.*/, "The value after ... is not iterable"],
    [/ is not a function\. \(In .*/s, " is not a function"],
  ];
  const wording = wordings.find(([pattern]) => pattern.test(error));
  return wording ? error.replace(...wording) : error;
}
