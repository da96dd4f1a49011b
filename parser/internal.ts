/** The parts of `parser` that other units of the package use. Users cannot import this file. */
export { POLICY } from "./_options.ts";
export { writeAll } from "./_output.ts";
