/** Makes an archive of a database. Its data are read when they are asked for. */
import { systemClock } from "../../../_internal/time.ts";
import { quoteText } from "../../../orm/internal.ts";
import { Failure } from "../errors.ts";
import type { Archive, Entry } from "./archive.ts";
import { type Draft, readDatabaseDrafts, SESSION_DRAFTS } from "./catalog/database.ts";
import { largeObjectContents } from "./catalog/large_objects.ts";
import type { Acl, Address, DumpObject } from "./catalog/objects.ts";
import { placeOf, privilegeStatements, readInitialPrivileges } from "./catalog/privileges.ts";
import { lineOf, type Relations } from "./catalog/relations.ts";
import { FIRST_USER_OID, type Source } from "./catalog/source.ts";
import { type Filter, filterEntries } from "./filter.ts";
import { Graph, type Placed, sortByNeeds } from "./graph.ts";
import { type InventoryOptions, readInventory } from "./inventory.ts";
import type { Scope } from "./scope.ts";
import { statements } from "./sql_text.ts";

export interface ReadOptions extends InventoryOptions {
  readonly filter: Filter;
  warn(message: string): Promise<void>;
}

/** An entry, and the object whose statements and rows it gets if it is kept. */
interface Pending extends Entry {
  readonly object?: DumpObject | undefined;
}

async function readComments(source: Source): Promise<Map<string, string>> {
  const rows = await source.select<{ address: Address; column: number; text: string }>(
    `SELECT classoid || '/' || objoid AS address, objsubid AS column, description AS text
      FROM pg_description WHERE objoid >= ${FIRST_USER_OID}
        OR classoid IN ('pg_namespace'::regclass, 'pg_largeobject'::regclass)`,
  );
  return new Map(rows.map(({ address, column, text }) => [placeOf(address, column), text]));
}

/** Numbers the entries of a dump. */
class Entries {
  readonly list: Pending[] = [];
  readonly #ids = new Map<DumpObject, number>();

  constructor(
    readonly source: Source,
    readonly comments: ReadonlyMap<string, string>,
    readonly initialPrivileges: ReadonlyMap<string, Acl>,
  ) {}

  add(draft: Draft, object?: DumpObject): number {
    const id = this.list.length + 1;
    this.list.push({ id, catalog: "0", oid: "0", hasData: false, needs: [], ...draft, object });
    return id;
  }

