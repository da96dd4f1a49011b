/** The parts of `parser/lua` that other units of the package use. Users cannot import this file. */
export { LUA } from "./_cli.ts";
