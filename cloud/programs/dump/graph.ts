/**
 * The order of a dump's objects. A table's defaults and checks and a view's query are parts: each is
 * written within its object, unless it needs that object or something that comes after the data.
 */
import { Failure } from "../errors.ts";
import type { Dependencies } from "./catalog/dependencies.ts";
import { type Address, type DumpObject, type ObjectType, ORDER } from "./catalog/objects.ts";

const SECTIONS = Object.keys(ORDER) as (keyof typeof ORDER)[];
const POST_DATA = SECTIONS.indexOf("post-data");
/** The section and the rank of each type. */
const PLACES = new Map<ObjectType, { section: number; rank: number }>(
  Object.values(ORDER).flatMap((groups, section) => groups.map((types) => ({ section, types })))
    .flatMap(({ section, types }, rank) => types.map((type) => [type, { section, rank }] as const)),
);

export interface Placed {
  readonly object: DumpObject;
  readonly section: keyof typeof ORDER;
  /** The objects before it that it needs. */
  readonly needs: readonly DumpObject[];
}

function compareTexts(a: string, b: string): number {
  return a < b ? -1 : Number(a > b);
}

function compareObjects(a: DumpObject, b: DumpObject): number {
  return PLACES.get(a.type)!.rank - PLACES.get(b.type)!.rank ||
    compareTexts(a.schema ?? "", b.schema ?? "") ||
    compareTexts(a.sortKey ?? a.name, b.sortKey ?? b.name);
}

/**
 * Returns the objects in their order, except that what one needs is moved in front of it.
 *
 * @param onCycle Gets the objects of a cycle, whose last need is then ignored.
 */
export function sortByNeeds(
  objects: readonly DumpObject[],
  needsOf: (object: DumpObject) => Iterable<DumpObject>,
  onCycle: (cycle: DumpObject[]) => void,
): DumpObject[] {
  const places = new Map(objects.map((object, at) => [object, at]));
  const sorted = new Set<DumpObject>();
  const open = new Set<DumpObject>();
  const stack: { object: DumpObject; needs: DumpObject[] }[] = [];
  const visit = (object: DumpObject) => {
    if (sorted.has(object)) return;
    if (open.has(object)) return onCycle([...open].slice([...open].indexOf(object)));
    const needs = [...needsOf(object)].filter((need) => places.has(need));
    open.add(object);
    stack.push({ object, needs: needs.sort((a, b) => places.get(b)! - places.get(a)!) });
  };

  for (const first of objects) {
    for (visit(first); stack.length > 0;) {
      const { object, needs } = stack.at(-1)!;
      if (needs.length > 0) {
        visit(needs.pop()!);
        continue;
      }
      stack.pop();
      open.delete(object);
      sorted.add(object);
    }
  }
  return [...sorted];
}

function refuseCycle(cycle: readonly DumpObject[]): never {
  const names = cycle.map(({ type, name }) => `${type.toLowerCase()} "${name}"`);
  throw new Failure(`error: a dump cannot order what depends on itself: ${names.join(", ")}`);
}

/** The objects and parts that each object or part refers to. */
type References = ReadonlyMap<DumpObject, ReadonlySet<DumpObject>>;

function referencesOf(
  all: readonly DumpObject[],
  { links, creators, extensions }: Dependencies,
): References {
  const byAddress = new Map<Address, DumpObject>();
  for (const object of all) {
    for (const address of [object.address ?? [], object.covers ?? []].flat()) {
      byAddress.set(address, object);
    }
  }

  const references = new Map(all.map((object) => [object, new Set<DumpObject>()]));
  const find = (start: Address) => {
    const chain = new Set([start]);
    for (const address of chain) {
      const object = byAddress.get(extensions.get(address) ?? address);
      if (object !== undefined) return object;
      if (creators.has(address)) chain.add(creators.get(address)!);
    }
  };
  const add = (object: DumpObject | undefined, address: Address) => {
    const need = find(address);
    if (object && need && need !== object) references.get(object)!.add(need);
  };

  for (const object of all) for (const address of object.needs ?? []) add(object, address);
  for (const [from, to] of links) {
    // An extension's script orders its members.
    const object = find(from);
    if (object?.type === "EXTENSION" && object.address !== from) continue;
    add(object?.parts?.find(({ claims }) => claims?.(to)) ?? object, to);
  }
  return references;
}

/** Returns all that can be reached from an object in one step or more. */
function reachable(start: DumpObject, next: (object: DumpObject) => DumpObject[]): DumpObject[] {
  const reached = new Set(next(start));
  for (const object of reached) for (const further of next(object)) reached.add(further);
  return [...reached];
}

