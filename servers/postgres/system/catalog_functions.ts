// PostgreSQL 15, section 9.26.
import { commentHolder } from "../catalog/acl.ts";
import { describeObject } from "../catalog/dependencies.ts";
import { columnIndex } from "../catalog/names.ts";
import {
  type CatalogObject,
  isOperator,
  isRoutine,
  isTable,
  isTemporarySchema,
} from "../catalog/objects.ts";
import {
  constraintDefinition,
  indexColumns,
  indexDefinition,
  parameterList,
  routineDefinition,
  routineResult,
  triggerDefinition,
} from "../deparser/definitions.ts";
import { updatePaths } from "../commands/extensions.ts";
import { partitionConstraint } from "../deparser/partition_bounds.ts";
import { bodyDefinition, ruleDefinition, viewDefinition } from "../deparser/stored.ts";
import { type Library, STABLE, STABLE_NULLABLE } from "../functions/library.ts";
import { builtins, type Implementation } from "../functions/mod.ts";
import { SqlError } from "../sql_error.ts";
import { withQuoting } from "../syntax/quote.ts";
import { ENCODING_NAMES, findEncodingName } from "../types/encodings.ts";
import * as t from "../types/mod.ts";
import { findBuiltin, isOverloadVisible } from "./builtin_entries.ts";
import {
  addressOf,
  memberOid,
  memberOwner,
  memberOwners,
  notNullOid,
  PG_CLASS,
  PG_CONSTRAINT,
  PG_TYPE,
} from "./catalog_rows.ts";
import type { SystemContext } from "./context.ts";
import { describeMember, describeRelation } from "./dependency_rows.ts";
import { findDerivedConstraint } from "./derived_constraints.ts";
import { partitionAncestors, partitionKeyDefinition, partitionTree } from "./hierarchy.ts";
import { notNullDefinition, notNullsOf } from "../catalog/not_null.ts";
import { pgNodeTree, STATISTICS_TYPES } from "../catalog/builtin_types.ts";
import { encodeUtf8 } from "../types/binary.ts";
import { TABLESPACES } from "./access_catalogs.ts";
import { commentOn } from "./builtins/comments.ts";
import { expressionText } from "./inspection/expressions.ts";
import {
  triggerConstraintDefinition,
  triggerOfConstraint,
} from "./inspection/trigger_constraints.ts";

type Arguments = Parameters<Implementation>;

/** Returns a function that registers functions which take the session first. `undefined` is NULL. */
export function definer(library: Library, usual = STABLE) {
  return (
    signature: string,
    run: (backend: SystemContext, ...args: Arguments) => t.Value | undefined,
    traits = usual,
  ) =>
    library.contextual(
      signature,
      (context, ...args) => run(context as SystemContext, ...args) ?? null,
      traits,
    );
}

/** The errors for which `to_regclass` and its relatives return NULL; the second kind only since version 16. */
const NO_SUCH_OBJECT = ["42P01", "42704", "42883", "42725", "3F000"];
const MALFORMED_NAME = ["42602", "22P02", "22003"];

/** Unlike the input of `regclass`, it takes digits for a name. */
function relationNamed(text: string, context: t.CallContext): number {
  return context.objectNames!.parse("regclass", text);
}

/** An OID alias type converts to and from integers as `oid` does. */
function addIntegerCasts({ registry }: Library, alias: t.Type): void {
  for (const integer of [t.int2, t.int4, t.int8]) {
    registry.addCast({ ...builtins().findCast(integer, t.oid)!, target: alias });
    const back = builtins().findCast(t.oid, integer);
    if (back) registry.addCast({ ...back, source: alias });
  }
}

function addInternalCasts({ registry }: Library): void {
  for (const source of [pgNodeTree, ...STATISTICS_TYPES]) {
    registry.addCast({ source, target: t.text, context: "implicit" });
  }
  for (const source of STATISTICS_TYPES) {
    registry.addCast({ source, target: t.bytea, context: "implicit", convert: encodeUtf8 });
  }
}

function addObjectIds(library: Library): void {
  for (
    const type of [
      t.regclass,
      t.regtype,
      t.regproc,
      t.regprocedure,
      t.regoperator,
      t.regoper,
      t.regcollation,
      t.regnamespace,
      t.regrole,
    ]
  ) {
    addIntegerCasts(library, type);
    library.cast(`oid -> ${type.name}`, "implicit");
    library.cast(`${type.name} -> oid`, "implicit");
    definer(library)(`to_${type.name}(text) -> ${type.name}`, (backend, text) => {
      try {
        if (backend.version >= 16) return type.parse(text, backend);
        return backend.objectNames.parse(type.name, text);
      } catch (error) {
        if (!(error instanceof SqlError)) throw error;
        // Version 15 forgives only the absence of the object itself, not that of an argument's type.
        const hasArguments = type.name === "regprocedure" || type.name === "regoperator";
        if (backend.version < 16 && hasArguments && error.code === "42704") throw error;
        const isMalformed = backend.version >= 16 && MALFORMED_NAME.includes(error.code);
        // What only PostgreSQL has is missing here. A name in another database stays an error.
        const isLacking = error.code === "0A000" && text.split(".").length < 3;
        if (isMalformed || isLacking || NO_SUCH_OBJECT.includes(error.code)) return null;
        throw error;
      }
    });
  }
  addIntegerCasts(library, t.regconfig);
  addIntegerCasts(library, t.regdictionary);
  for (const [short, long] of [["regproc", "regprocedure"], ["regoper", "regoperator"]]) {
    library.cast(`${short} -> ${long}`, "implicit");
    library.cast(`${long} -> ${short}`, "implicit");
  }
  library.cast("text varchar -> regclass", "implicit", relationNamed);
}

