// Relations that a query defines.
import { tableEntry } from "../analyzer/columns.ts";
import { analyzeQuery } from "../analyzer/queries.ts";
import type { Relation } from "../analyzer/relations.ts";
import { fieldsOf } from "../analyzer/rows.ts";
import type { Scope } from "../analyzer/scope.ts";
import { definitionScope, recordingScope, rootScope, storedQuery } from "../analyzer/stored.ts";
import { viewTarget } from "../analyzer/view_targets.ts";
import { directTarget } from "../analyzer/write_target.ts";
import type { CatalogContext } from "../catalog/context.ts";
import { findTable, wrongKind } from "../catalog/find_table.ts";
import { childrenOf } from "../catalog/inheritance.ts";
import { type Column, INFORMATION_SCHEMA, type StoredSql, type Table } from "../catalog/objects.ts";
import { insufficientPrivilege } from "../catalog/rights.ts";
import { CompiledQuery } from "../executor/query.ts";
import { BATCH_ROWS } from "../executor/query_run.ts";
import type { Result } from "../executor/result.ts";
import type { Row } from "../plan/rows.ts";
import { enforce, type Refusal } from "../refusals.ts";
import { SqlError } from "../sql_error.ts";
import type { Task } from "../state/wait.ts";
import type { Name, Of } from "../syntax/ast.ts";
import { syntaxError } from "../syntax/parser.ts";
import type { Definition } from "../syntax/statement_ast.ts";
import {
  findOwnTable,
  placeRelation,
  relationAt,
  requireTypeUsage,
  rowsOf,
  saveObject,
} from "./catalog_changes.ts";
import { uniqueColumns } from "./constraints.ts";
import type { CommandContext } from "./context.ts";
import { NewRows, recordNewRows } from "./new_rows.ts";
import { dropObjects } from "./drop.ts";
import { changedOptions } from "./options.ts";
import { checkColumns, replaceRows, storeRows } from "./tables.ts";
import { collationName } from "../catalog/collations.ts";

function columnsOf({ columns }: Relation, names: string[] = []): Column[] {
  if (names.length > columns.length) throw syntaxError("too many column names were specified");
  return fieldsOf(columns).map(({ name, type, typmod }, i) => ({
    name: names[i] ?? name,
    type: type.oid,
    typmod,
    collation: type.collation?.name === "default" ? undefined : type.collation?.name,
  }));
}

/** The columns of a view, with the type modifiers that its stored columns may lack, as in `nullif(price, 0)`. */
function withModifiers(backend: CommandContext, view: Table, wanted: Column[]): readonly Column[] {
  const isLost = ({ typmod }: Column, at: number) => typmod < 0 && (wanted[at]?.typmod ?? -1) >= 0;
  if (!view.columns.some(isLost)) return view.columns;

  const current = columnsOf(storedQuery(definitionScope(backend), view.query!));
  return view.columns.map((column, at) =>
    isLost(column, at) ? { ...column, typmod: current[at]!.typmod } : column
  );
}

/** A new query only appends columns: described in any one aspect, the old list is a prefix of the new. */
function checkReplacement(backend: CommandContext, old: Table, columns: Column[]): void {
  const { names, catalog } = backend;
  names.rights.requireOwner(old);
  // In a stored view, the strings of the information schema may have no collation.
  const mayCatchUp = old.query!.uses.some(([oid]) =>
    catalog.find(oid)?.schema === INFORMATION_SCHEMA
  );
  const pairs = withModifiers(backend, old, columns).map((before, at) => {
    const after = columns[at];
    if (!after) throw new SqlError("42P16", "cannot drop columns from view");
    return {
      before: mayCatchUp && !before.collation && after.collation === "C"
        ? { ...before, collation: "C" }
        : before,
      after,
    };
  });

  const aspects: { aspect: string; key: keyof Column; show(column: Column): string }[] = [
    { aspect: "name", key: "name", show: ({ name }) => `"${name}"` },
    {
      aspect: "data type",
      key: "type",
      show: ({ type, typmod }) => names.printType(catalog.type(type), typmod),
    },
    {
      aspect: "collation",
      key: "collation",
      show: ({ collation = "default" }) => `"${collationName(catalog, collation).name}"`,
    },
  ];
  for (const { aspect, key, show } of aspects) {
    const changed = pairs.find(({ before, after }) =>
      before[key] !== after[key] || show(before) !== show(after)
    );
    if (!changed) continue;
    const { before, after } = changed;
    throw new SqlError(
      "42P16",
      `cannot change ${aspect} of view column "${before.name}"${
        key === "name" ? "" : ` from ${show(before)}`
      } to ${show(after)}`,
      {
        hint: key === "name"
          ? "A column of a view is renamed with ALTER VIEW ... RENAME COLUMN."
          : undefined,
      },
    );
  }
}

