/** Writes the responses that a `JsonSchema` declares. */
import type { SchemaJudge } from "../../_internal/declared_properties.ts";
import type { StandardSchema } from "../../_internal/standard_schema.ts";
import { jsonText } from "../response/json_text.ts";
import { type BodyWriter, writeBody } from "./_body_writer.ts";
import { Branches } from "./_branches.ts";
import { findConditionFields } from "./_condition_fields.ts";
import { toJsonValue } from "./_json_value.ts";

type Stringify = (value: unknown) => string | undefined;

/** The members of `JsonSchema` that routes use. Importing the class would add it to every bundle. */
interface JsonSchema extends StandardSchema {
  "~judge"(): SchemaJudge;
  "~writer"(whole: Stringify): Stringify;
}

export function isJsonSchema(schema: StandardSchema): schema is JsonSchema {
  return "~judge" in schema;
}

export class JsonSchemaWriter implements BodyWriter {
  readonly #schema: JsonSchema;
  /** The compiled writer, which takes the usual values once the schema is used often. */
  readonly writeNow: Stringify;

  /** @throws {TypeError} If a response would lose a property that the schema's verdict depends on. */
  constructor(schema: JsonSchema) {
    const lost = findConditionFields(schema["~judge"]().reader);
    if (lost.length > 0) {
      throw new TypeError(
        `names ${lost.map((field) => `"${field}"`).join(", ")} only in an "if". ` +
          'Declare it in "properties", with writeOnly if it must not be sent',
      );
    }

    this.#schema = schema;
    this.writeNow = schema["~writer"](jsonText);
  }

  write(value: unknown): string {
    const judge = this.#schema["~judge"]();
    const body = judge.withDefaults(toJsonValue(judge.reader, value));
    return writeBody(new Branches(judge.reader, judge).pick(body));
  }
}
