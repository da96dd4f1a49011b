/** The parts that PostgreSQL's init scripts and a run's clients are run with. */
export { Files } from "./_files.ts";
export { Input, Output } from "./_io.ts";
export type { Process, Program, Surroundings } from "./_process.ts";
export { spawn, type Substitute } from "./_spawn.ts";
export { Lines } from "./postgres/lexer.ts";
export { LoginError } from "./postgres/login.ts";
export { runScript as runPsqlScript } from "./postgres/script.ts";
export { type PsqlHost, type Report, Session } from "./postgres/session.ts";