/**
 * The relation that a view reads, and for each of its columns, the one there that it stands for.
 */
interface ViewSource {
  oid: number;
  columns: (number | undefined)[];
}

/** Fails unless the view's own query is simple enough to pass changes on. */
function analyzeSource(backend: CommandContext, view: Table): ViewSource {
  const scope = definitionScope(backend);
  const { table, over } = viewTarget(
    scope,
    view,
    "update",
    (inner, name) => directTarget(inner, inner.relation(name) as Table, name),
  );
  const { columns } = over(tableEntry(scope, table).slots);
  return {
    oid: table.oid,
    columns: columns.map((expr) => expr.kind === "slot" ? expr.origin?.[1] : undefined),
  };
}

/** Why a view is not automatically updatable, if it is not. */
export function updateObstacle(backend: CommandContext, view: Table): string | undefined {
  try {
    analyzeSource(backend, view);
  } catch (error) {
    if (!(error instanceof SqlError)) throw error;
    return error.fields.detail ?? error.message;
  }
}

export function viewSource(backend: CommandContext, view: Table): ViewSource | undefined {
  return updateObstacle(backend, view) ? undefined : analyzeSource(backend, view);
}

export function checkViewOptions(backend: CommandContext, view: Table): void {
  const hint = view.options?.check_option && updateObstacle(backend, view);
  if (hint) {
    throw new SqlError(
      "0A000",
      "WITH CHECK OPTION is supported only on automatically updatable views",
      { hint },
    );
  }
}

/** A concurrent refresh compares new rows with old rows by a key, and needs all three. */
const NOT_CONCURRENT: Refusal<{ backend: CatalogContext; view: Table; withData: boolean }>[] = [
  {
    code: "42601",
    when: ({ withData }) => !withData,
    message: "CONCURRENTLY and WITH NO DATA options cannot be used together",
  },
  {
    code: "0A000",
    when: ({ view }) => view.unpopulated,
    message: "CONCURRENTLY cannot be used when the materialized view is not populated",
  },
  {
    code: "55000",
    when: ({ backend, view }) =>
      backend.catalog.children(view.oid, "index").flatMap(uniqueColumns).length === 0,
    message: ({ backend, view }) =>
      `cannot refresh materialized view "${backend.names.print(view, true)}" concurrently`,
    hint: "The view needs a unique index on plain columns that covers all of its rows.",
  },
];

/** A table becomes a view only if it has nothing that a view cannot have. */
function checkConvertible(backend: CommandContext, table: Table): void {
  const { catalog } = backend;
  const { oid, name } = table;
  if (table.partitionKey || table.bound) {
    throw new SqlError(
      "42809",
      `cannot convert ${
        table.partitionKey ? "partitioned table" : "partition"
      } "${name}" to a view`,
    );
  }

  const obstacle = Object.entries({
    "is not empty": !rowsOf(backend, oid).next().done,
    "has child tables": childrenOf(catalog, table)[0],
    "has indexes": catalog.children(oid, "index")[0],
    "has parent tables": table.inherits?.[0],
    "has row security enabled": table.rowSecurity,
    "has row security policies": catalog.children(oid, "policy")[0],
    "has triggers": catalog.children(oid, "trigger")[0],
  }).find(([, isPresent]) => isPresent);
  if (obstacle) {
    throw new SqlError(
      "55000",
      `could not convert table "${name}" to a view because it ${obstacle[0]}`,
    );
  }
}

/** Makes room for the view that a rule ON SELECT defines, and returns its name. */
function vacate(backend: CommandContext, name: Name): Name {
  const table = findOwnTable(backend, name, "table", "view");
  if (table.kind === "table" && backend.version >= 16) {
    throw new SqlError("42809", `relation "${table.name}" cannot have ON SELECT rules`, {
      detail: "A plain table does not allow this.",
    });
  }
  if (table.kind === "table") {
    backend.transaction.lockTable(table, "access exclusive");
    checkConvertible(backend, table);
    dropObjects(backend, [[table.oid]], false);
  }
  return { name: table.name, schema: backend.catalog.get(table.schema).name };
}

