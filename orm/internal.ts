/** The parts of `orm` that other units of the package use. Users cannot import this file. */
export { drawBox, printable } from "./_box.ts";
export { operationOf } from "./_spans.ts";
export { END_OF_DATA, splitStatements, statementsIn } from "./_statements.ts";
export { drawTree } from "./draw_tree.ts";
export { DatabaseError } from "./errors.ts";
