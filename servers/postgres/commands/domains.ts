// CREATE and ALTER DOMAIN.
import { coerce, condition } from "../analyzer/coercion.ts";
import { domainEntry, recordingScope, rootScope, storedExpr } from "../analyzer/stored.ts";
import { wrongKind } from "../catalog/find_table.ts";
import type { Domain } from "../catalog/objects.ts";
import { rowFunction } from "../executor/compiler.ts";
import { SqlError, unsupported } from "../sql_error.ts";
import type { Task } from "../state/wait.ts";
import type { Of } from "../syntax/ast.ts";
import { syntaxError } from "../syntax/parser.ts";
import type { Alteration, ConstraintDefinition, Definition } from "../syntax/statement_ast.ts";
import * as t from "../types/mod.ts";
import {
  everyRow,
  findConstraint,
  generateName,
  newPlace,
  placeFor,
  saveObject,
} from "./catalog_changes.ts";
import type { CommandContext } from "./context.ts";
import { holdsType, tablesHolding } from "./held_types.ts";
import { bareColumn, storeColumnDefault } from "./tables.ts";

function addCheck(backend: CommandContext, domain: Domain, node: ConstraintDefinition): void {
  if (node.kind !== "check") throw syntaxError("key constraints not possible for domains");
  if (node.deferrable || node.noInherit) throw unsupported("DEFERRABLE or NO INHERIT in a domain");
  const root = recordingScope(backend, node.expr.sql);
  condition(
    root.with({ entries: [domainEntry(root, domain).entry], standalone: "check constraint" }),
    node.expr.node,
    "CHECK",
  );
  const place = newPlace(
    backend,
    node.name ?? generateName(backend, domain, [], "check"),
    0,
    domain.oid,
  );
  saveObject(backend, {
    kind: "constraint",
    ...place,
    type: "check",
    expr: root.recording,
    columns: [],
    valid: !node.notValid,
    deferrable: false,
    deferred: false,
  });
}

function isBasedOn(type: t.Type | undefined, oid: number): boolean {
  return type !== undefined && (type.oid === oid || isBasedOn(type.base, oid));
}

/** Tests the values of all columns of the domain. */
function* checkStored(
  backend: CommandContext,
  domain: Domain,
  code: string,
  problem: string,
  isValid: (value: t.Value) => boolean,
): Task {
  const tables = tablesHolding(backend, domain.oid);
  // Other sessions run during the tests.
  for (const table of tables) backend.transaction.lockTable(table, "share");

  for (const table of tables) {
    for (const [i, column] of table.columns.entries()) {
      const { name, type } = backend.catalog.field(column);
      if (!holdsType(type, domain.oid)) continue;
      if (!isBasedOn(type, domain.oid)) {
        throw new SqlError(
          "0A000",
          `cannot alter type "${domain.name}" because column "${table.name}.${name}" uses it`,
        );
      }
      if (!(yield* everyRow(backend, table.oid, (row) => isValid(row[i]!)))) {
        throw new SqlError(code, `column "${name}" of table "${table.name}" contains ${problem}`, {
          schema: backend.catalog.get(table.schema).name,
          table: table.name,
          column: name,
        });
      }
    }
  }
}

function* validateChecks(backend: CommandContext, domain: Domain): Task {
  const scope = rootScope(backend);
  const { entry, slots } = domainEntry(scope, domain);
  const checks = backend.catalog.children(domain.oid, "constraint").flatMap((one) =>
    one.type === "check" && one.valid
      ? coerce(scope, storedExpr(scope, one.expr, () => [entry]), t.bool)
      : []
  );
  const evaluate = rowFunction(scope, slots, checks);
  yield* checkStored(
    backend,
    domain,
    "23514",
    "values that violate the new constraint",
    (value) => !evaluate([value]).includes(false),
  );
}

export function* alterDomain(backend: CommandContext, domain: Domain, node: Alteration): Task {
  if (node.kind !== "alterColumn") {
    if (node.kind === "addConstraint") addCheck(backend, domain, node.constraint);
    else if (node.kind === "validate") {
      saveObject(backend, { ...findConstraint(backend, domain, node.name), valid: true });
    } else throw wrongKind(domain, "table");
    return yield* validateChecks(backend, domain);
  }
  const [{ change }, value] = [node, { ...domain.value }];
  if (change.kind === "default") {
    value.default = change.expr && storeColumnDefault(backend, value, change.expr);
  } else if (change.kind === "notNull") value.notNull = change.notNull;
  else throw wrongKind(domain, "table");
  if (value.notNull && !domain.value.notNull) {
    yield* checkStored(backend, domain, "23502", "null values", (one) => one !== null);
  }
  saveObject(backend, { ...domain, value });
}

export function createDomain(
  backend: CommandContext,
  { name, definition }: Of<Definition, "createDomain">,
): void {
  const value = bareColumn(backend, definition);
  if (t.inCategory(backend.catalog.type(value.type), "pseudo", "unknown")) {
    throw new SqlError("42804", `"${definition.type.name}" is not a valid base type for a domain`);
  }
  if (definition.generated || definition.identity) {
    throw syntaxError("GENERATED is not possible for domains");
  }
  value.default = definition.default && storeColumnDefault(backend, value, definition.default);
  const domain = saveObject<Domain>(backend, { kind: "domain", ...placeFor(backend, name), value });
  for (const node of definition.constraints) {
    if (node.kind !== "notNull" || node.noInherit) addCheck(backend, domain, node);
  }
}
