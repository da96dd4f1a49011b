// Finds the configurations, dictionaries and templates of text search.
import { type Name, nameText } from "../syntax/ast.ts";
import { BUILTIN_SEARCH_OBJECTS, missingSearchObject } from "../types/regconfig.ts";
import type { Names } from "./names.ts";
import { PG_CATALOG, type SearchObject } from "./objects.ts";
import { refuseLackingMember } from "./extensions.ts";

/** The OIDs of the templates. That of `unaccent` belongs to the extension. */
export const SEARCH_TEMPLATES = {
  simple: 3727,
  synonym: 3730,
  ispell: 3733,
  thesaurus: 3742,
  snowball: 12344,
  unaccent: 12345,
} as const;

export const SEARCH_OBJECTS: SearchObject[] = Array.from(
  BUILTIN_SEARCH_OBJECTS,
  ([oid, definition]) => ({ ...definition, oid, schema: PG_CATALOG, parent: 0 }),
);

export function findSearchObject<Kind extends SearchObject["kind"]>(
  names: Names,
  kind: Kind,
  name: Name,
): SearchObject & { kind: Kind } {
  const [found] = names.lookUp(
    name,
    (one): one is SearchObject & { kind: Kind } => one.kind === kind,
  );
  if (found) return found;
  refuseLackingMember(names, kind, name);
  throw missingSearchObject(kind, nameText(name));
}
