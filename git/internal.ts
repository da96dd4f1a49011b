/** The parts of `git` that other units of the package use. Users cannot import this file. */
export { HistoryGraph } from "./graph.ts";
export { isHostedName } from "./transport/hosted_names.ts";
