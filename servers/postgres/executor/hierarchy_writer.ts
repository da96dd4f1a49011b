import type { CatalogContext } from "../catalog/context.ts";
import { childrenOf, columnMap } from "../catalog/inheritance.ts";
import { type Home, homeOf } from "../catalog/inherited_tuples.ts";
import type { Table } from "../catalog/objects.ts";
import { checkReplicaIdentity } from "../catalog/publications.ts";
import type { Row } from "../plan/rows.ts";
import { unsupported } from "../sql_error.ts";
import { type Task, Wait } from "../state/wait.ts";
import { TABLE_LOCKS } from "../storage/locks.ts";
import type { Tuple } from "../storage/versions.ts";
import { compiledOnce, idOf } from "./basis.ts";
import type { ExecutorContext } from "./context.ts";
import type { Effects } from "./effects.ts";
import { convertRow, partitionMap } from "./partitions.ts";
import { type Admission, TableWriter, tableWriter } from "./table_writer.ts";
import { ViewWriter } from "./view_writer.ts";

/** A stored tuple as it appears through a table above its own. */
export function seenThrough(
  backend: CatalogContext,
  table: Table,
  home: Home,
): Tuple & { home?: Home } {
  return home.table === table
    ? home.tuple
    : { ...home.tuple, values: convertRow(backend, home.tuple.values, home.table, table), home };
}

export type RowWriter =
  & Pick<
    TableWriter,
    "triggers" | "prepareInsert" | "destination" | "insert" | "update" | "delete"
  >
  & Partial<Pick<TableWriter, "checkUpdate">>;

/** Changes rows through a table that has partitions or children. */
class HierarchyWriter implements RowWriter {
  readonly triggers: TableWriter["triggers"];
  readonly #destinations = new WeakMap<Row, [TableWriter, Row]>();

  constructor(readonly backend: ExecutorContext, readonly table: Table) {
    this.triggers = tableWriter(backend, table).triggers;
    if (this.triggers.hasRowTransitions) {
      throw unsupported("a row trigger with a transition table on a table with children");
    }
  }

  *prepareInsert(values: Row, admit?: Admission): Task<Row | undefined> {
    const { backend, table } = this;
    tableWriter(backend, table).checkBounds(values);
    let leaf = table;
    while (leaf.partitionKey) {
      leaf = partitionMap(backend, leaf).route(convertRow(backend, values, table, leaf));
      if (leaf.bound!.kind === "default") yield* this.#enterDefault(leaf, values);
    }
    const writer = this.#writer(leaf);
    const stored = yield* writer.prepareInsert(
      convertRow(backend, values, table, leaf),
      this.#admissionOf(leaf, admit),
    );
    const row = stored && convertRow(backend, stored, leaf, table);
    if (row) this.#destinations.set(row, [writer, stored]);
    return row;
  }

  destination(prepared: Row): [TableWriter, Row] {
    return this.#destinations.get(prepared)!;
  }

  *insert(effects: Effects, prepared: Row): Task<Tuple> {
    const [writer, row] = this.destination(prepared);
    const tuple = this.#expose(writer.table, yield* writer.insert(effects, row))!;
    if (this.triggers.hasTransitions) {
      this.triggers.collect(effects, "insert", undefined, tuple.values);
    }
    return tuple;
  }

