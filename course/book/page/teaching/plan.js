// The button that prints a lesson plan.

document.querySelector("article .print")?.addEventListener("click", () => print());
