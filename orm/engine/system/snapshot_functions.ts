// Snapshots as values, and sharing them between sessions (PostgreSQL 15, sections 9.26.8 and 9.27.5).
import { type Library, VOLATILE } from "../functions/library.ts";
import { definer } from "./catalog_functions.ts";
import type { SystemContext } from "./context.ts";

function currentSnapshot({ transaction }: SystemContext): number[] {
  const [next, ...open] = transaction.horizon;
  open.sort((a, b) => a - b);
  return [Math.min(transaction.id, open[0] ?? next!), next!, ...open];
}

export function addSnapshotFunctions(library: Library): void {
  definer(library, VOLATILE)(
    "pg_export_snapshot() -> text",
    ({ transaction }) => transaction.exportSnapshot(),
  );
  for (const [prefix, id] of [["pg", "xid8"], ["txid", "int8"]]) {
    const type = `${prefix}_snapshot`;
    definer(library)(`${prefix}_current_snapshot() -> ${type}`, currentSnapshot);
    library.scalar(`${type}_xmin(${type}) -> ${id}`, ([first]) => first);
    library.scalar(`${type}_xmax(${type}) -> ${id}`, ([, next]) => next);
    library.set(`${type}_xip(${type}) -> ${id}`, () => (ids) => ids.slice(2));
    library.scalar(
      `${prefix}_visible_in_snapshot(${id}, ${type}) -> bool`,
      (one, [, next, ...open]) => one < next && !open.includes(one),
    );
  }
}
