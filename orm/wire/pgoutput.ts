/**
 * Version 1 of the output plugin `pgoutput` (PostgreSQL 15, section 55.9). A transaction is Begin, its
 * changes, Commit; a Relation describes a table before its first change and after each ALTER.
 *
 * @module
 */
import { malformed, type MessageReader } from "./bytes.ts";
import type { Reader } from "./plain_readers.ts";
import { EPOCH_MS } from "./readers.ts";

/**
 * One committed change to a table.
 *
 * @category Drivers
 */
export interface TableChange {
  /** The kind of change. */
  readonly command: "insert" | "update" | "delete" | "truncate";
  /** The table's schema. */
  readonly schema: string;
  /** The table's name. */
  readonly table: string;
  /**
   * The new row of an insert or an update. Large values that an update did not touch are absent, unless
   * the table has `REPLICA IDENTITY FULL`.
   */
  readonly row: Record<string, unknown> | undefined;
  /** The key of a row that was deleted or got a new key; with `REPLICA IDENTITY FULL`, the whole old row. */
  readonly old: Record<string, unknown> | undefined;
  /** The transaction's identifier. */
  readonly transactionId: number;
  /** The time of the commit. */
  readonly committedAt: Date;
}

interface Relation {
  readonly schema: string;
  readonly table: string;
  readonly columns: readonly { readonly name: string; readonly isKey: boolean }[];
  readonly readers: readonly Reader[];
}

type Row = Record<string, unknown>;

/** Reads the letter that says what follows. */
export const readLetter = (message: MessageReader): string => String.fromCharCode(message.uint8());

function readTuple(message: MessageReader, { columns, readers }: Relation, keyOnly: boolean): Row {
  if (message.int16() !== columns.length) malformed("a row has other columns than its table");
  return Object.fromEntries(columns.flatMap(({ name, isKey }, at) => {
    const form = readLetter(message);
    if (!"nut".includes(form)) malformed("a replicated value has an unknown form");
    const value = form === "t" ? readers[at]!.text(message.text(message.int32())) : null;
    return form === "u" || (keyOnly && !isKey) ? [] : [[name, value]];
  }));
}

/** Turns the messages of one replication connection into changes. */
export class ChangeDecoder {
  readonly #relations = new Map<number, Relation>();
  readonly #readersOf: (types: number[]) => Promise<Reader[]>;
  #transaction: Pick<TableChange, "transactionId" | "committedAt"> | undefined;
  /** The position in the log up to which all transactions have been decoded. */
  position: bigint;

  constructor(position: bigint, readersOf: (types: number[]) => Promise<Reader[]>) {
    this.position = position;
    this.#readersOf = readersOf;
  }

  /** Notes that the server has sent everything before a position. */
  advance(position: bigint): void {
    if (this.#transaction === undefined && position > this.position) this.position = position;
  }

  /** The changes in one message. */
  async decode(message: MessageReader): Promise<TableChange[]> {
    switch (readLetter(message)) {
      case "B": {
        message.int64();
        const committedAt = new Date(Number(message.int64() / 1000n) + EPOCH_MS);
        this.#transaction = { committedAt, transactionId: message.uint32() };
        return [];
      }
      case "C":
        message.bytes(9); // Flags and the start of the commit record; its end follows.
        this.#transaction = undefined;
        this.advance(message.int64());
        return [];
      case "R":
        this.#relations.set(message.uint32(), await this.#readRelation(message));
        return [];
      case "I":
        return [this.#readChange("insert", message)];
      case "U":
        return [this.#readChange("update", message)];
      case "D":
        return [this.#readChange("delete", message)];
      case "T": {
        const changes: TableChange[] = [];
        message.bytes(5); // The number of tables, and options.
        while (message.left > 0) changes.push(this.#readChange("truncate", message));
        return changes;
      }
      default: // Origin and Type.
        return [];
    }
  }

  async #readRelation(message: MessageReader): Promise<Relation> {
    const [schema, table] = [message.cstring(), message.cstring()];
    message.uint8(); // The replica identity.
    const columns = Array.from({ length: message.int16() }, () => {
      const column = {
        isKey: message.uint8() === 1,
        name: message.cstring(),
        type: message.uint32(),
      };
      message.int32(); // The type's modifier.
      return column;
    });
    return {
      schema,
      table,
      columns,
      readers: await this.#readersOf(columns.map(({ type }) => type)),
    };
  }

  #readChange(command: TableChange["command"], message: MessageReader): TableChange {
    const relation = this.#relations.get(message.uint32());
    if (relation === undefined || this.#transaction === undefined) {
      malformed("a change comes before its table or its transaction");
    }
    let row: Row | undefined;
    let old: Row | undefined;
    while (command !== "truncate" && message.left > 0) {
      const part = readLetter(message);
      const tuple = readTuple(message, relation, part === "K");
      if (part === "N") row = { ...old, ...tuple };
      else old = tuple;
    }
    return {
      command,
      schema: relation.schema,
      table: relation.table,
      row,
      old,
      ...this.#transaction,
    };
  }
}
