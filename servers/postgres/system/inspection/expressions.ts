// `pg_get_expr()`. A value of `pg_node_tree` has the text for the search path under which its row
// was read. Under another path, the text is in the same place of the catalog as that path sees it.
import type { Of } from "../../syntax/ast.ts";
import { type CatalogObject, PG_CATALOG, type Table } from "../../catalog/objects.ts";
import { SqlError } from "../../sql_error.ts";
import type { Value } from "../../types/mod.ts";
import type { SystemContext } from "../context.ts";

/** The catalogs with expressions. Some can be searched by the relation of an expression. */
const SOURCES: { catalog: string; key?: string }[] = [
  { catalog: "pg_attrdef", key: "adrelid" },
  { catalog: "pg_index", key: "indrelid" },
  { catalog: "pg_constraint", key: "conrelid" },
  { catalog: "pg_policy", key: "polrelid" },
  { catalog: "pg_class", key: "oid" },
  { catalog: "pg_partitioned_table" },
  { catalog: "pg_statistic_ext" },
  { catalog: "pg_publication_rel" },
  { catalog: "pg_type" },
];

function parseTree(tree: string): { plain: string; pretty: string; searchPath?: string } {
  try {
    const [plain, pretty, searchPath] = JSON.parse(tree);
    return { plain: String(plain), pretty: String(pretty), searchPath };
  } catch {
    throw new SqlError("22023", "argument is not an expression from a system catalog");
  }
}

function underPath<T>({ settings, catalog }: SystemContext, searchPath: string, read: () => T): T {
  const leave = settings.enter({
    ...catalog.get<Of<CatalogObject, "schema">>(PG_CATALOG),
    securityDefiner: false,
    settings: [["search_path", searchPath]],
  });
  try {
    return read();
  } finally {
    leave();
  }
}

/** The tree for the current path. It stays as it is if its definition is gone. */
function currentTree(
  backend: SystemContext,
  tree: string,
  relation: number,
  searchPath: string,
): string {
  for (const { catalog, key } of SOURCES) {
    const table = backend.catalog.builtins.byName.get(catalog)![0] as Table;
    const column = table.columns.findIndex(({ name }) => name === key);
    const readValues = (): Value[] => {
      const rows = backend.systemRows(table)!;
      return (key && relation ? rows.find(column, [relation], []) : rows.all([])).flat();
    };

    const position = underPath(backend, searchPath, readValues).indexOf(tree);
    if (position >= 0) return readValues()[position] as string;
  }
  return tree;
}

/** The SQL of a `pg_node_tree`, with the schemas that the current search path requires. */
export function expressionText(
  backend: SystemContext,
  tree: string,
  relation: number,
  isPretty = false,
): string {
  let parsed = parseTree(tree);
  const { searchPath } = parsed;
  if (typeof searchPath === "string" && searchPath !== backend.names.searchPath) {
    parsed = parseTree(currentTree(backend, tree, relation, searchPath));
  }
  return isPretty ? parsed.pretty : parsed.plain;
}
