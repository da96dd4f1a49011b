import type { CallContext } from "../types/mod.ts";
import type { Catalog } from "./catalog.ts";
import type { Names } from "./names.ts";

/** The definitions that a session sees, for code that looks up or prints names. */
export interface CatalogContext extends CallContext {
  readonly catalog: Catalog;
  readonly names: Names;
}
