/** The parts of `web/proxy` that other units of the package use. Users cannot import this file. */
export { SERVE } from "./_command.ts";
