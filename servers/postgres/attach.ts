// Makes the caller's data and functions known to SQL. The catalog holds only their names in the cluster.
import { checkOptions, either } from "../../_internal/options.ts";
import { rowsOfNamespace } from "./external/namespaces.ts";
import {
  describeObjects,
  type Objects,
  type OpenObjects,
  tableScanOf,
} from "./external/objects.ts";
import { quoteLiteral } from "./functions/mod.ts";
import { LocalSession } from "./local_session.ts";
import { POLICY } from "./options.ts";
import type { Cluster } from "./session/cluster.ts";
import { SqlError } from "./sql_error.ts";
import { quoteIdentifier } from "./syntax/quote.ts";
import type { AttachOptions, HostFunction, TableSource } from "./table_source.ts";

/** `sample` is absent where reading could have effects. */
function adapt(
  source: TableSource,
  { key }: AttachOptions,
): { open: OpenObjects; sample?: Objects } {
  if (Object(source) === source && "encodeKey" in source) {
    return {
      open: ({ filters }) => rowsOfNamespace(source, key ?? "key", filters),
      sample: rowsOfNamespace(source, key ?? "key"),
    };
  }
  if (key !== undefined) throw new TypeError("The key option is only for a kv namespace");
  if (typeof source === "function") {
    return { open: (request, signal) => source(tableScanOf(request, signal)) };
  }
  if (Array.isArray(source) || source instanceof Set) return { open: () => source, sample: source };
  if (Object(source) !== source || !(Symbol.iterator in source || Symbol.asyncIterator in source)) {
    throw new TypeError("attach() takes an iterable, a function or a kv namespace");
  }
  let reads = 0;
  return {
    open() {
      if (reads++ === 0) return source;
      throw new SqlError("55000", "the source of the table has been read already", {
        hint: "Attach a function that returns a new iterable for each scan.",
      });
    },
  };
}

const REMOTE_SAMPLE_SIZE = 1_000;

async function firstOf(objects: Objects): Promise<Iterable<object>> {
  if (Symbol.iterator in objects) return objects;
  const sample: object[] = [];
  for await (const object of objects) if (sample.push(object) === REMOTE_SAMPLE_SIZE) break;
  return sample;
}

const ATTACH_RULES = { columns: "object", key: either("string", "strings") } as const;

export async function attach(
  cluster: Cluster,
  name: string,
  source: TableSource,
  options: AttachOptions,
): Promise<void> {
  options = checkOptions("attach()", options, ATTACH_RULES, POLICY);
  const { open, sample = [] } = adapt(source, options);
  const columns = options.columns
    ? Object.entries(options.columns)
    : describeObjects(await firstOf(sample));
  if (columns.length === 0) {
    throw new TypeError(`Cannot infer the columns of "${name}": give the columns option`);
  }
  const table = quoteIdentifier(name);
  const definition = `${table} (${
    columns.map(([column, type]) => `${quoteIdentifier(column)} ${type}`).join(", ")
  })`;
  await using session = new LocalSession(cluster.first);
  // An unchanged table keeps its views and privileges.
  const exists = session.backend.catalog.named(name).some((object) =>
    object.kind === "table" && object.foreign?.options.source === definition
  );
  if (!exists) {
    await session.query(`DROP FOREIGN TABLE IF EXISTS ${table};
      CREATE FOREIGN TABLE ${definition} SERVER host OPTIONS (source ${quoteLiteral(definition)})`);
  }
  open.hasGuessedTypes = options.columns === undefined;
  cluster.sources.set(definition, open);
}

export async function createFunction(
  cluster: Cluster,
  signature: string,
  body: HostFunction,
): Promise<void> {
  if (typeof signature !== "string" || typeof body !== "function") {
    throw new TypeError("createFunction() takes a SQL signature and a function");
  }
  await using session = new LocalSession(cluster.first);
  await session.query(
    `CREATE OR REPLACE FUNCTION ${signature} LANGUAGE typescript AS ${quoteLiteral(signature)}`,
  );
  cluster.functions.set(signature, body);
}
