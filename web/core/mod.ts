/**
 * The smallest application, for edge runtimes, service workers and other bundles. It uses only Web APIs.
 *
 * @module
 */
export { CoreApp, type CoreAppOptions, type ErrorHandler } from "./core_app.ts";
export { HttpError, type HttpErrorInit, type HttpErrorOptions } from "../http_error.ts";
export type { Context, Middleware, Next, RouteHandler } from "../context.ts";
export type { Bindings, ConnectionInfo, ExecutionContext } from "../handler.ts";
