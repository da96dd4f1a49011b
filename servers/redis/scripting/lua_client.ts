/** The client whose commands are those of a script: replies become values of Lua. */
import { LuaTable } from "../../../parser/lua/mod.ts";
import { Client, type ClientHost } from "../_client.ts";
import { formatDouble } from "../data/numbers.ts";

interface Collection {
  kind: "array" | "map" | "set";
  /** Values so far; the place 0 is not used. */
  values: unknown[];
  left: number;
}

/** A table with one field, as replies of some types are given to scripts. */
export function tableOf(name: string, value: unknown): LuaTable {
  const table = new LuaTable();
  table.set(name, value);
  return table;
}

/** Runs commands for scripts. */
export class LuaClient extends Client {
  /** The reply of the last command. */
  reply: unknown;
  readonly #open: Collection[] = [];

  /** @param engine The server's state. */
  constructor(engine: ClientHost) {
    super(engine, null);
    // Commands that would wait answer at once, as in a transaction.
    this.inExec = true;
  }

  /** Forgets the reply of the command before. */
  begin(): void {
    this.reply = undefined;
    if (this.#open.length > 0) this.#open.length = 0;
    this.errors = 0;
  }

  #add(value: unknown): void {
    for (;;) {
      const open = this.#open.at(-1);
      if (open === undefined) {
        this.reply = value;
        return;
      }
      open.values.push(value);
      if (--open.left > 0) return;
      this.#open.pop();
      value = finished(open);
    }
  }

  #start(kind: Collection["kind"], count: number): void {
    const open: Collection = { kind, values: [undefined], left: count };
    if (count === 0) this.#add(finished(open));
    else this.#open.push(open);
  }

  /** Protocol text that commands write themselves: a string, a number or a status. */
  override raw(text: string): void {
    const end = text.indexOf("\r\n");
    if (text.startsWith("$")) this.#add(text.slice(end + 2, -2));
    else if (text.startsWith("(")) this.#add(tableOf("big_number", text.slice(1, end)));
    else if (text.startsWith(",")) this.double(Number(text.slice(1, end)));
    else if (text.startsWith(":")) this.#add(Number(text.slice(1, end)));
    else this.simple(text.slice(1, end));
  }
  override ok(): void {
    this.#add(tableOf("ok", "OK"));
  }
  override simple(text: string): void {
    this.#add(tableOf("ok", text));
  }
  override error(text: string): void {
    this.errors++;
    this.engine.stats.countError(text);
    const table = tableOf("err", text);
    table.set("ignore_error_stats_update", true);
    this.#add(table);
  }
  override int(value: number | bigint): void {
    this.#add(Number(value));
  }
  override bulk(text: string): void {
    this.#add(text);
  }
  override bulkOrNull(text: string | undefined | null): void {
    if (text === undefined || text === null) this.null();
    else this.#add(text);
  }
  override null(): void {
    this.#add(this.resp === 2 ? false : undefined);
  }
  override nullArray(): void {
    this.null();
  }
  override array(count: number): void {
    this.#start("array", count);
  }
  override map(count: number): void {
    this.#start(this.resp === 2 ? "array" : "map", count * 2);
  }
  override set(count: number): void {
    this.#start(this.resp === 2 ? "array" : "set", count);
  }
  override push(count: number): void {
    this.#start("array", count);
  }
  override double(value: number): void {
    this.#add(this.resp === 2 ? formatDouble(value) : tableOf("double", value));
  }
  override bool(value: boolean): void {
    this.#add(this.resp === 2 ? Number(value) : value);
  }
  override verbatim(text: string, format = "txt"): void {
    if (this.resp === 2) return this.#add(text);
    const content = tableOf("string", text);
    content.set("format", format);
    this.#add(tableOf("verbatim_string", content));
  }
}

function finished({ kind, values }: Collection): LuaTable {
  if (kind === "array") return LuaTable.take(values);
  const table = new LuaTable();
  for (let i = 1; i < values.length; i += kind === "map" ? 2 : 1) {
    table.set(values[i], kind === "map" ? values[i + 1] : true);
  }
  return tableOf(kind, table);
}
