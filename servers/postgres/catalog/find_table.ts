import { SqlError } from "../sql_error.ts";
import type { Name } from "../syntax/ast.ts";
import type { CatalogContext } from "./context.ts";
import type { CatalogObject, Table } from "./objects.ts";

export function wrongKind(object: CatalogObject, kind: string, hint?: string): SqlError {
  return new SqlError(
    "42809",
    `"${object.name}" is not ${/^[aeiou]/.test(kind) ? "an" : "a"} ${kind}`,
    { hint },
  );
}

export function findTable(backend: CatalogContext, name: Name, ...kinds: Table["kind"][]): Table {
  const found = backend.names.relation({ ...name, pos: undefined }) as Table;
  if (!kinds.includes(found.kind)) throw wrongKind(found, kinds[0]!);
  return found;
}
