/** The parts of `servers/postgres/shell` that other units of the package use. Users cannot import this file. */
export { EngineShell } from "./engine_shell.ts";
