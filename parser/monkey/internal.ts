/** The parts of `parser/monkey` that other units of the package use. Users cannot import this file. */
export { MONKEY } from "./_cli.ts";
