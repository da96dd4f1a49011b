/** Fields for which Elasticsearch keeps neither terms nor a column, and which it so cannot search. */
import type { FieldInfo } from "../../_field_info.ts";
import type { Query } from "../../query.ts";
import type { FieldLookup } from "../../query_string/leaves.ts";
import { Failure } from "../_failure.ts";
import { mappingOfField } from "../_mappings.ts";
import type { QueryContext } from "../_query_context.ts";

function isSearchable({ definition }: FieldInfo): boolean {
  if (definition.meta === undefined) return true;
  const { index, doc_values } = mappingOfField(definition);
  return `${index}` !== "false" || `${doc_values}` !== "false";
}

function unsearchable(name: string): Failure {
  const reason = `Cannot search on field [${name}] since it is not indexed nor has doc values.`;
  return new Failure(400, "query_shard_exception", `failed to create query: ${reason}`);
}

/** Refuses a query on such a field. */
export function checkSearchable(query: Query, { mapping }: QueryContext): Query {
  const { field, fields = [] } = query as { field?: unknown; fields?: unknown };
  for (const name of query.type === "exists" ? [] : [field, fields].flat()) {
    const mapped = typeof name === "string" && mapping.field(name.split("^")[0]!);
    if (mapped && !isSearchable(mapped)) throw unsearchable(mapped.name);
  }
  return query;
}

/** Hides such fields from a query string. Unless it is lenient, it must not name one. */
export function searchableFields(mapping: FieldLookup, isLenient: boolean): FieldLookup {
  const admits = (field: FieldInfo, pattern: string): boolean => {
    if (isSearchable(field)) return true;
    if (isLenient || pattern.includes("*")) return false;
    throw unsearchable(field.name);
  };
  return {
    analysis: mapping.analysis,
    field(name) {
      const field = mapping.field(name);
      return field && admits(field, name) ? field : undefined;
    },
    matching: (pattern) => mapping.matching(pattern).filter((field) => admits(field, pattern)),
  };
}
