/** Asks a schema which inputs it takes. */
import type { Keywords } from "../../_internal/declared_properties.ts";
import type { StandardSchema } from "../../_internal/standard_schema.ts";
import { EXACT_TYPE, jsonSchemaInputs } from "./_json_schema_inputs.ts";
import { libraryInputs } from "./_library_inputs.ts";
import { ANY, type Input } from "./input_shape.ts";
import { jsonSchemaOf } from "./json_schema_of.ts";

/** ArkType asks these functions about the types that JSON lacks. */
const ARKTYPE_FALLBACK = {
  date: () => ({ [EXACT_TYPE]: "date" }),
  domain: ({ domain }: { domain: string }) => domain === "bigint" ? { [EXACT_TYPE]: domain } : {},
  unit: ({ unit }: { unit: unknown }) => ({ [EXACT_TYPE]: typeof unit }),
};

/** Returns the schema in Valibot's `toStandardJsonSchema()`, which a conversion visits last. */
function unwrapValibot(wrapper: StandardSchema): object {
  let root: object = wrapper;
  const overrideSchema = ({ valibotSchema }: { valibotSchema: object }) => {
    root = valibotSchema;
  };
  const libraryOptions = { errorMode: "ignore", overrideSchema };
  wrapper["~standard"].jsonSchema?.input({ target: "draft-2020-12", libraryOptions });
  return root;
}

/** Returns the inputs of a schema. One that cannot describe itself takes the fields as they came. */
export function findInputs(schema: StandardSchema): readonly Input[] {
  const { vendor } = schema["~standard"];
  const source = vendor === "valibot" && !("type" in schema) ? unwrapValibot(schema) : schema;
  const hasDefinition = "type" in source || "def" in source || "_def" in source;
  if (hasDefinition && (vendor === "zod" || vendor === "valibot")) return libraryInputs(source);

  let described: Keywords | undefined;
  try {
    described = jsonSchemaOf(schema, "input", ARKTYPE_FALLBACK);
  } catch {
    // The library cannot convert this schema.
  }
  if (described === undefined) return ANY;

  // ArkType gives `string.date` the format `date-time`, though it also takes a day or a local time.
  return jsonSchemaInputs({ root: described, hasInstants: vendor !== "arktype" }, described);
}