function addDefinitions(library: Library): void {
  const about = (
    signature: string,
    print: (
      backend: SystemContext,
      object: CatalogObject,
      ...args: Arguments
    ) => string | false | undefined,
  ) =>
    definer(library)(`${signature} -> text`, (backend, id, ...args) => {
      const oid = typeof id === "string" ? relationNamed(id, backend) : id;
      const object = backend.catalog.find(oid) ?? backend.catalog.typeOwner(oid) ??
        (signature.includes("function") ? findBuiltin(backend, oid) : undefined);
      const text = object && withQuoting(backend, () => print(backend, object, ...args));
      return text === false ? null : text;
    });
  const argumentList = (withDefaults: boolean) => (backend: SystemContext, one: CatalogObject) => {
    if (!isRoutine(one)) return false;
    const parameters = one.parameters.filter(({ mode }) => mode !== "table");
    const list = (from: number, to?: number) =>
      parameterList(backend, parameters.slice(from, to), withDefaults, one.kind);
    const direct = one.aggregate?.directArgs;
    return direct === undefined ? list(0) : `${list(0, direct)} ORDER BY ${list(direct)}`.trim();
  };
  definer(library)(
    "pg_get_constraintdef(oid [, bool]) -> text",
    (backend, oid, pretty) =>
      withQuoting(backend, () => {
        const one = backend.catalog.find(oid) ?? findDerivedConstraint(backend, oid);
        if (one?.kind === "constraint") return constraintDefinition(backend, one, pretty);
        const trigger = triggerOfConstraint(backend.catalog, oid);
        if (trigger) return triggerConstraintDefinition(trigger);
        const domains = memberOwners(backend.catalog, oid).filter(({ kind }) => kind === "domain");
        if (domains.some((domain) => memberOid(domain.oid, 0) === oid)) return "NOT NULL";
        const table = memberOwner(backend.catalog, oid, notNullOid);
        const notNull = table &&
          notNullsOf(backend.catalog, table).find(({ column }) =>
            notNullOid(table.oid, column) === oid
          );
        return notNull && notNullDefinition(table, notNull);
      }),
  );
  about(
    "pg_get_triggerdef(oid [, bool])",
    (backend, one, pretty) => one.kind === "trigger" && triggerDefinition(backend, one, pretty),
  );
  about(
    "pg_get_indexdef(oid [, int4, bool])",
    (backend, one, column, pretty) =>
      one.kind === "index" &&
      (column
        ? indexColumns(backend, one, pretty)[column - 1]
        : indexDefinition(backend, one, pretty)),
  );
  for (const type of ["oid", "text"]) {
    about(
      `pg_get_viewdef(${type} [, bool])`,
      (backend, one, pretty) => isTable(one) && viewDefinition(backend, one, pretty),
    );
  }
  about(
    "pg_get_viewdef(oid, int4)",
    (backend, one, wrapColumn) => isTable(one) && viewDefinition(backend, one, true, wrapColumn),
  );
  about(
    "pg_get_functiondef(oid)",
    (backend, one) => isRoutine(one) && routineDefinition(backend, one),
  );
  about(
    "pg_get_function_sqlbody(oid)",
    (backend, one) => isRoutine(one) && bodyDefinition(backend, one),
  );
  about(
    "pg_get_ruledef(oid [, bool])",
    (backend, one, pretty) => one.kind === "rule" && ruleDefinition(backend, one, pretty),
  );
  about("pg_get_function_arguments(oid)", argumentList(true));
  about("pg_get_function_identity_arguments(oid)", argumentList(false));
  about(
    "pg_get_function_result(oid)",
    (backend, one) => isRoutine(one) && routineResult(backend, one),
  );
  definer(library)(
    "obj_description(oid [, name]) -> text",
    (backend, oid, catalogName) => commentOn(backend, oid, catalogName, false),
  );
  definer(library)(
    "shobj_description(oid [, name]) -> text",
    (backend, oid, catalogName) => commentOn(backend, oid, catalogName, true),
  );
  definer(library)(
    "pg_describe_object(oid, oid, int4) -> text",
    (backend, listedIn, oid, column) => {
      const { names, catalog } = backend;
      if (listedIn === PG_TYPE) {
        return catalog.findType(oid) &&
          `type ${names.printType(catalog.type(oid))}`;
      }
      const object = catalog.find(oid) ?? findBuiltin(backend, oid) ??
        (listedIn === PG_CONSTRAINT && findDerivedConstraint(backend, oid));
      if (!object) return describeMember(backend, listedIn, oid);
      if (isTable(object)) {
        return listedIn === PG_CLASS ? describeRelation(backend, object, column) : null;
      }
      const isListed = addressOf(catalog, object)[0] === listedIn && column === 0;
      return isListed ? describeObject(names, object) : null;
    },
  );
  about(
    "col_description(oid, int4)",
    ({ catalog }, one, number) =>
      isTable(one) &&
      (one.columns[number - 1]?.comment ??
        commentHolder(catalog, one.oid, PG_CLASS, number)?.comment),
  );
  about("pg_get_serial_sequence(text, text)", ({ catalog, names }, one, name) => {
    const index = isTable(one) && columnIndex(one, name);
    const sequence = catalog.children(one.oid, "sequence").find(({ column }) => column === index);
    return sequence && names.print(sequence, true);
  });
  about(
    "pg_get_partkeydef(oid)",
    (backend, one) => isTable(one) && partitionKeyDefinition(backend, one),
  );
  about(
    "pg_get_partition_constraintdef(oid)",
    (backend, one) => isTable(one) && partitionConstraint(backend, one),
  );
  // There are only the built-in tablespaces, which are in the data folder.
  definer(library)("pg_tablespace_location(oid) -> text", (_, oid) => {
    if (oid === 0 || Object.values(TABLESPACES).includes(oid)) return "";
    throw new SqlError(
      "58P01",
      `could not stat file "pg_tblspc/${oid}": No such file or directory`,
    );
  });
  library.set(
    "pg_partition_ancestors(regclass) -> (relid regclass)",
    ({ context }) => (oid) => partitionAncestors(context as SystemContext, oid),
  );
  library.set(
    "pg_extension_update_paths(name) -> (source text, target text, path text)",
    ({ context, result }) => (name) =>
      updatePaths(context as SystemContext, name).map((row) => new t.SqlRow(result.fields!, row)),
    STABLE,
  );
  library.set(
    "pg_partition_tree(regclass) -> (relid regclass, parentrelid regclass, isleaf bool, level int4)",
    ({ context, result }) => (oid) =>
      partitionTree(context as SystemContext, oid).map((row) => new t.SqlRow(result.fields!, row)),
    STABLE,
  );
  definer(library)(
    "pg_partition_root(regclass) -> regclass",
    (backend, oid) => [...partitionAncestors(backend, oid)].at(-1),
  );
  definer(library)("pg_get_expr(text, oid [, bool]) -> text", expressionText);
}

