/** The parts of `parser/json` that other units of the package use. Users cannot import this file. */
export { type CommandIo, JSON_COMMANDS } from "./_cli.ts";