  /** Adds an object, and after it its comments and privileges. */
  addObject({ object, section, needs }: Placed, inlineParts: readonly DumpObject[]): void {
    const { type, name, schema, owner, drop, copy, tablespace, accessMethod } = object;
    const [catalog = "0", oid = "0"] = object.address?.split("/") ?? [];
    const ids = needs.flatMap((need) => this.#ids.get(need) ?? []);
    if (object.create !== undefined) {
      const hasData = type === "TABLE DATA" || type === "BLOBS";
      const draft = { type, name, section, schema, owner, catalog, oid, hasData, needs: ids };
      const id = this.add({ ...draft, create: "", drop, copy, tablespace, accessMethod }, object);
      this.#ids.set(object, id);
    }

    const own = this.#ids.get(object);
    const shared = {
      section: "none",
      schema,
      owner: owner ?? "",
      needs: own ? [own] : ids,
    } as const;
    for (const subject of [object, ...inlineParts].flatMap(({ comments }) => comments ?? [])) {
      const text = this.comments.get(placeOf(subject.address, subject.column?.number));
      if (text === subject.initial) continue;
      const create = statements(`COMMENT ON ${subject.sql} IS ${quoteText(text ?? "")}`);
      this.add({ ...shared, type: "COMMENT", name: subject.label, create });
    }

    for (const subject of object.grants ?? []) {
      // An object that the dump creates starts with the usual privileges.
      const recorded = object.create === undefined
        ? this.initialPrivileges.get(placeOf(subject.address, subject.column?.number))
        : undefined;
      const initial = subject.initial ?? recorded ?? null;
      const create = privilegeStatements(this.source, { ...subject, initial, owner: owner! });
      if (create !== "") this.add({ ...shared, type: "ACL", name: subject.label, create });
    }
  }
}

/**
 * Puts rows after those that they refer to, where the foreign keys exist before the rows arrive: in
 * a dump without the schema, and in the tables that an extension's script creates.
 */
function orderByForeignKeys(placed: readonly Placed[], relations: Relations, hasSchema: boolean) {
  const tables = placed.filter(({ object }) => object.type === "TABLE DATA");
  const byOid = new Map(tables.map((one) => [one.object.relation, one]));
  const needsOf = ({ relation, extension }: DumpObject) => {
    if (hasSchema && extension === undefined) return [];
    return relations.get(relation!)!.constraints.filter(({ kind }) => kind === "f")
      .flatMap(({ target }) => lineOf(relations.get(target)!, "children"))
      .flatMap(({ oid }) => byOid.get(oid)?.object ?? []);
  };

  const cyclic = new Set<string>();
  const sorted = sortByNeeds(tables.map(({ object }) => object), needsOf, (cycle) => {
    for (const { relation } of cycle) cyclic.add(relations.get(relation!)!.qualified);
  }).values();
  const ordered = placed.map((one) => {
    if (one.object.type !== "TABLE DATA") return one;
    const next = byOid.get(sorted.next().value!.relation)!;
    // A restore in several jobs follows the needs, and not the order.
    return { ...next, needs: [...next.needs, ...new Set(needsOf(next.object))] };
  });
  return { ordered, cyclic: [...cyclic] };
}

/** @throws {Failure} If the dump would have an object that it cannot represent. */
export async function readServer(
  source: Source,
  scope: Scope,
  options: ReadOptions,
): Promise<Archive> {
  const { filter, warn } = options;
  const { objects, relations, dependencies, isChosen } = await readInventory(
    source,
    scope,
    options,
  );
  const graph = new Graph(objects, dependencies);
  const isInline = (part: DumpObject) => graph.isInline(part);

  const byType = graph.sort(graph.objects.filter(isChosen));
  const { ordered: placed, cyclic } = orderByForeignKeys(byType, relations, filter.hasSchema);
  if (filter.hasSchema) {
    for (const { object } of placed) if (object.warning) await warn(object.warning);
  }
  if (cyclic.length > 0 && filter.hasData) {
    const warning = `the foreign keys of ${cyclic.join(", ")} form a cycle`;
    await warn(`${warning}: the rows may need --disable-triggers`);
  }

  const entries = new Entries(
    source,
    await readComments(source),
    await readInitialPrivileges(source),
  );
  for (const draft of SESSION_DRAFTS) entries.add(draft);
  const [database, ...details] = await readDatabaseDrafts(source);
  const databaseId = entries.add(database!);
  for (const draft of details) entries.add({ ...draft, needs: [databaseId] });
  for (const one of placed) entries.addObject(one, one.object.parts?.filter(isInline) ?? []);

  const kept = filterEntries(entries.list, filter);
  const problems = kept.flatMap(({ object }) => object?.problem ?? []);
  if (problems.length > 0) {
    throw new Failure(`error: a dump cannot represent ${problems.join("; ")}`);
  }

  const complete: Entry[] = [];
  for (const { object, ...entry } of kept) {
    const create = object?.create ?? entry.create;
    complete.push({
      ...entry,
      create: typeof create === "string" ? create : await create(isInline),
    });
  }

  const version = source.connection.parameters.get("server_version")!;
  return {
    origin: {
      database: database!.name,
      serverVersion: version,
      writerVersion: version,
      createdAt: new Date(systemClock.now()),
    },
    entries: complete,
    rowsOf: ({ id }) => entries.list[id - 1]!.object!.rows!(),
    largeObjectsOf: () => largeObjectContents(source),
  };
}
