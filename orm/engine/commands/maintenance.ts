import { isTable } from "../catalog/objects.ts";
import type { Backend } from "../session/backend.ts";
import type { Of } from "../syntax/ast.ts";
import type { Statement } from "../syntax/statement_ast.ts";
import { refuseInBlock } from "./transactions.ts";

/** ANALYZE and VACUUM take new statistics. Old row versions are freed as soon as no snapshot has them. */
export function maintain(backend: Backend, { tag, tables }: Of<Statement, "maintain">): void {
  if (tag === "VACUUM") refuseInBlock(backend, tag);
  const relations = tables.length > 0
    ? tables.map((name) => backend.names.relation(name))
    : backend.catalog.objects;
  for (const table of relations.filter(isTable)) {
    backend.database.statistics.analyze(backend, table);
  }
}
