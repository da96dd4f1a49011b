/** Decides how the schema of a validation library makes a response, by its public interfaces. */
import {
  type Keywords,
  resolveLocalReference,
  type SchemaReader,
} from "../../_internal/declared_properties.ts";
import { getOrInsert } from "../../_internal/get_or_insert.ts";
import { messageOf } from "../../_internal/message_of.ts";
import { isRecord } from "../../_internal/records.ts";
import type { SchemaIssue, StandardSchema } from "../../_internal/standard_schema.ts";
import { withOptionalMarks } from "./_optional_marks.ts";
import { jsonSchemaOf } from "./json_schema_of.ts";
import type { LibraryFeatures } from "./library_features.ts";

type ZodResult =
  | { success: true; data: unknown }
  | { success: false; error: { issues: SchemaIssue[] } };

interface ZodSchema extends StandardSchema {
  safeEncode?(value: unknown): ZodResult;
  safeEncodeAsync(value: unknown): Promise<ZodResult>;
}

interface ArkTypeSchema extends StandardSchema {
  onDeepUndeclaredKey?(behavior: "delete"): StandardSchema;
}

/** The steps from a handler's value to the body. */
export interface LibraryPlan {
  /** Makes the output. */
  readonly validator: StandardSchema;
  /** Whether the output needs no search for values that JSON lacks. */
  readonly isPlain: boolean;
  /** The JSON Schema that reduces the output, unless the library is known to do that. */
  readonly declared: SchemaReader | undefined;
  /** The JSON Schemas, of the input and of the output, that have `writeOnly` marks. */
  readonly marking: readonly SchemaReader[];
}

/** The libraries whose output has no undeclared properties. */
const STRIPPING_VENDORS = ["zod", "valibot"];
const SIDES = ["input", "output"] as const;

/** @throws {TypeError} With the end of a sentence, if the schema cannot be used for a response. */
export function planResponse(schema: StandardSchema, features: LibraryFeatures): LibraryPlan {
  if (STRIPPING_VENDORS.includes(schema["~standard"].vendor)) {
    const marking = readMarks(schema, features);
    const relaxed = marking.length > 0 && "def" in schema ? withOptionalMarks(schema) : schema;
    const validator = features.hasCodec ? createEncoder(relaxed as ZodSchema, features) : relaxed;
    return { validator, isPlain: features.isPlain, declared: undefined, marking };
  }

  if (schema["~standard"].jsonSchema === undefined) {
    throw new TypeError(
      "has no JSON Schema, so its undeclared properties cannot be removed. Use a schema that " +
        "implements Standard JSON Schema, or set strict: false",
    );
  }
  const readers = SIDES.map((side) => createReader(() => jsonSchemaOf(schema, side)!));
  const marking = readers.filter((reader) => reader.usesWriteOnly);
  return {
    validator: withoutUndeclaredKeys(schema),
    isPlain: false,
    declared: readers[1],
    marking,
  };
}

/** ArkType would hand undeclared properties to a morph, whose output no JSON Schema describes. */
function withoutUndeclaredKeys(schema: ArkTypeSchema): StandardSchema {
  try {
    return schema.onDeepUndeclaredKey?.("delete") ?? schema;
  } catch {
    // ArkType refuses this for overlapping alternatives, which the JSON Schema still reduces.
    return schema;
  }
}

function createEncoder(schema: ZodSchema, features: LibraryFeatures): StandardSchema {
  if (schema.safeEncode === undefined) {
    throw new TypeError("has a codec, which a schema of zod/mini cannot encode itself. Use zod");
  }
  if (features.hasOneWayTransform) {
    throw new TypeError("has a codec, and a transform that cannot be encoded. Make both codecs");
  }

  const toResult = (result: ZodResult) =>
    result.success ? { value: result.data } : { issues: result.error.issues };
  const validate = (value: unknown) => {
    try {
      return toResult(schema.safeEncode!(value));
    } catch {
      // zod throws when it meets an asynchronous step. Any other error is thrown again.
      return schema.safeEncodeAsync(value).then(toResult);
    }
  };
  return { "~standard": { version: 1, vendor: "zod", validate } };
}

/** Returns the JSON Schemas that show where a schema of zod or Valibot is `writeOnly`. */
function readMarks(schema: StandardSchema, { marked }: LibraryFeatures): SchemaReader[] {
  const { vendor, jsonSchema } = schema["~standard"];
  // Valibot's wrapper for JSON Schema hides the parts of the schema in it.
  const mayHaveMarks = marked.length > 0 || vendor === "valibot";
  if (!mayHaveMarks) return [];

  const unseen = new Set(marked);
  const override = ({ zodSchema }: { zodSchema: object }) => void unseen.delete(zodSchema);
  const libraryOptions = vendor === "zod"
    ? { unrepresentable: "any", override }
    : { errorMode: "ignore" };
  const readers = jsonSchema === undefined
    ? []
    : SIDES.map((side) =>
      createReader(() => jsonSchema[side]({ target: "draft-2020-12", libraryOptions }))
    );
  if (unseen.size > 0) {
    throw new TypeError(
      "has a writeOnly part that no JSON Schema shows. Leave that property out of the schema",
    );
  }
  return readers.filter((reader) => reader.usesWriteOnly);
}

function createReader(convert: () => Keywords): SchemaReader {
  let root: Keywords;
  try {
    root = convert();
  } catch (cause) {
    throw new TypeError(`cannot be converted to JSON Schema: ${messageOf(cause)}`, { cause });
  }

  const patterns = new Map<string, RegExp>();
  return {
    root,
    usesWriteOnly: JSON.stringify(root).includes('"writeOnly":true'),
    keywordsOf: (schema) => schema,
    targetOf({ $ref }) {
      const target = resolveLocalReference(root, $ref as string);
      if (target === undefined) throw new TypeError(`Cannot follow the $ref "${$ref}"`);
      return target;
    },
    patternOf: (source) => getOrInsert(patterns, source, () => new RegExp(source, "u")),
    isObject: isRecord,
  };
}
