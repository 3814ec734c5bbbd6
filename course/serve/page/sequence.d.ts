// The types of simulator/player/page/sequence.js, which the program serves beside this page.

export * from "../../../simulator/player/page/sequence.js";
