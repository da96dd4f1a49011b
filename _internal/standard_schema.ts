/** The interface that validation libraries share, and how its schemas are run. */

/**
 * A validator as zod, valibot, arktype and others make it: the interface that they share, Standard
 * Schema (https://standardschema.dev), version 1.
 *
 * @category Validation
 */
export interface StandardSchema<Input = unknown, Output = Input> {
  /** The interface that the libraries share. */
  readonly "~standard": {
    /** The version of the interface. */
    readonly version: 1;
    /** The library. */
    readonly vendor: string;
    /** Checks a value. */
    readonly validate: (
      value: unknown,
    ) => SchemaResult<Output> | Promise<SchemaResult<Output>>;
    /** The schema as JSON Schema, in libraries that also implement Standard JSON Schema. */
    readonly jsonSchema?: JsonSchemaSource | undefined;
    /** The types, for the type checker only. */
    readonly types?: { readonly input: Input; readonly output: Output } | undefined;
  };
}

/**
 * The verdict of a {@linkcode StandardSchema} on a value.
 *
 * @category Validation
 */
export type SchemaResult<Output> =
  | { readonly value: Output; readonly issues?: undefined }
  | { readonly issues: readonly SchemaIssue[] };

/**
 * One thing that is wrong with a value.
 *
 * @category Validation
 */
export interface SchemaIssue {
  /** The message for the client. */
  readonly message: string;
  /** The path to the value, from the outside in. */
  readonly path?: readonly (PropertyKey | { readonly key: PropertyKey })[] | undefined;
}

/**
 * Converts a schema to JSON Schema: that of the values which it takes, or of those it returns.
 *
 * @internal
 */
export type JsonSchemaSource = Readonly<
  Record<
    "input" | "output",
    (options: {
      target: "draft-2020-12";
      libraryOptions?: Record<string, unknown>;
    }) => Record<string, unknown>
  >
>;

/** The asynchronous entry of zod's schemas. */
interface ZodSchema {
  safeParseAsync(value: unknown): Promise<
    { success: true; data: unknown } | { success: false; error: { issues: SchemaIssue[] } }
  >;
}

/** A value with fewer levels is not what overflows the stack. */
const ORDINARY_DEPTH = 100;

/** Runs a schema, synchronous or not. A value too deep for the library's recursion is invalid. */
export async function checkSchema(
  schema: StandardSchema,
  value: unknown,
): Promise<SchemaResult<unknown>> {
  try {
    return await runSchema(schema, value);
  } catch (error) {
    if (!(error instanceof RangeError && isDeep(value))) throw error;
    return { issues: [{ message: "is nested too deeply" }] };
  }
}

function isDeep(value: unknown): boolean {
  const isContainer = (part: unknown): part is object =>
    typeof part === "object" && part !== null && !ArrayBuffer.isView(part);
  let level = [value].filter(isContainer);
  for (let depth = 0; depth < ORDINARY_DEPTH; depth++) {
    level = [...new Set(level.flatMap((part) => Object.values(part)))].filter(isContainer);
  }
  return level.length > 0;
}

async function runSchema(
  schema: StandardSchema & Partial<ZodSchema>,
  value: unknown,
): Promise<SchemaResult<unknown>> {
  if (typeof schema.safeParseAsync !== "function") return await schema["~standard"].validate(value);
  // zod's standard entry runs an asynchronous check twice, and leaves the first rejection unhandled.
  try {
    const result = await schema.safeParseAsync(value);
    return result.success ? { value: result.data } : { issues: result.error.issues };
  } catch (error) {
    // Only the asynchronous entry overflows the stack with the issues of a long list.
    if (!(error instanceof RangeError)) throw error;
    const result = await schema["~standard"].validate(value);
    if (result.issues === undefined) throw error;
    return result;
  }
}

/** Writes the place of an issue: `items.0.price`. */
export function describePath(path: SchemaIssue["path"]): string {
  return (path ?? []).map((step) => String(typeof step === "object" ? step.key : step)).join(".");
}
