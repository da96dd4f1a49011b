import { Buffer } from "node:buffer";
import { MAX_NAME_BYTES } from "../syntax/lexer.ts";
import type { Catalog } from "./catalog.ts";
import type { CatalogObject } from "./objects.ts";

/** The first name such as `users_email_key` or `users_email_key1` that is free, shortened as PostgreSQL does it. */
export function freeName(
  owner: string,
  columns: string[],
  label: string,
  isTaken: (name: string) => boolean,
  firstAttempt = 0,
): string {
  for (let attempt = firstAttempt;; attempt++) {
    const parts: [string[], string[]] = [[...owner], [...columns.join("_")]];
    const join = () =>
      [...parts.map((part) => part.join("")), label + (attempt || "")].filter(Boolean).join("_");
    while (Buffer.byteLength(join()) > MAX_NAME_BYTES) {
      parts[parts[0].length > parts[1].length ? 0 : 1].pop();
    }
    if (!isTaken(join())) return join();
  }
}

/** The objects of this name that are in a schema, or belong to something in it. */
export function namedInSchema(catalog: Catalog, schema: number, name: string): CatalogObject[] {
  return catalog.named(name).filter((one) => (catalog.find(one.parent) ?? one).schema === schema);
}
