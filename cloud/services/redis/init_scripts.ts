/** `init` in tests, where most starts do without its code. */
export { readScripts } from "../../stack/first_start.ts";
export { runScripts } from "./_setup.ts";
