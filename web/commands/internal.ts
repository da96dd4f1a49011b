/** The parts of `web/commands` that other units of the package use. Users cannot import this file. */
export { DEFAULT_PORT, listen, passwordGuard } from "./command_listen.ts";
export { asUsage } from "./command_options.ts";
