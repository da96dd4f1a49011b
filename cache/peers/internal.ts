/** The parts of `cache/peers` that other units of the package use. Users cannot import this file. */
export { SERVE_GROUP } from "./serve_command.ts";
