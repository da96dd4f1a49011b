/** Converts the schemas of validation libraries to JSON Schema, with values as `c.json()` writes them. */
import type { Keywords } from "../../_internal/declared_properties.ts";
import type { StandardSchema } from "../../_internal/standard_schema.ts";

const DATE_TIME = { type: "string", format: "date-time" };
const DIGITS = { type: "string", pattern: "^-?[0-9]+$" };
const FILE = { type: "string", format: "binary" };

/** The JSON form of the types that JSON lacks, by their names in zod and Valibot. */
const JSON_FORMS: Readonly<Record<string, Keywords>> = { date: DATE_TIME, bigint: DIGITS };

interface ZodNode {
  zodSchema: { def?: { type: string; catchall?: unknown } };
  jsonSchema: Keywords;
}

interface ValibotNode {
  valibotSchema: { type: string };
}

interface ValibotAction {
  valibotAction: { kind: string; type: string };
  jsonSchema: Keywords;
  errors?: string[];
}

/** Valibot's transformations whose output has the type of their input. */
const KEEPS_TYPE =
  /^(?:trim|normalize|brand|flavor|readonly|guard|filter_items|sort_items|to_(?:lower|upper|min|max)_)/;

/** Describes an action that JSON Schema cannot express, such as `trim()` or `check()`. */
function describeAction(
  { valibotAction: { kind, type }, jsonSchema, errors }: ValibotAction,
  side: "input" | "output",
): Keywords | undefined {
  if (errors === undefined) return undefined;
  const isUnknown = side === "output" && kind === "transformation" && !KEEPS_TYPE.test(type);
  return isUnknown ? {} : jsonSchema;
}

/** A schema of Valibot or zod that may take the instances of a class. */
interface InstanceSchema {
  type?: string;
  class?: unknown;
  /** `z.instanceof()` has its class nowhere else. */
  _zod?: { bag?: { Class?: unknown } };
}

/** Whether a schema of Valibot or zod takes a file. */
export function isUpload(schema: object): boolean {
  const { type, class: given, _zod: internals } = schema as InstanceSchema;
  return type === "file" || type === "blob" || isFileClass(given ?? internals?.bag?.Class);
}

function isFileClass(kind: unknown): boolean {
  return kind === File || kind === Blob;
}

/** Without these options, each library throws for a `Date`. */
function libraryOptionsOf(vendor: string, arkTypeFallback?: object): Record<string, unknown> {
  if (vendor === "valibot") {
    return {
      overrideSchema: ({ valibotSchema }: ValibotNode) =>
        structuredClone(isUpload(valibotSchema) ? FILE : JSON_FORMS[valibotSchema.type]),
    };
  }

  if (vendor === "arktype") {
    const fallback = {
      date: () => ({ ...DATE_TIME }),
      domain: ({ domain }: { domain: string }) => ({ ...JSON_FORMS[domain] }),
      proto: ({ base, proto }: { base: Keywords; proto: unknown }) =>
        isFileClass(proto) ? { ...FILE } : base,
      // The base would give the last items of a tuple the schema of those before them.
      arrayPostfix: ({ base, elements }: { base: Keywords; elements: Keywords[] }) => ({
        ...base,
        items: { anyOf: [base.items ?? {}, ...elements] },
      }),
      // The base lacks an index signature whose keys are more than a pattern.
      indexKey: ({ base, value }: { base: Keywords; value: Keywords }) => ({
        ...base,
        additionalProperties: { anyOf: [base.additionalProperties ?? [], value].flat() },
      }),
      default: ({ base }: { base: Keywords }) => base,
      ...arkTypeFallback,
    };
    return { fallback };
  }

  const override = ({ zodSchema, jsonSchema }: ZodNode) => {
    const { type = "", catchall } = zodSchema.def ?? {};
    Object.assign(jsonSchema, isUpload(zodSchema) ? FILE : JSON_FORMS[type]);
    // zod closes only the output of a plain object, which would make two components of one schema.
    if (type === "object" && catchall === undefined) delete jsonSchema.additionalProperties;
  };
  return { unrepresentable: "any", ...vendor === "zod" && { override } };
}

/**
 * Returns the JSON Schema of a schema's input or output, if it implements Standard JSON Schema.
 * Throws what the library throws for a schema that it cannot convert.
 */
export function jsonSchemaOf(
  schema: StandardSchema,
  side: "input" | "output",
  arkTypeFallback?: object,
): Keywords | undefined {
  const { vendor, jsonSchema } = schema["~standard"];
  const libraryOptions = libraryOptionsOf(vendor, arkTypeFallback);
  if (vendor === "valibot") {
    libraryOptions.overrideAction = (action: ValibotAction) => describeAction(action, side);
  }
  return jsonSchema?.[side]({ target: "draft-2020-12", libraryOptions });
}
