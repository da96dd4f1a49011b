import { isVolatile, type Plan } from "../plan/plan.ts";
import type { Of } from "../syntax/ast.ts";
import type { Code } from "./code_builder.ts";
import { concatenated, filtered, followedBy, nested, spoolScan } from "./combinators.ts";
import type { Compiler, Operator } from "./compiler.ts";
import { HashTable, MergeCursor } from "./join_tables.ts";
import { findKey } from "./key_table.ts";
import { Spool } from "./workspace.ts";

function nulls(c: Compiler, plan: Plan): Code {
  return c.assign(c.live(plan), () => "null");
}

/** Once `outer` has had a row, each further run is skipped if `isNeedless` holds at its start. */
function skippable(c: Compiler, outer: Operator, isNeedless: Code): Operator {
  const hadRow = c.local();
  const isSkipped = c.local();
  return {
    open:
      `${isSkipped} = ${hadRow} === true && ${isNeedless}; if (!${isSkipped}) { ${outer.open} }`,
    next: (end) => `if (${isSkipped}) { ${end} } ${outer.next(end)} ${hadRow} = true;`,
  };
}

export function nestedLoop(c: Compiler, { inputs, type }: Of<Plan, "join">): Operator {
  const padding = type === "left" ? nulls(c, inputs[1]!) : undefined;
  const loop = { driver: inputs[0]!, inner: inputs[1]! };
  const inner = c.repeated(() => c.rescans.within(loop, () => c.plan(loop.inner)));
  const outer = c.plan(inputs[0]!);
  if (type === "inner" && inner.isEmpty) {
    return nested(c, skippable(c, outer, inner.isEmpty), inner);
  }
  if (type === "inner" || type === "left") return nested(c, outer, inner, padding);
  const exists = c.local(), search = c.label();
  const probe = `${exists} = false; ${inner.open}
    ${search}: { ${inner.next(`break ${search};`)} ${exists} = true; }`;
  return filtered(followedBy(outer, probe), `(${exists} === ${type === "semi"})`);
}

/** The parts of a lookup: `build` sets `table`, and `load` fills the slots from its row `index`. */
function hashProbe(c: Compiler, plan: Of<Plan, "hash" | "fullJoin">, input: Plan) {
  const { keys, probes } = plan;
  const slots = c.live(input);
  const table = c.local(), index = c.local(), following = c.local(), row = c.local();
  const built = c.memoized(
    () => c.yieldEach(input, [...keys, ...slots]),
    {
      source: input,
      finish: (rows) =>
        c.js`yield* new ${HashTable}(${c.workspace(plan)}, ${keys}, ${
          plan.buckets ?? 0
        }).build(${rows})`,
    },
  );
  const load = slots.length === 0
    ? ""
    : `${row} = ${table}.rows.at(${index}); ${c.load(slots, row, keys.length)}`;
  const id = findKey(table, probes.map((probe) => c.expr(probe)));
  const matches: Operator = {
    open: `${following} = ${table}.size === 0 ? -1 : ${id};
      if (${following} >= 0) ${following} = ${table}.first[${following}];`,
    next: (end) =>
      `if ((${index} = ${following}) < 0) { ${end} }
      ${following} = ${table}.next[${index}]; ${c.tick()} ${load}`,
  };
  return { table, index, following, load, matches, built, build: `${table} = ${built()};` };
}

export function hashLookup(c: Compiler, plan: Of<Plan, "hash">): Operator {
  const input = plan.inputs[0]!;
  if (plan.keys.length > 0) {
    const { build, built, following, matches } = hashProbe(c, plan, input);
    const open = build + matches.open;
    if (plan.isBuiltFirst) return { ...matches, open, isEmpty: `${built()}.size === 0` };
    if (input.kind !== "functions" || !isVolatile(input)) return { ...matches, open };

    // No row matches NULL, so a function is not called for that.
    const columns = plan.probes.filter(({ kind }) => kind === "slot");
    const hasNull = columns.map((column) => `${c.expr(column)} === null`).join(" || ") || "false";
    return { ...matches, open: `if (${hasNull}) ${following} = -1; else { ${open} }` };
  }
  const slots = c.live(input);
  const spool = c.memoized(
    () => c.yieldEach(input, slots),
    { source: input, finish: (rows) => c.js`new ${Spool}(${c.workspace(plan)}).reading(${rows})` },
  );
  return spoolScan(c, spool(), slots);
}

export function mergeJoin(c: Compiler, plan: Of<Plan, "mergeJoin">): Operator {
  const { keys, probes, inputs: [left, right] } = plan;
  const padding = plan.type === "left" ? nulls(c, right!) : undefined;
  const test = c.test(plan.conditions), cursor = c.local(), slots = c.live(right!);
  const matches = spoolScan(c, `yield* ${cursor}.seek(${c.row(probes)})`, slots, keys.length);
  const { open, next } = nested(c, c.plan(left!), filtered(matches, test), padding);
  const source = c.stream(right!, [...keys, ...slots]);
  return {
    open: c.js`${cursor} = new ${MergeCursor}(${c.workspace(plan)}, ${keys}, ${source}); ${open}`,
    next,
  };
}

export function fullJoin(c: Compiler, plan: Of<Plan, "fullJoin">): Operator {
  const [left, right] = plan.inputs as [Plan, Plan];
  const withoutLeft = nulls(c, left), withoutRight = nulls(c, right);
  const test = c.test(plan.conditions), matched = c.local();
  const { table, index, load, matches, build } = hashProbe(c, plan, right);
  const marking = followedBy(filtered(matches, test), `${matched}[${index}] = 1;`);
  const unmatched = c.local();
  const pairs = nested(c, c.plan(left), marking, plan.dropsOuter ? undefined : withoutRight);
  const { open, next } = concatenated(c, [pairs, {
    open: `${unmatched} = ${table}.unmatched(x.backend, ${matched}); ${withoutLeft}`,
    next: (end) =>
      `if ((${index} = ${unmatched}.pop()) === undefined) { ${end} } ${c.tick()} ${load}`,
  }]);
  const start = `${matched} = new Uint8Array(${table}.rows.length); ${open}`;
  if (!plan.dropsOuter) return { open: build + start, next };

  const isEmpty = `${table}.rows.length === 0`;
  return {
    open: `${build} if (!(${isEmpty})) { ${start} }`,
    next: (end) => `if (${isEmpty}) { ${end} } ${next(end)}`,
  };
}
