import { DatabaseError } from "../errors.ts";
import { malformed } from "./bytes.ts";
import {
  areSimple,
  type Channel,
  describes,
  isReusable,
  mayBeStale,
  Operation,
  type QueryResult,
  type ReadSettings,
  refuseKept,
  RowCollector,
  type Settle,
  Statement,
  unknownTypes,
  writeBind,
  writeCopyFail,
  writeDescribe,
  writeEmpty,
  writeExecute,
  writeParse,
} from "./operations.ts";
import { PostgresError, type ServerFields } from "./errors.ts";
import * as ANSWER from "./_answer_types.ts";
import * as MESSAGE from "./_message_types.ts";

/**
 * One statement of a batch.
 *
 * @category Drivers
 */
export interface BatchQuery {
  /** The statement. */
  readonly text: string;
  /** Its parameters; none by default. */
  readonly parameters?: readonly unknown[];
}

interface BatchItem {
  readonly statement: Statement;
  readonly values: readonly unknown[];
  readonly settings: ReadSettings;
  readonly collector: RowCollector;
}

/**
 * Several statements with one Sync: outside a transaction, all or none. It takes one round trip, and
 * one more for each new text whose values cannot be written before their types are known.
 */
export class BatchOperation extends Operation {
  readonly #queries: readonly BatchQuery[];
  readonly #settings: ReadSettings;
  readonly #settle: Settle<QueryResult<unknown>[]>;
  readonly #items: BatchItem[] = [];
  /** The statements that this batch parses, by their texts. They have no names, and leave nothing behind. */
  readonly #own = new Map<string, Statement>();
  #lastParsed: Statement | undefined;
  /** The item whose Bind waits for its description. */
  #waiting: BatchItem | undefined;
  #at = 0;
  #error: unknown;

  constructor(
    queries: readonly BatchQuery[],
    settings: ReadSettings,
    settle: Settle<QueryResult<unknown>[]>,
  ) {
    super();
    this.#queries = queries;
    this.#settings = settings;
    this.#settle = settle;
  }

  get text(): string {
    return this.#queries.map(({ text }) => text).join(";\n");
  }

  start(channel: Channel): boolean {
    // A pooler hands the session on at the Sync of the pending operation, and would miss a Flush behind it.
    if (!channel.keepsStatements && channel.underWay > 0) return false;
    this.#write(channel);
    return true;
  }

  /** Writes statements up to the end, or up to one that needs its description first. */
  #write(channel: Channel): void {
    while (this.#items.length < this.#queries.length) {
      const { text, parameters: values = [] } = this.#queries[this.#items.length]!;
      const statement = this.#statementOf(channel, text, values);
      const isText = statement.name === "" && this.#settings.format !== "raw";
      const settings: ReadSettings = isText
        ? { ...this.#settings, format: "text" }
        : this.#settings;
      const item = { statement, values, settings, collector: new RowCollector() };
      this.#items.push(item);
      if (statement.fields === undefined && !areSimple(channel.types, values)) {
        this.#waiting = item;
        writeEmpty(channel.writer, MESSAGE.flush);
        return channel.block(this);
      }
      this.#bind(channel, item);
    }
    writeEmpty(channel.writer, MESSAGE.sync);
  }

  #statementOf(channel: Channel, text: string, values: readonly unknown[]): Statement {
    const kept = channel.findStatement(text);
    if (kept?.fields !== undefined && isReusable(channel, kept, values)) return kept;
    const statement = this.#own.get(text) ?? new Statement("", text);
    if (statement !== this.#lastParsed) {
      this.#own.set(text, this.#lastParsed = statement);
      writeParse(channel.writer, "", text);
      writeDescribe(channel.writer, "S", "");
    }
    return statement;
  }

  #bind(channel: Channel, { statement, values, settings }: BatchItem): void {
    const formats = statement.name === ""
      ? undefined
      : statement.resultFormats(channel.types, settings);
    const textOnly = this.#settings.format === "text";
    writeBind(channel, statement.prefix, statement.parameters, values, formats, textOnly);
    writeExecute(channel.writer, "", 0);
    channel.noteEffects(statement.effects);
  }

  #resume(channel: Channel, item: BatchItem): void {
    const { writer } = channel;
    const mark = writer.length;
    this.#waiting = undefined;
    try {
      this.#bind(channel, item);
      this.#write(channel);
    } catch (error) {
      this.#error ??= error;
      writer.length = mark;
      // A Sync alone would commit the statements so far; executing a missing portal undoes them.
      writeExecute(writer, "aborted batch", 0);
      writeEmpty(writer, MESSAGE.sync);
    }
    if (this.#waiting === undefined) channel.writeTrailer(this);
    channel.flush();
  }

  handle(channel: Channel, type: number, start: number, end: number): void {
    const item = this.#items[this.#at];
    if (item === undefined) malformed("a batch has more responses than statements");
    const { statement, collector, settings } = item;
    switch (type) {
      case ANSWER.dataRow:
        return collector.row(channel, start, end, statement.fields!.length);
      case ANSWER.bindComplete:
        if (statement.fields === undefined) malformed("rows come before their description");
        if (settings.format === "text" && unknownTypes(channel.types, statement).length > 0) {
          collector.deferred = [];
        } else collector.read = statement.rowReader(channel.types, settings);
        return;
      case ANSWER.commandComplete:
        collector.complete(channel, start, end);
        this.#at++;
        return;
      case ANSWER.emptyQuery:
        this.#at++;
        return;
      case ANSWER.copyIn:
      case ANSWER.copyOut:
        this.#error ??= new DatabaseError("bad_query", "Cannot run COPY in a batch");
        if (type === ANSWER.copyOut) return;
        writeCopyFail(channel.writer);
        return this.#sync(channel);
    }
    if (describes(statement, channel, type, start, end) && this.#waiting?.statement === statement) {
      this.#resume(channel, this.#waiting);
    }
  }

  #sync(channel: Channel): void {
    this.#waiting = undefined;
    writeEmpty(channel.writer, MESSAGE.sync);
    channel.flush();
  }

  refused(channel: Channel, fields: ServerFields): void {
    this.#error ??= fields.sqlState === "57014" && this.aborted !== undefined
      ? this.aborted
      : new PostgresError(fields, this.#queries[this.#at]?.text);
    // The schema may have changed under it.
    const item = this.#items[this.#at];
    if (item?.statement.name && item.collector.read === undefined && mayBeStale(this.#error)) {
      this.#error = refuseKept(channel, item.statement, this.#error);
    }
    if (this.#waiting !== undefined) this.#sync(channel);
  }

  ready(channel: Channel): void {
    channel.unblock(this);
    this.#results(channel).then(this.#settle.resolve, this.#settle.reject);
  }

  async #results(channel: Channel): Promise<QueryResult<unknown>[]> {
    if (this.#error !== undefined) throw this.#error;
    const { types } = channel;
    const unknown = [...this.#own.values()].flatMap((statement) => unknownTypes(types, statement));
    if (unknown.length > 0) await this.learnResultTypes(channel, unknown);
    return this.#items.map(({ collector, statement, settings }) => {
      if (collector.deferred !== undefined) collector.readDeferred(types, statement, settings);
      if (collector.failure !== undefined) throw collector.failure;
      return collector.result(statement.fields ?? []);
    });
  }

  fail(error: unknown): void {
    this.#settle.reject(error);
  }

  whenSettled(call: () => void): void {
    this.#settle.before(call);
  }
}
