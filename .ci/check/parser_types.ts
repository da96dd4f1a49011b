/** Programs that the types of `parser` must accept. Nothing here runs. */
import { JsonSchema, TokenStream } from "../../parser/mod.ts";

/** A subclass may have its own `attempt()`. */
export class Parser extends TokenStream {
  attempt(rule: () => boolean): boolean {
    return rule();
  }
}

/** `nullable` adds `null` to the inferred type. */
export function readNullable(value: unknown): (string | null)[] {
  const source = { type: "string", nullable: true } as const;
  // @ts-expect-error: it may be null.
  JsonSchema.typed(source).parse(value) satisfies string;
  // @ts-expect-error: it may be null.
  JsonSchema.strict(source).parse(value) satisfies string;
  return [JsonSchema.typed(source).parse(value), JsonSchema.strict(source).parse(value)];
}

/** A reference has the type of its target, and `default: null` counts only where `null` is valid. */
export function readRange(value: unknown): { to: number; end: number | null } {
  const range = JsonSchema.strict({
    type: "object",
    properties: {
      from: { type: "integer" },
      to: { $ref: "#/properties/from" },
      end: { type: "integer", nullable: true, default: null },
      step: { type: "integer", default: null },
    },
    required: ["to"],
  }).parse(value);
  // @ts-expect-error: it may be absent.
  range.step satisfies number;
  return range;
}