/** The needs that follow from the references, for one choice of parts that stand alone. */
class Layout {
  /** @param holders The object that each part belongs to. */
  constructor(
    readonly references: References,
    readonly holders: ReadonlyMap<DumpObject, DumpObject>,
    readonly separated: ReadonlySet<DumpObject>,
  ) {}

  isInline(object: DumpObject): boolean {
    return this.holders.has(object) && !this.separated.has(object);
  }

  /** An object needs the parts within it, and a part that stands alone needs its object. */
  needsOf(object: DumpObject): DumpObject[] {
    const { parts = [] } = object;
    const holder = this.holders.get(object);
    return [
      ...[...this.references.get(object)!].filter((one) => one !== holder && !parts.includes(one)),
      ...parts.filter((part) => this.isInline(part)),
      ...this.separated.has(object) ? [holder!] : [],
    ];
  }
}

function fitsInline(part: DumpObject, layout: Layout): boolean {
  const needs = reachable(part, (object) => layout.needsOf(object));
  if (needs.includes(layout.holders.get(part)!)) return false;

  // Another part that needs something late will stand alone, and so does not delay this one.
  const entries = reachable(
    part,
    (object) => layout.needsOf(object).filter((need) => !layout.isInline(need)),
  );
  return entries.every(({ type }) => PLACES.get(type)!.section !== POST_DATA);
}

/** Each part is judged with the choices before it, so that a cycle costs only one of its parts. */
function layoutOf(objects: readonly DumpObject[], dependencies: Dependencies): Layout {
  const holders = new Map(
    objects.toSorted(compareObjects)
      .flatMap((object) => (object.parts ?? []).map((part) => [part, object] as const)),
  );
  const references = referencesOf([...objects, ...holders.keys()], dependencies);

  const separated = new Set<DumpObject>();
  const layout = new Layout(references, holders, separated);
  for (const part of holders.keys()) if (!fitsInline(part, layout)) separated.add(part);
  return layout;
}

/** Returns for each materialized view's data those of the views that it reads, also indirectly. */
function earlierRefreshesOf(
  objects: readonly DumpObject[],
  layout: Layout,
): Map<DumpObject, DumpObject[]> {
  const refreshes = objects.filter(({ type }) => type === "MATERIALIZED VIEW DATA");
  const byView = new Map(refreshes.map((refresh) => [refresh.relation, refresh]));
  // A view is read through its query, even if that stands alone.
  const sourcesOf = (object: DumpObject) =>
    layout.needsOf(object).concat(object.type === "VIEW" ? object.parts ?? [] : []);

  return new Map(refreshes.map((refresh) => {
    const views = reachable(refresh, sourcesOf)
      .filter(({ type, relation }) =>
        type === "MATERIALIZED VIEW" && relation !== refresh.relation
      );
    return [refresh, views.flatMap(({ relation }) => byView.get(relation) ?? [])];
  }));
}

export class Graph {
  /** All objects, with the parts that have become entries of their own. */
  readonly objects: readonly DumpObject[];
  readonly #layout: Layout;
  readonly #earlierRefreshes: ReadonlyMap<DumpObject, readonly DumpObject[]>;

  constructor(objects: readonly DumpObject[], dependencies: Dependencies) {
    this.#layout = layoutOf(objects, dependencies);
    this.#earlierRefreshes = earlierRefreshesOf(objects, this.#layout);
    this.objects = [...objects, ...this.#layout.separated];
  }

  isInline(part: DumpObject): boolean {
    return this.#layout.isInline(part);
  }

  /**
   * Returns some of the objects in the order of restoring.
   *
   * @throws {Failure} If they have a cycle.
   */
  sort(chosen: readonly DumpObject[]): Placed[] {
    const needsOf = (object: DumpObject) => this.#needsOf(object);
    const byType = chosen.toSorted(compareObjects);

    // An object that needs one of a later section, as a view may need a key, moves to that section.
    const sections = new Map<DumpObject, number>();
    for (const object of sortByNeeds(byType, needsOf, refuseCycle)) {
      const own = PLACES.get(object.type)!.section;
      const latest = needsOf(object).reduce(
        (most, need) => Math.max(most, sections.get(need) ?? 0),
        own,
      );
      sections.set(object, latest);
    }

    const bySection = byType.sort((a, b) => sections.get(a)! - sections.get(b)!);
    return sortByNeeds(bySection, needsOf, refuseCycle).map((object) => ({
      object,
      section: SECTIONS[sections.get(object)!]!,
      needs: needsOf(object).filter((need) => sections.has(need)),
    }));
  }

  /** Returns the needs of an object, with those of the parts within it. */
  #needsOf(object: DumpObject): DumpObject[] {
    const needs = this.#layout.needsOf(object)
      .flatMap((need) => this.isInline(need) ? this.#layout.needsOf(need) : need);
    return [...new Set([...needs, ...this.#earlierRefreshes.get(object) ?? []])];
  }
}
