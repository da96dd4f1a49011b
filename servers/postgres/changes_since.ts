import { importOutsideContext } from "../../_internal/async_context.ts";
import { clusters, type Engine } from "./engine.ts";
import type { TableChange } from "./table_change.ts";

export type { TableChange };

/** Returns the tables in which an engine's committed state differs from that of an earlier one. */
export async function changesSince(earlier: Engine, engine: Engine): Promise<TableChange[]> {
  const { tableChanges } = await importOutsideContext(() => import("./session/table_changes.ts"));
  await using before = earlier.fork();
  await using after = engine.fork();
  return await tableChanges(clusters.get(before)!, clusters.get(after)!);
}
