// SEARCH and CYCLE, rewritten into the queries that they stand for (PostgreSQL 15, section 7.8.2).
import { SqlError } from "../sql_error.ts";
import type { CommonTable, Expression, FromItem, Of, Query } from "../syntax/ast.ts";
import { parseWhole } from "../syntax/grammar.ts";
import { syntaxError } from "../syntax/parser.ts";
import { query } from "../syntax/queries.ts";
import { quoteIdentifier } from "../syntax/quote.ts";
import { HIDDEN } from "./columns.ts";

type Union = Of<Query, "setOperation">;

/** A column that a clause adds, with the SQL of its value in the first rows and in later ones. */
interface Added {
  name: string;
  role: string;
  pos: number;
  first: string;
  next: string;
}

const list = (names: string[]) => names.map(quoteIdentifier).join();

function searchColumns({ search }: CommonTable): Added[] {
  if (!search) return [];
  const [keys, prior] = [list(search.columns), quoteIdentifier(search.set)];
  const values = search.depthFirst
    ? { first: `ARRAY[ROW(${keys})]`, next: `${prior} || ROW(${keys})` }
    : { first: `ROW(0::int8, ${keys})`, next: `ROW((${prior}).f1 + 1, ${keys})` };
  return [{ name: search.set, role: "search sequence", pos: search.pos, ...values }];
}

function cycleColumns({ cycle }: CommonTable): Added[] {
  if (!cycle) return [];
  const [row, path] = [`ROW(${list(cycle.columns)})`, quoteIdentifier(cycle.path)];
  const mark = (test: string) => `CASE WHEN ${test} THEN ${cycle.marks.join(" ELSE ")} END`;
  return [
    {
      name: cycle.set,
      role: "cycle mark",
      pos: cycle.pos,
      first: mark("false"),
      next: mark(`${row} = ANY (${path})`),
    },
    {
      name: cycle.path,
      role: "cycle path",
      pos: cycle.pos,
      first: `ARRAY[${row}]`,
      next: `${path} || ${row}`,
    },
  ];
}

function checkColumnNames({ search, cycle }: CommonTable, names: string[], added: Added[]): void {
  for (const [kind, clause] of Object.entries({ search, cycle })) {
    clause?.columns.forEach((name, i, all) => {
      if (!names.includes(name)) {
        throw syntaxError(`${kind} column "${name}" not in WITH query column list`, clause.pos);
      }
      if (all.indexOf(name) < i) {
        throw new SqlError("42701", `${kind} column "${name}" specified more than once`, {
          position: clause.pos,
        });
      }
    });
  }
  added.forEach(({ name, role, pos }, i) => {
    if (names.includes(name)) {
      throw syntaxError(
        `${role} column name "${name}" already used in WITH query column list`,
        pos,
      );
    }
    const twin = added.slice(i + 1).find((other) => other.name === name);
    if (twin) {
      throw syntaxError(`${role} column name and ${twin.role} column name are the same`, pos);
    }
  });
}

function mentions(item: FromItem, name: string): boolean {
  return item.kind === "join"
    ? mentions(item.left, name) || mentions(item.right, name)
    : item.kind === "table" && item.name.name === name;
}

/** The query `sql` over the rows of `source`. */
function over(source: Query, names: string[], sql: string): Query {
  const alias = { name: "term", columns: names.map((name) => ({ name, type: undefined })) };
  return {
    ...parseWhole(sql, query) as Of<Query, "select">,
    from: [{ kind: "subquery", query: source, lateral: false, alias }],
  };
}

/** The union with the added columns after `names`. Within it they are hidden, so that `*` keeps its meaning. */
export function expandSearchAndCycle(
  table: CommonTable,
  node: Union,
  names: string[],
): { node: Union; added: string[] } {
  const columns = [...searchColumns(table), ...cycleColumns(table)];
  checkColumnNames(table, names, columns);
  const { left, right } = node;
  const refusal = "with a SEARCH or CYCLE clause, the";
  if (left.kind === "setOperation" || right.kind !== "select") {
    throw new SqlError(
      left.kind === "setOperation" ? "0A000" : "42601",
      `${refusal} ${
        left.kind === "setOperation" ? "left" : "right"
      } side of the UNION must be a SELECT`,
    );
  }
  if (!right.from.some((item) => mentions(item, table.name))) {
    throw new SqlError(
      "0A000",
      `${refusal} recursive reference to WITH query "${table.name}" must be at the top level of its right-hand SELECT`,
    );
  }
  const added = columns.map(({ name }) => name);
  const carried = added.map((name) => ({
    expr: { kind: "column", pos: table.pos, names: [HIDDEN + name], star: false } as Expression,
  }));
  const where = table.cycle
    ? `WHERE ${quoteIdentifier(table.cycle.set)} <> ${table.cycle.marks[0]}`
    : "";
  return {
    added,
    node: {
      ...node,
      left: over(left, names, `SELECT ${list(names)}, ${columns.map(({ first }) => first)}`),
      right: over(
        { ...right, targets: [...right.targets, ...carried] },
        [...names, ...added],
        `SELECT ${list(names)}, ${columns.map(({ next }) => next)} ${where}`,
      ),
    },
  };
}
