/** The parts of an index or a snapshot that other files of the search engine need, and users do not. */
import type { Mapping } from "./_mapping.ts";
import type { View } from "./query/context.ts";

const mappings = new WeakMap<object, () => Mapping>();
const views = new WeakMap<object, View>();

export function registerMapping(owner: object, mapping: () => Mapping): void {
  mappings.set(owner, mapping);
}

/** The fields and analyzers of an index or a snapshot. */
export function mappingOf(owner: object): Mapping {
  return mappings.get(owner)!();
}

export function registerView(snapshot: object, view: View): void {
  views.set(snapshot, view);
}

/** The segments that a snapshot sees. */
export function viewOf(snapshot: object): View {
  return views.get(snapshot)!;
}
