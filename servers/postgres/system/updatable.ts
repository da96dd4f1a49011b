// The statements that can change a relation, as the information schema reports them.
import type { ForeignServer, Table } from "../catalog/objects.ts";
import { viewSource } from "../commands/views.ts";
import { isOn } from "../state/settings.ts";
import type { Foreign } from "../syntax/statement_ast.ts";
import type { SystemContext } from "./context.ts";

const EVENT_BITS: Record<string, number> = { update: 4, insert: 8, delete: 16 };
const UPDATE_AND_DELETE = 20;
const ALL_EVENTS = 28;

/** Tools generate types from this, though the engine cannot change such a table. */
function isDeclaredUpdatable({ catalog }: SystemContext, { options, declared }: Foreign): boolean {
  if (options.wrapper !== "postgres_fdw" || !declared) return false;
  const { updatable = "on" } = {
    ...catalog.get<ForeignServer>(declared.server).options,
    ...declared.options,
  };
  return isOn(updatable, "updatable");
}

/** The bits of the statements that rules, and perhaps triggers, of a view take over. */
function handledEvents({ catalog }: SystemContext, { oid }: Table, withTriggers: boolean): number {
  const rules = catalog.children(oid, "rule").filter(({ instead, when }) => instead && !when);
  const triggers = catalog.children(oid, "trigger").filter(({ timing }) =>
    withTriggers && timing === "instead of"
  );
  return [...rules.map(({ event }) => event), ...triggers.flatMap(({ events }) => events)]
    .reduce((bits, event) => bits | EVENT_BITS[event]!, 0);
}

/**
 * A bit for each kind of statement that can change a relation. With `columns`, an insert or an
 * update must be able to set one of those.
 */
export function updatableEvents(
  backend: SystemContext,
  oid: number,
  withTriggers: boolean,
  columns?: number[],
  above: number[] = [],
): number {
  const table = backend.catalog.find(oid);
  if (table?.kind === "table") {
    return !table.foreign || isDeclaredUpdatable(backend, table.foreign) ? ALL_EVENTS : 0;
  }
  if (table?.kind !== "view" || !table.query || above.includes(oid)) return 0;

  const handled = handledEvents(backend, table, withTriggers);
  const source = backend.names.cached(`view source ${oid}`, () => viewSource(backend, table));
  if (!source) return handled;

  const passed = source.columns.flatMap((below, i) =>
    below !== undefined && (columns?.includes(i) ?? true) ? below : []
  );
  const possible = passed.length > 0 ? ALL_EVENTS : EVENT_BITS.delete!;
  const below = updatableEvents(backend, source.oid, withTriggers, passed, [...above, oid]);
  return handled | possible & below;
}

/** The standard calls a relation or a column updatable if it allows both UPDATE and DELETE. */
export function isUpdatable(
  backend: SystemContext,
  oid: number,
  withTriggers: boolean,
  column?: number,
): boolean {
  const columns = column === undefined ? undefined : [column];
  const events = updatableEvents(backend, oid, withTriggers, columns);
  return (events & UPDATE_AND_DELETE) === UPDATE_AND_DELETE;
}

export function isInsertable(backend: SystemContext, oid: number): boolean {
  return (updatableEvents(backend, oid, false) & EVENT_BITS.insert!) !== 0;
}
