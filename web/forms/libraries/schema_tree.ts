/** Finds the parts of a library's schema, by which the fields of a request are read. */
import type { StandardSchema } from "../../../_internal/standard_schema.ts";
import { ARKTYPE } from "./_arktype.ts";
import type { Library, Parts } from "./_parts.ts";
import { VALIBOT } from "./_valibot.ts";
import { ZOD } from "./_zod.ts";
import { ZOD_3 } from "./_zod3.ts";

const LIBRARIES: Readonly<Record<string, Library>> = {
  arktype: ARKTYPE,
  valibot: VALIBOT,
  zod: ZOD,
};

/** The schemas of one library, as a tree. */
export class SchemaTree {
  readonly #library: Library;
  readonly #parts = new WeakMap<StandardSchema, Parts>();

  /** Returns `undefined` for a library that we cannot look into. */
  static of(schema: StandardSchema): SchemaTree | undefined {
    const { vendor } = schema["~standard"];
    const library = vendor === "zod" && !("_zod" in schema) ? ZOD_3 : LIBRARIES[vendor];
    return library && new SchemaTree(library);
  }

  constructor(library: Library) {
    this.#library = library;
  }

  partsOf(schema: StandardSchema): Parts {
    if (!this.#parts.has(schema)) this.#parts.set(schema, this.#library.partsOf(schema));
    return this.#parts.get(schema)!;
  }
}
