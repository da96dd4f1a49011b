/** The parts of the SQL syntax that clients use, without the rest of the engine. */
export { KEYWORDS, LATER_KEYWORDS } from "./quote.ts";
