// From a client's text to statements whose syntax trees and plans come from the cache that all sessions share.
import type { Parameters } from "../analyzer/scope.ts";
import { standardized } from "../commands/client_values.ts";
import { openParameters, Prepared, refuseSeveral } from "../executor/prepared.ts";
import type { Statement } from "../syntax/statement_ast.ts";
import { parseStatements } from "../syntax/statements.ts";
import type { Type } from "../types/mod.ts";
import type { Backend } from "./backend.ts";
import { isPlainText, Shape } from "./statement_shape.ts";
import { Template, TemplateUse, treeBytes } from "./templates.ts";

/** A longer text is mostly a bulk load, which does not come again. */
const MAX_LENGTH = 20_000;
/** How many templates are tried before a text is hashed. */
const MAX_RECENT = 12;
/** The statements without a plan that clients send many times over. */
const REPEATED_KINDS = new Set(["transaction", "set", "show", "setConstraints", "truncate"]);

function recentUse(backend: Backend, sql: string): TemplateUse | undefined {
  for (const entry of backend.database.plans.recent) {
    const texts = (entry.value as Template | undefined)?.shape.read(sql);
    if (texts) return new TemplateUse(backend, sql, entry.use() as Template, texts);
  }
}

function knownUse(backend: Backend, sql: string, shape: Shape): TemplateUse | undefined {
  const { parsed, recent } = backend.database.plans;
  const entry = parsed.get(shape.key);
  const template = entry?.use();
  if (!(template instanceof Template)) return undefined;

  if (recent.unshift(entry!) > MAX_RECENT) recent.pop();
  return new TemplateUse(backend, sql, template, shape.texts);
}

/** Keeps what is worth keeping of a new statement. */
function firstUse(
  backend: Backend,
  sql: string,
  shape: Shape,
  statement: Statement,
): TemplateUse | undefined {
  const { parsed } = backend.database.plans;
  const sizeBytes = treeBytes(sql, shape.texts.length);
  if (statement.kind !== "plannable") {
    if (REPEATED_KINDS.has(statement.kind)) parsed.set(sql, statement, sizeBytes);
    return undefined;
  }

  const template = new Template(statement, shape);
  parsed.set(shape.key, template, sizeBytes);
  return new TemplateUse(backend, sql, template, shape.texts, statement.query);
}

/**
 * The statements of a text, not yet analyzed. `parameters` is for a text with one statement. A repeated text is
 * not parsed again, nor is a query that differs from an earlier one only in its literals.
 */
export function statementsOf(backend: Backend, text: string, parameters?: Parameters): Prepared[] {
  const sql = standardized(backend, text);
  const parse = () => parseStatements(sql, backend.version);
  const prepared = (statement: Statement, use?: TemplateUse) =>
    new Prepared(backend, statement, parameters, use);
  if (sql.length > MAX_LENGTH) return parse().map((one) => prepared(one));

  // pg_stat_statements shows each statement by its own text.
  const isExact = backend.catalog.tracksStatements;
  const recent = isExact ? undefined : recentUse(backend, sql);
  if (recent) return [prepared(recent.template.statement, recent)];

  const repeated = backend.database.plans.parsed.get(sql)?.use();
  if (repeated && !(repeated instanceof Template)) return [prepared(repeated as Statement)];

  const shape = isPlainText(sql) ? new Shape(sql, isExact) : undefined;
  const known = shape && knownUse(backend, sql, shape);
  if (known) return [prepared(known.template.statement, known)];

  const statements = parse();
  const isKept = shape && statements.length === 1;
  return statements.map((one) =>
    prepared(one, isKept ? firstUse(backend, sql, shape, one) : undefined)
  );
}

/** Analyzes the statement of a Parse message. Its parameters are inferred where `types` has none. */
export function prepareText(
  backend: Backend,
  sql: string,
  types: (Type | undefined)[],
  isNamed: boolean,
): Prepared {
  const parameters = openParameters(types);
  const statements = statementsOf(backend, sql, parameters);
  refuseSeveral(statements);

  const prepared = statements[0] ?? new Prepared(backend, undefined, parameters);
  prepared.isNamed = isNamed;
  prepared.fix(sql);
  return prepared;
}