  /** A row that leaves its partition is deleted there and inserted anew. */
  *checkUpdate(old: Tuple, columns: readonly number[], assigned: Row, admit?: Admission): Task {
    const { table, tuple } = homeOf(this.table, old);
    const map = columnMap(table, this.table);
    yield* this.#writer(table).checkUpdate(
      tuple,
      columns.map((i) => map[i]!),
      assigned,
      this.#admissionOf(table, admit),
    );
  }

  *update(
    effects: Effects,
    old: Tuple,
    columns: readonly number[],
    assigned: Row,
    move?: (values: Row) => Task<Tuple | undefined>,
    admit?: Admission,
  ): Task<Tuple | undefined> {
    const { table, tuple } = homeOf(this.table, old);
    const map = columnMap(table, this.table);
    checkReplicaIdentity(this.backend.catalog, table, "update");
    const updated = this.#expose(
      table,
      yield* this.#writer(table).update(
        effects,
        tuple,
        columns.map((i) => map[i]!),
        assigned,
        move ?? ((values) => this.move(effects, homeOf(this.table, old), values, admit)),
        this.#admissionOf(table, admit),
      ),
    );
    if (updated && this.triggers.hasTransitions) {
      this.triggers.collect(
        effects,
        "update",
        convertRow(this.backend, tuple.values, table, this.table),
        updated.values,
      );
    }
    return updated;
  }

  *delete(effects: Effects, old: Tuple): Task<Tuple | undefined> {
    const { table, tuple } = homeOf(this.table, old);
    checkReplicaIdentity(this.backend.catalog, table, "delete");
    const deleted = this.#expose(table, yield* this.#writer(table).delete(effects, tuple));
    if (deleted && this.triggers.hasTransitions) {
      this.triggers.collect(effects, "delete", deleted.values);
    }
    return deleted;
  }

  /** While a row waits for the default partition, another one may be attached that takes such rows. */
  *#enterDefault(partition: Table, values: Row): Task {
    const { backend } = this;
    if (backend.transaction.tryAcquire(-partition.oid, TABLE_LOCKS["row exclusive"])) return;
    yield* backend.transaction.acquire(-partition.oid, TABLE_LOCKS["row exclusive"]);
    const current = backend.catalog.find(partition.oid);
    if (current?.kind === "table") {
      tableWriter(backend, current).checkBounds(convertRow(backend, values, this.table, partition));
    }
    throw new Wait(0);
  }

  /** `values` are in the shape of the row's old partition. */
  *move(
    effects: Effects,
    { table, tuple }: Home,
    values: Row,
    admit?: Admission,
  ): Task<Tuple | undefined> {
    yield* this.backend.transaction.lockRow(table, tuple, "update");
    const source = this.#writer(table);
    if (!(yield* source.delete(effects, tuple, true))) return undefined;
    const prepared = yield* this.prepareInsert(
      convertRow(this.backend, values, table, this.table),
      admit,
    );
    const [writer, row] = prepared ? this.destination(prepared) : [];
    const moved = writer &&
      this.#expose(writer.table, yield* writer.insert(effects, row!, tuple.rowId));
    source.rowMoved(
      effects,
      tuple.values,
      moved && convertRow(this.backend, moved.values, this.table, table),
    );
    return moved;
  }

  /** The same test for a row in the shape of a member. */
  #admissionOf(member: Table, admit: Admission | undefined): Admission | undefined {
    return admit && ((row) => admit(convertRow(this.backend, row, member, this.table)));
  }

  #writer(member: Table): TableWriter {
    const { backend, table } = this;
    backend.transaction.lockTable(member, "row exclusive");
    const key = `writer ${idOf(table)} ${idOf(member)}`;
    return compiledOnce(backend, key, (shared) => new TableWriter(shared, member, table));
  }

  #expose(table: Table, tuple: Tuple | undefined): Tuple | undefined {
    return tuple && seenThrough(this.backend, this.table, homeOf(table, tuple));
  }
}

/** Moves a row to the partition of `root` that takes its new values. */
export function moveRow(
  backend: ExecutorContext,
  effects: Effects,
  root: Table,
  home: Home,
  values: Row,
): Task<Tuple | undefined> {
  return new HierarchyWriter(backend, root).move(effects, home, values);
}

/** The writer for the target of a statement. */
export function rowWriter(backend: ExecutorContext, table: Table): RowWriter {
  if (table.kind === "view") return new ViewWriter(backend, table);
  return table.partitionKey || childrenOf(backend.catalog, table).length > 0
    ? new HierarchyWriter(backend, table)
    : tableWriter(backend, table);
}
