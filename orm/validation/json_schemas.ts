/** Describes a row in JSON Schema. */
import type { StandardSchema } from "../../_internal/standard_schema.ts";
import type { ColumnDefinition } from "../column.ts";
import { elementOf } from "../values/encode.ts";
import { MOMENTS } from "../values/times.ts";
import type { ValueKind } from "../values/value_kind.ts";
import type { Field } from "./types.ts";

/** The JSON Schemas of the kinds that are more than any string. */
const JSON_FORMS: Partial<Record<ValueKind, { type: string; [keyword: string]: string }>> = {
  integer: { type: "integer" },
  bigint: { type: "string", pattern: "^-?[0-9]{1,19}$" },
  real: { type: "number" },
  boolean: { type: "boolean" },
  uuid: { type: "string", format: "uuid" },
  date: { type: "string", format: "date" },
  blob: { type: "string", contentEncoding: "base64" },
};

/** The pattern of the decimals that a column keeps as they are. */
function decimalPattern({ precision, scale = 0 }: ColumnDefinition): string {
  if (precision === undefined) return "^-?[0-9]+(\\.[0-9]+)?$";
  const whole = precision > scale ? `[0-9]{1,${precision - scale}}` : "0";
  return `^-?${whole}${scale > 0 ? `(\\.[0-9]{1,${scale}})?` : ""}$`;
}

/** Describes a validator as a part of another schema, at the JSON Pointer `place`. */
function embedded(validator: StandardSchema, side: "input" | "output", place: string): object {
  let described: object | undefined;
  try {
    described = validator["~standard"].jsonSchema?.[side]({ target: "draft-2020-12" });
  } catch {
    // JSON Schema cannot say what a transformation returns.
  }
  const { $schema: _, ...schema } = JSON.parse(
    JSON.stringify(described ?? {}),
    (key, content) =>
      key === "$ref" && /^#(?:\/|$)/.test(content) ? place + content.slice(1) : content,
  );
  return schema;
}

function jsonSchemaOf(
  definition: ColumnDefinition,
  side: "input" | "output",
  place: string,
): object {
  const { kind, notNull, values, length, codec, validator } = definition;
  if (kind === "dynamic" || codec !== undefined) return {};
  if (kind === "json") {
    if (validator === undefined) return {};
    if (notNull) return embedded(validator, side, place);
    return { anyOf: [embedded(validator, side, `${place}/anyOf/0`), { type: "null" }] };
  }

  const element = elementOf(kind);
  const form = element === undefined
    ? {
      ...JSON_FORMS[kind] ?? { type: "string" },
      ...MOMENTS.includes(kind) && { format: "date-time" },
      ...kind === "numeric" && { pattern: decimalPattern(definition) },
      ...values && { enum: notNull ? values : [...values, null] },
      ...length && { maxLength: length },
    }
    : {
      type: "array",
      items: jsonSchemaOf({ ...definition, kind: element, notNull: true }, side, `${place}/items`),
    };
  return notNull ? form : { ...form, type: [form.type, "null"] };
}

/** Adds a column's rule, if the rule gets the value as JSON has it. */
function describeField(field: Field, side: "input" | "output", place: string): object {
  const { rule, kind, codec, notNull } = field;
  const described = jsonSchemaOf(field, side, place);
  const isPlain = ["text", "integer", "real", "uuid"].includes(kind) && codec === undefined;
  if (rule === undefined || !isPlain) return described;

  const ruled = embedded(rule, side, `${place}/allOf/0${notNull ? "" : "/anyOf/0"}`);
  return { ...described, allOf: [notNull ? ruled : { anyOf: [ruled, { type: "null" }] }] };
}

export function describeRow(
  columns: ReadonlyMap<string, Field>,
  required: readonly string[],
  side: "input" | "output",
  place = "#",
): Record<string, unknown> {
  const properties = Object.fromEntries(
    [...columns].map(([key, field]) => [key, describeField(field, side, pointerTo(key, place))]),
  );
  return { type: "object", properties, required: [...required], additionalProperties: false };
}

function pointerTo(key: string, place: string): string {
  return `${place}/properties/${
    encodeURIComponent(key.replaceAll("~", "~0").replaceAll("/", "~1"))
  }`;
}
