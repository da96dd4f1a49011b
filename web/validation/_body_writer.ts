/** The interface between a route and the schema of one of its responses. */
import { WITHHELD } from "../../_internal/declared_properties.ts";
import { jsonText } from "../response/json_text.ts";

/** Writes the JSON that a schema makes of a handler's value. Both methods throw for an invalid one. */
export interface BodyWriter {
  /** Returns the text while `c.json()` runs, or `undefined` to leave the value to `write()`. */
  writeNow(value: unknown): string | undefined;
  /** Returns the text after the handler has ended. */
  write(value: unknown): string | Promise<string>;
}

/** Returns the JSON of a finished body. */
export function writeBody(body: unknown): string {
  if (body === WITHHELD) throw new TypeError("all of it is writeOnly");
  return jsonText(body) ?? "null";
}
