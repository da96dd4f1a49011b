/**
 * The backend's building blocks. Every module is imported by itself, `@groundwork/std/web` say;
 * this entry holds the few things that one program uses most.
 *
 * @example
 * ```ts
 * import { App, serve } from "@groundwork/std";
 *
 * const app = new App();
 * app.get("/", (c) => c.text("Hello"));
 * await using server = serve({ port: 0, hostname: "127.0.0.1" }, app.fetch);
 * console.log(await (await fetch(server.url)).text());
 * ```
 *
 * @module
 */
export { App, serve } from "./web/mod.ts";
export { CodedError, type ErrorKind } from "./_internal/coded_error.ts";
export { ManualClock } from "./_internal/manual_clock.ts";
export type { Clock, Timer } from "./_internal/time.ts";
