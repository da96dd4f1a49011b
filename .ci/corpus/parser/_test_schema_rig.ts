/** Runs one schema on Ajv and on `JsonSchema`. */
import { Ajv, type Options } from "npm:ajv@8.21.0";
import { Ajv2020 } from "npm:ajv@8.21.0/dist/2020.js";
// The package's main file needs Ajv as an optional peer, which Deno does not resolve.
import { fullFormats } from "npm:ajv-formats@3.0.1/dist/formats.js";
import { JsonSchema } from "../../../parser/json/mod.ts";
import type { Case } from "../case.ts";

export const DRAFT_07 = "http://json-schema.org/draft-07/schema#";

/** Makes Ajv for its default draft, 07. Its warnings are not printed. */
export function createAjv(options: Options = {}): Ajv {
  return new Ajv({ logger: false, ...options });
}

/** Makes Ajv with the formats of ajv-formats. */
export function createAjvWithFormats(options: Options = {}): Ajv {
  return createAjv({ formats: fullFormats, ...options });
}

/** Makes Ajv for draft 2020-12. */
export function createAjv2020(options: Options = {}): Ajv {
  return new Ajv2020({ logger: false, ...options });
}

/** A schema, with values that it accepts and values that it rejects. */
export interface Validation extends Pick<Case, "task" | "difference"> {
  schema: object;
  valid: readonly unknown[];
  invalid: readonly unknown[];
  /** Makes the peer; `createAjv()` by default. */
  ajv?: () => Ajv;
  /** Makes our schema; the constructor by default. */
  load?: (schema: object) => JsonSchema;
}

/** Returns the case in which both libraries pick the valid values. */
export function compareValidation(validation: Validation): Case {
  const { schema, valid, invalid, ajv = createAjv, load, ...description } = validation;
  const values = [...valid, ...invalid];
  return {
    ...description,
    peer: "Ajv",
    theirs: () => {
      const validate = ajv().compile(schema);
      return values.filter((value) => validate(value));
    },
    ours: () => {
      const loaded = load?.(schema) ?? new JsonSchema(schema);
      return values.filter((value) => loaded.isValid(value));
    },
    result: valid,
  };
}
