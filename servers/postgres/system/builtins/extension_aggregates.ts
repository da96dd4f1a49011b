// The functions and operators that the catalogs list as the parts of an extension's aggregate.
import { float8 } from "../../types/mod.ts";
import { builtinEntries } from "../builtin_entries.ts";
import type { SystemContext } from "../context.ts";
import type { BuiltinEntry, BuiltinRoutine } from "../recorded_entries.ts";
import type { SystemRow } from "../system_table.ts";

/** By the aggregate's name. The name of each function starts with that of the type. */
const PARTS: Record<string, Record<string, string>> = {
  min: { transfn: "smaller", combinefn: "smaller", sortop: "<" },
  max: { transfn: "larger", combinefn: "larger", sortop: ">" },
  sum: { transfn: "add", combinefn: "add" },
  avg: { transfn: "accum", combinefn: "combine", finalfn: "avg" },
};

/** The parts by their columns in `pg_aggregate`. */
export function aggregateParts(
  backend: SystemContext,
  { name, returns, extension }: BuiltinRoutine,
): Map<string, BuiltinEntry> {
  const members = builtinEntries(backend).filter((entry) => entry.extension === extension);
  const prefix = backend.catalog.type(returns).name;
  const parts = new Map<string, BuiltinEntry>();
  for (const [column, part] of Object.entries(PARTS[name] ?? {})) {
    const found = members.find((entry) =>
      entry.kind === "operator"
        ? entry.name === part && entry.types.every((type) => type === returns)
        : entry.name === `${prefix}_${part}`
    );
    if (found) parts.set(column, found);
  }
  return parts;
}

export function extensionAggregateRows(
  backend: SystemContext,
  routine: BuiltinRoutine,
): SystemRow[] {
  const { oid, name, form, directArgs, extension, returns } = routine;
  if (form !== "a" || !extension) return [];

  const parts = Array.from(
    aggregateParts(backend, routine),
    ([column, part]) => [column, part.oid],
  );
  return [{
    fnoid: oid,
    kind: directArgs === undefined ? "n" : "o",
    numdirectargs: directArgs,
    finalmodify: "r",
    mfinalmodify: "r",
    ...name === "avg" ? { transtype: float8.arrayOid, initval: "{0}" } : { transtype: returns },
    ...Object.fromEntries(parts),
  }];
}
