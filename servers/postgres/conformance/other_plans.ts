/** The statements that make PostgreSQL choose other plans for the same query and the same rows. */

const JOIN_METHODS_OFF = [
  [],
  ["hashjoin", "mergejoin"],
  ["nestloop", "mergejoin"],
  ["nestloop", "hashjoin"],
];
const OTHER_METHODS_OFF = [
  [],
  ["material", "memoize"],
  ["hashagg"],
  ["sort"],
  ["seqscan"],
  ["indexscan", "bitmapscan"],
];
const ESTIMATED_ROWS = [1, 4, 20_000];

function setLocally(...settings: string[]): string {
  return settings.map((setting) => `SET LOCAL ${setting};`).join("");
}

function turnOff(methods: string[]): string {
  return setLocally(...methods.map((name) => `enable_${name} = off`));
}

/** Settings of the planner, which last until the transaction ends. */
export const PLANNER_SETTINGS: readonly string[] = [
  ...OTHER_METHODS_OFF.flatMap((others) =>
    JOIN_METHODS_OFF.map((joins) => turnOff([...joins, ...others]))
  ).slice(1),
  setLocally("from_collapse_limit = 1", "join_collapse_limit = 1"),
  setLocally("cursor_tuple_fraction = 1"),
  setLocally("work_mem = '1GB'"),
  // No switch chooses the outer side of a nested loop, but cheaper calls may change it.
  setLocally("cpu_operator_cost = 0.00001") + turnOff(["hashjoin", "mergejoin"]),
];

/** Stores a size as ANALYZE does, but so that a rollback undoes it. It needs a superuser. */
function storeSize(tables: readonly string[], pages: number, rows: number): string {
  return `DO $$ BEGIN UPDATE pg_class SET relpages = ${pages}, reltuples = ${rows}
    WHERE oid = ANY ('{${tables}}'::regclass[]); END $$;`;
}

/** Other sizes for all tables and for each group of them, under each join method. */
export function otherStatistics(groups: readonly string[][]): string[] {
  return [groups.flat(), ...groups]
    .flatMap((tables) => ESTIMATED_ROWS.map((rows) => storeSize(tables, 1, rows)))
    .flatMap((sizes) => JOIN_METHODS_OFF.map((joins) => sizes + turnOff(joins)));
}

/** Marks tables as never analyzed. */
export function forgetStatistics(tables: readonly string[]): string {
  return storeSize(tables, 0, -1);
}
