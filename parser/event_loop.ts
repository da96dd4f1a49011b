/**
 * Yielding to the event loop.
 *
 * @deprecated These are the package's own helpers. They keep working, but get no additions.
 * @internal
 * @module
 */
export { turn, turnIfDue } from "../_internal/event_loop.ts";