export function createView(backend: CommandContext, node: Of<Definition, "createView">): void {
  if (node.isRule) node = { ...node, name: vacate(backend, node.name) };
  const scope = recordingScope(backend, node.query.sql);
  const columns = columnsOf(analyzeQuery(scope, node.query.node), node.columns);
  if (node.query.node.with?.tables.some(({ query }) => "table" in query)) {
    throw new SqlError("0A000", "views must not contain data-modifying statements in WITH");
  }
  const temporary = node.temporary ||
    scope.analysis.locks.some(([table]) => backend.catalog.isTemporary(table));
  if (temporary && !node.temporary) {
    backend.notice("NOTICE", "00000", `view "${node.name.name}" will be a temporary view`);
  }
  const place = placeRelation(backend, { ...node, temporary });
  if (!place) return;
  const old = node.replace ? relationAt(backend, place) : undefined;
  if (old && old.kind !== "view") throw wrongKind(old, "view");
  if (old) checkReplacement(backend, old, columns);
  requireTypeUsage(backend, columns.slice(old?.columns.length).map(({ type }) => type));
  const kept = columns.map((column, i) => ({ ...old?.columns[i], ...column }));
  checkViewOptions(
    backend,
    saveObject(
      backend,
      checkColumns(backend, {
        ...old ?? place,
        kind: "view",
        columns: kept,
        query: scope.recording,
        options: changedOptions(backend.version, "view", node.options),
      }),
    ),
  );
}

function* resultOf(backend: CommandContext, query: CompiledQuery, params?: Row): Task<NewRows> {
  const rows = new NewRows(backend), run = query.open(params);
  // Without a folder, the result counts as a whole against the memory of the statement.
  const count = backend.database.pager ? BATCH_ROWS : Infinity;
  while (!run.isDone) for (const row of yield* run.fetch(count)) rows.add(row);
  return rows;
}

function storedRows(backend: CommandContext, query: StoredSql): Task<NewRows> {
  const scope = rootScope(backend);
  return resultOf(backend, new CompiledQuery(scope, storedQuery(scope, query)));
}

/** `computed` has the rows if the query has already run. */
export function* createTableAs(
  outer: Scope<CommandContext>,
  node: Of<Definition, "createTableAs">,
  params: Row,
  computed?: NewRows,
): Task<Result | undefined> {
  const { backend } = outer;
  const scope = node.materialized ? recordingScope(backend, node.query.sql) : outer;
  const relation = analyzeQuery(scope, node.query.node);
  const place = placeRelation(backend, node);
  if (!place) return undefined;
  requireTypeUsage(backend, relation.columns.map(({ expr }) => expr.type.oid));
  const traits = node.materialized
    ? { kind: "materialized view", query: scope.recording, unpopulated: !node.withData } as const
    : { kind: "table", onCommit: node.onCommit } as const;
  saveObject(
    backend,
    checkColumns(backend, {
      ...place,
      ...traits,
      options: changedOptions(backend.version, "table", node.options),
      columns: columnsOf(relation, node.columns),
    }),
  );
  // Other sessions run during the query, so the table must hold its schema and types by now.
  const rows = !node.withData
    ? new NewRows(backend)
    : computed
    ? computed
    : scope.recording
    ? yield* storedRows(backend, scope.recording)
    : yield* resultOf(backend, new CompiledQuery(scope, relation), params);
  yield* replaceRows(backend, place.oid, rows);
  backend.transaction.countsOf(place.oid).inserted += rows.count;
  if (backend.database.feed.isRecording) recordNewRows(backend, backend.catalog.get(place.oid));
  return node.withData ? { command: "SELECT", count: rows.count, rows: [] } : undefined;
}

export function* refresh(
  backend: CommandContext,
  { name, withData, concurrently }: Of<Definition, "refresh">,
): Task {
  const view = findTable(backend, name, "materialized view");
  backend.names.rights.requireMaintainer(view);
  backend.transaction.lockTable(view, concurrently ? "exclusive" : "access exclusive");
  if (concurrently) enforce(NOT_CONCURRENT, { backend, view, withData });
  else saveObject(backend, { ...view, unpopulated: !withData });
  const leave = backend.settings.enter({ ...view, securityDefiner: true, settings: [] });
  try {
    const deferredBefore = backend.transaction.deferred.length;
    const rows = withData ? yield* storedRows(backend, view.query!) : new NewRows(backend);
    // A deferred trigger would run the owner's code with the rights of whoever commits.
    if (backend.transaction.deferred.length > deferredBefore) {
      throw insufficientPrivilege(
        "cannot fire deferred trigger within security-restricted operation",
      );
    }
    // The query's functions may have dropped the index.
    if (concurrently) enforce(NOT_CONCURRENT, { backend, view, withData });
    yield* (concurrently ? storeRows : replaceRows)(backend, view.oid, rows);
    backend.transaction.countsOf(view.oid).inserted += rows.count;
  } finally {
    leave();
  }
}