export function addCatalogFunctions(library: Library): void {
  const define = definer(library);
  addObjectIds(library);
  addInternalCasts(library);
  addDefinitions(library);

  library.generic("pg_typeof(any) -> regtype", ({ args }) => () => args[0]!.oid, STABLE_NULLABLE);
  define("format_type(oid, int4) -> text", (backend, oid, typmod) => {
    const { names, catalog } = backend;
    if (oid === null || !catalog.findType(oid)) return oid === 0 ? "-" : oid && "???";
    return withQuoting(
      backend,
      () =>
        typmod === -1
          ? names.printCastTarget(catalog.type(oid))
          : names.printType(catalog.type(oid), typmod ?? -1),
    );
  }, STABLE_NULLABLE);
  define(
    "pg_table_is_visible|pg_function_is_visible|pg_operator_is_visible|pg_statistics_obj_is_visible|pg_ts_config_is_visible|pg_ts_dict_is_visible(oid) -> bool",
    (backend, oid) => {
      const object = backend.catalog.find(oid) ?? findBuiltin(backend, oid);
      if (!object || !(isRoutine(object) || isOperator(object))) {
        return object && backend.names.isVisible(object);
      }
      return isOverloadVisible(backend, object);
    },
  );
  define(
    "pg_type_is_visible(oid) -> bool",
    ({ names, catalog }, oid) =>
      catalog.findType(oid) && names.findType(catalog.type(oid))?.oid === oid,
  );
  define(
    "pg_get_userbyid(oid) -> name",
    ({ names }, oid) => names.shared.roleName(oid),
  );
  define("age(xid) -> int4", ({ transaction }, id) => (transaction.id - id) | 0);
  define("pg_my_temp_schema() -> oid", ({ names }) => names.findSchema("pg_temp") ?? 0);
  define(
    "pg_is_other_temp_schema(oid) -> bool",
    ({ names, catalog }, oid) =>
      isTemporarySchema(catalog.find(oid)) && oid !== names.findSchema("pg_temp"),
  );
  define(
    "pg_encoding_to_char(int4) -> name",
    (_, encoding) => ENCODING_NAMES[encoding] ?? "",
  );
  library.scalar(
    "pg_char_to_encoding(name) -> int4",
    (name) => ENCODING_NAMES.indexOf(findEncodingName(name) ?? ""),
    STABLE,
  );
  library.set(
    "pg_options_to_table(text[]) -> (option_name text, option_value text)",
    ({ result }) => (options: t.SqlArray) =>
      options.values.map((option) => {
        const [name, value = null] = String(option).split(/=(.*)/s);
        return new t.SqlRow(result.fields!, [name!, value]);
      }),
  );
}
